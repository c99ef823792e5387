package dev.ashlar.volume.files;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.store.StoreFiles;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;

/**
 * The files of a store under write leases. The lease of the index admits one writer, and a lane is
 * leased only when it is changed. For one thread.
 */
public final class LeasedStore implements StoreFiles, AutoCloseable {
  private final AshlarFileSystem fs;
  private final FrozenLengths frozen;
  private final Map<Long, Long> indexes = new TreeMap<>();
  private final List<OpenFile> copies = new ArrayList<>();
  private final Map<Integer, Attr> lanes = new TreeMap<>();
  private final Map<Integer, Integer> homes = new HashMap<>();
  private final Map<Integer, OpenFile> open = new TreeMap<>();

  /**
   * @param links all files of the store, under any names
   */
  public LeasedStore(VolumeDirectory directory, List<VolumeDirectory.Link> links)
      throws AshlarException {
    fs = directory.fs();
    frozen = new FrozenLengths(directory);
    for (VolumeDirectory.Link link : links) {
      if (link.name().kind() == StoreName.Kind.INDEX) {
        indexes.put(link.name().number(), link.file().inode());
      } else if (link.name().kind() == StoreName.Kind.DATA) {
        lanes.put((int) link.name().number(), link.file());
      }
    }
    try {
      for (long inode : indexes.values()) {
        copies.add(new OpenFile(fs, inode));
      }
    } catch (AshlarException | RuntimeException e) {
      close();
      throw e;
    }
  }

  public void addLane(int lane, Attr file) {
    lanes.put(lane, file);
  }

  /** Notes which volumes link each lane. */
  public void noteLinks(List<VolumeDirectory.Link> links) {
    Map<Integer, LaneClass> classes = new TreeMap<>();
    for (VolumeDirectory.Link link : links) {
      int lane = (int) link.name().number();
      if (link.name().kind() == StoreName.Kind.DATA && lanes.containsKey(lane)) {
        classes
            .computeIfAbsent(lane, _ -> new LaneClass(link.file().policy(), new HashSet<>()))
            .volumes()
            .add(link.name().volume());
      }
    }
    Map<LaneClass, Integer> oldest = new HashMap<>();
    homes.clear();
    classes.forEach((lane, kind) -> homes.put(lane, oldest.computeIfAbsent(kind, _ -> lane)));
  }

  /** Merging lanes that differ in these would change the parity of data, or who can read it. */
  private record LaneClass(String policy, Set<String> volumes) {}

  @Override
  public int home(int lane) {
    return homes.getOrDefault(lane, lane);
  }

  /** Whether the store has exactly these files. */
  public boolean hasFiles(Set<Long> indexInodes, Set<Long> laneInodes) {
    return indexInodes.equals(Set.copyOf(indexes.values()))
        && lanes.values().stream().map(Attr::inode).collect(Collectors.toSet()).equals(laneInodes);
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
    return Objects.requireNonNull(lanes.get(lane)).inode();
  }

  @Override
  public OpenFile lane(int lane) throws AshlarException {
    OpenFile file = open.get(lane);
    if (file == null) {
      file = new OpenFile(fs, inodeOf(lane));
      open.put(lane, file);
      // A writer that has lost the index to another must not go on in that one's lanes.
      checkLease();
    }
    return file;
  }

  private void checkLease() throws AshlarException {
    copies.getFirst().checkLease();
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
