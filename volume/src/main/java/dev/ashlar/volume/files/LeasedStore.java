package dev.ashlar.volume.files;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.store.LanePosition;
import dev.ashlar.volume.store.StoreFiles;
import dev.ashlar.volume.store.StoreImage;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Gatherers;

/**
 * The files of a store under write leases. The lease of the index admits one writer, and a lane is
 * leased only when it is changed. For one thread.
 */
public final class LeasedStore implements StoreFiles, AutoCloseable {
  private final AshlarFileSystem fs;
  private final FrozenLengths frozen;
  private final List<OpenFile> copies = new ArrayList<>();
  private final Map<Integer, Long> lanes = new TreeMap<>();
  private final Map<Integer, OpenFile> open = new TreeMap<>();
  private final StoreCommand.Authority authority;

  /**
   * @param displaces whether to take the store from another process
   */
  public LeasedStore(VolumeDirectory directory, VolumeReply.Store store, boolean displaces)
      throws AshlarException {
    fs = directory.fs();
    frozen = new FrozenLengths(directory);
    List<StoreFileRow> files = store.files().stream().map(VolumeReply.StoreFile::row).toList();
    List<Long> indexes =
        files.stream()
            .filter(file -> file.kind() == StoreFileRow.Kind.INDEX)
            .map(StoreFileRow::inode)
            .toList();
    if (indexes.isEmpty()) {
      throw StoreImage.released();
    }
    copies.add(
        new OpenFile(
            fs,
            fs.internal()
                .open(new StoreCommand.LeaseStoreFile(indexes.getFirst(), null, displaces))));
    try {
      authority = new StoreCommand.Authority(store.row().id(), copies.getFirst().leaseEpoch());
      for (long inode : indexes.subList(1, indexes.size())) {
        copies.add(lease(inode));
      }
    } catch (AshlarException | RuntimeException e) {
      close();
      throw e;
    }
  }

  private OpenFile lease(long inode) throws AshlarException {
    return new OpenFile(
        fs, fs.internal().open(new StoreCommand.LeaseStoreFile(inode, authority, true)));
  }

  /** What the masters require of each command that changes the store. */
  public StoreCommand.Authority authority() {
    return authority;
  }

  /**
   * Makes a lane known. All of them must be, from a listing under the lease, before the store is
   * read.
   */
  public void addLane(StoreFileRow lane) {
    lanes.put((int) lane.number(), lane.inode());
  }

  @Override
  public void putGrants(long volume, Map<LanePosition, BitSet> segments) throws AshlarException {
    List<StoreCommand.Grant> grants =
        segments.entrySet().stream()
            .filter(segment -> lanes.containsKey(segment.getKey().lane()))
            .map(segment ->
                new StoreCommand.Grant(
                    inodeOf(segment.getKey().lane()),
                    segment.getKey().offset() / StoreCommand.Grant.SEGMENT_BYTES,
                    segment.getValue().toByteArray()))
            .toList();
    for (List<StoreCommand.Grant> part :
        grants.stream().gather(Gatherers.windowFixed(StoreCommand.PutGrants.MAX_GRANTS)).toList()) {
      var _ =
          fs.internal()
              .commandChannel()
              .submit(
                  new StoreCommand.PutGrants(authority, volume, 0, part, false),
                  MasterReply.Done.class);
    }
  }

  @Override
  public LogSource index() {
    return new MirroredIndex(copies);
  }

  @Override
  public long nextIndexOffset() {
    return copies.stream().mapToLong(OpenFile::size).max().orElseThrow();
  }

  @Override
  public void writeIndex(long offset, ByteBuffer bytes) throws AshlarException {
    for (OpenFile copy : copies) {
      copy.write(offset, bytes.slice());
    }
  }

  @Override
  public void punchIndex(long endOffset) throws AshlarException {
    for (OpenFile copy : copies) {
      copy.punch(0, endOffset);
    }
  }

  @Override
  public void syncIndex() throws AshlarException {
    for (OpenFile copy : copies.reversed()) {
      copy.sync();
    }
  }

  @Override
  public Set<Integer> lanes() {
    return lanes.keySet();
  }

  @Override
  public long laneBytes(int lane) throws AshlarException {
    return fs.getattr(inodeOf(lane)).size();
  }

  private long inodeOf(int lane) {
    return Objects.requireNonNull(lanes.get(lane));
  }

  @Override
  public OpenFile lane(int lane) throws AshlarException {
    OpenFile file = open.get(lane);
    if (file == null) {
      file = lease(inodeOf(lane));
      open.put(lane, file);
    }
    return file;
  }

  @Override
  public void syncLanes() throws AshlarException {
    for (OpenFile file : open.values()) {
      file.sync();
    }
  }

  @Override
  public boolean isShared(int lane, long offset, long length) throws AshlarException {
    AtomicLong shared = new AtomicLong();
    LogExtents.forEach(
        fs,
        new Inode(inodeOf(lane)),
        offset,
        offset + length,
        (extent, chunk) -> shared.addAndGet(chunk.shared() ? extent.length() : 0));
    return shared.get() > length / 2;
  }

  @Override
  public long newestFrozenBytes(int lane) throws AshlarException {
    return frozen.newest(inodeOf(lane));
  }

  @Override
  public long oldestFrozenBytes(int lane) throws AshlarException {
    return frozen.oldest(inodeOf(lane));
  }

  /** Makes the next calls ask again for the snapshots of the directories. */
  public void forgetSnapshots() {
    frozen.forget();
  }

  @Override
  public void close() {
    open.values().forEach(OpenFile::close);
    copies.forEach(OpenFile::close);
  }
}
