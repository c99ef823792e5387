package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.BlockBytes;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.FileExtent;
import dev.ashlar.chunkserver.store.index.RowCache;
import dev.ashlar.chunkserver.store.io.SegmentFile;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.chunkserver.store.log.BlockVerifier;
import dev.ashlar.chunkserver.store.log.Extent;
import dev.ashlar.chunkserver.store.log.ExtentLists;
import dev.ashlar.chunkserver.store.log.LogAddress;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.message.ChunkReply.BlockData;
import dev.ashlar.protocol.message.ChunkReply.BlockInfo;
import dev.ashlar.protocol.message.ChunkReply.Blocks;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import dev.ashlar.protocol.message.MasterRequest.GroupDigest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.ArrayBlockingQueue;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The read path of a disk's store: looks up, lists, reads and verifies blocks. Thread-safe. An
 * IOException other than AshlarException means that the index cannot be read.
 */
final class StoreReader {
  private static final Logger LOG = LoggerFactory.getLogger(StoreReader.class);

  /** The maximum number of entries in one listing, regardless of the requested limit. */
  private static final int MAX_LIST = 10_000;

  private final StoreState state;

  /** More extents are small, and the kernel's read-ahead then saves requests. */
  private static final int MAX_UNCACHED_EXTENTS = 6;

  /** Pooled to reuse their direct buffers. */
  private final ArrayBlockingQueue<BlockVerifier> verifiers = new ArrayBlockingQueue<>(2);

  private volatile int probed;

  StoreReader(StoreState state) {
    this.state = state;
  }

  /**
   * Keeps a read's bytes pinned and its files open. Running it releases both, and is idempotent.
   */
  private static final class Hold implements Runnable {
    private final EpochReclaimer<?>.Pin lease;
    private final List<SegmentFile> files = new ArrayList<>();

    private Hold(EpochReclaimer<?>.Pin lease) {
      this.lease = lease;
    }

    private synchronized FileChannel channel(SegmentFile file) throws IOException {
      FileChannel channel = file.channel();
      files.add(file);
      return channel;
    }

    @Override
    public synchronized void run() {
      files.forEach(SegmentFile::release);
      files.clear();
      lease.close();
    }
  }

  /** The range of a block that a read returns, widened to whole slices. */
  private record Part(BlockRow row, int from, int to) {
    static Part of(BlockRow row, long offset, int length) {
      int slice = BlockLayout.SLICE_BYTES;
      int from = (int) (Math.min(offset, row.length()) / slice * slice);
      int to = (int) Math.min(row.length(), (offset + length + slice - 1) / slice * slice);
      return new Part(row, from, offset >= row.length() || length == 0 ? from : to);
    }

    int length() {
      return to - from;
    }

    int[] crcs() {
      return from == to
          ? new int[0]
          : Arrays.copyOfRange(row.crcs(), from / BlockLayout.SLICE_BYTES, BlockLayout.slices(to));
    }

    List<Extent> extents() {
      return ExtentLists.slice(row.extents(), from, to - from);
    }
  }

  private static void requireRange(BlockKey key, long offset, int length) throws AshlarException {
    if (offset < 0 || length < 0) {
      throw BlockChecks.invalid(
          "A read of " + length + " bytes at " + offset + " of " + key + " is out of range");
    }
  }

  BlockBytes locate(BlockKey key, long offset, int length) throws IOException {
    requireRange(key, offset, length);
    Hold hold = new Hold(state.epochs.pin());
    try {
      BlockRow row = sealedRow(key);
      Part part = Part.of(row, offset, length);
      List<FileExtent> places = new ArrayList<>();
      for (Extent e : part.extents()) {
        places.add(place(key, e, hold));
      }
      return new BlockBytes(part.from, part.length(), row.length(), part.crcs(), places, hold);
    } catch (IOException | RuntimeException e) {
      hold.run();
      throw e;
    }
  }

  /** See {@link BlockStore#readNow}. */
  @Nullable BlockData readNow(BlockKey key, long offset, int length, ByteBuffer into)
      throws AshlarException {
    requireRange(key, offset, length);
    try (var _ = state.epochs.pin()) {
      BlockRow row = state.rowCache.current().get(key);
      return row == null ? null : copy(Part.of(row, offset, length), into, SegmentFile::readCached);
    }
  }

  /** See {@link BlockStore#readUncached}. */
  @Nullable BlockData readUncached(BlockKey key, long offset, int length, ByteBuffer into)
      throws IOException {
    requireRange(key, offset, length);
    try (var _ = state.epochs.pin()) {
      Part part = Part.of(sealedRow(key), offset, length);
      return part.length() > into.remaining() || part.extents().size() > MAX_UNCACHED_EXTENTS
          ? null
          : copy(part, into, SegmentFile::readUncached);
    }
  }

  /** A way to fill a buffer from a segment that may be unavailable. */
  private interface OptionalRead {
    boolean fill(SegmentFile file, ByteBuffer into, long position);
  }

  private @Nullable BlockData copy(Part part, ByteBuffer into, OptionalRead read) {
    int end = into.limit();
    for (Extent e : part.extents()) {
      BlockLog.Segment segment = state.log.segment(LogAddress.segment(e.address()));
      into.limit(into.position() + e.length());
      if (segment == null || !read.fill(segment.file(), into, LogAddress.position(e.address()))) {
        return null;
      }
      into.limit(end);
    }
    return new BlockData(part.from, part.crcs(), part.row.length());
  }

  private BlockRow sealedRow(BlockKey key) throws IOException {
    RowCache.Rows recent = state.rowCache.current();
    BlockRow row = recent.get(key);
    if (row == null) {
      row = row(key);
      if (row == null) {
        throw gone(key);
      }
      state.rowCache.put(recent, row);
    }
    return row;
  }

  private FileExtent place(BlockKey key, Extent e, Hold hold) throws AshlarException {
    BlockLog.Segment segment = state.log.segment(LogAddress.segment(e.address()));
    try {
      FileChannel channel = segment == null ? null : hold.channel(segment.file());
      if (channel != null && LogAddress.position(e.end()) <= channel.size()) {
        return new FileExtent(channel, LogAddress.position(e.address()), e.length());
      }
    } catch (AshlarException ex) {
      throw ex; // out of descriptors: not a sign of damage
    } catch (ClosedChannelException ex) {
      throw new AshlarException(
          ErrorCode.RETRY, "The read of " + key + " was interrupted: try again", ex);
    } catch (IOException ex) {
      LOG.warn("Disk {}: {} cannot be read", DiskName.id(state.log.disk()), key, ex);
    }
    state.bad(key, "its bytes at " + LogAddress.text(e.address()) + " are missing");
    throw new AshlarException(
        ErrorCode.CORRUPT,
        "Bytes of "
            + key
            + " at "
            + LogAddress.text(e.address())
            + " are missing from disk "
            + DiskName.id(state.log.disk()));
  }

  BlockInfo stat(BlockKey key) throws IOException {
    StagedBlock s = staged(key);
    if (s != null) {
      return new BlockInfo(s.length(), 0, s.crcs(), false, s.epoch);
    }
    BlockRow row = row(key);
    if (row == null) {
      throw gone(key);
    }
    return new BlockInfo(row.length(), row.root(), row.crcs(), true, row.epoch());
  }

  int sealSegment(BlockKey key) throws IOException {
    BlockRow row = row(key);
    return row == null ? 0 : row.sealTo();
  }

  Blocks list(@Nullable BlockKey after, int limit) throws IOException {
    int maxBlocks = Math.clamp(limit, 1, MAX_LIST);
    NavigableMap<BlockKey, BlockEntry> found = new TreeMap<>();
    staged(after, found, maxBlocks + 1);
    int[] rows = {0};
    state.index.rows(
        state.index.committed(),
        after,
        row -> {
          if (!row.key().equals(after)) {
            found.put(row.key(), row.entry());
            rows[0]++;
          }
          return rows[0] <= maxBlocks;
        });
    List<BlockEntry> entries = new ArrayList<>(found.values());
    boolean more = entries.size() > maxBlocks;
    return new Blocks(more ? List.copyOf(entries.subList(0, maxBlocks)) : entries, more);
  }

  /** The group totals of the sealed blocks, plus the staged blocks, which may never be sealed. */
  List<GroupDigest> digests() {
    Map<Long, GroupDigest> all = new HashMap<>();
    state.totals.all().forEach(d -> all.put(d.group(), d));
    for (StagedBlock s : state.staged.values()) {
      all.merge(
          s.group,
          new GroupDigest(s.group, 1, Checksums.digest(s.key, 0)),
          (a, b) -> new GroupDigest(a.group(), a.blocks() + b.blocks(), a.digest() + b.digest()));
    }
    return List.copyOf(all.values());
  }

  BlockStore.Part blocksOf(long group, long from, int maxBlocks) throws IOException {
    NavigableMap<BlockKey, BlockEntry> found = new TreeMap<>();
    List<BlockKey> sealed = state.index.ofGroup(state.index.committed(), group, from, maxBlocks);
    for (BlockKey key : sealed) {
      BlockEntry entry = state.index.entry(state.index.committed(), key);
      if (entry != null) {
        found.put(key, entry);
      }
    }
    long seen = sealed.size() < maxBlocks ? Long.MAX_VALUE : sealed.getLast().chunk();
    NavigableMap<BlockKey, BlockEntry> staged = new TreeMap<>();
    staged(null, staged, Integer.MAX_VALUE);
    staged.forEach((key, entry) -> {
      if (entry.group() == group && key.chunk() >= from && key.chunk() <= seen) {
        found.putIfAbsent(key, entry);
      }
    });
    List<BlockEntry> blocks = List.copyOf(found.values());
    int end = wholeChunks(blocks, maxBlocks);
    long next =
        end < blocks.size()
            ? blocks.get(end).block().chunk()
            : seen == Long.MAX_VALUE ? 0 : seen + 1;
    return new BlockStore.Part(blocks.subList(0, end), next);
  }

  /** The length of the prefix that has {@code maxBlocks} blocks plus the rest of the last chunk. */
  private static int wholeChunks(List<BlockEntry> blocks, int maxBlocks) {
    int end = Math.min(blocks.size(), maxBlocks);
    while (end > 0
        && end < blocks.size()
        && blocks.get(end).block().chunk() == blocks.get(end - 1).block().chunk()) {
      end++;
    }
    return end;
  }

  List<BadBlock> verify(List<BlockKey> keys) throws IOException {
    BlockVerifier pooled = verifiers.poll();
    BlockVerifier verifier = pooled == null ? new BlockVerifier(state.log) : pooled;
    List<BadBlock> bad = new ArrayList<>();
    for (BlockKey key : keys) {
      try (var _ = state.epochs.pinForScrub()) {
        BlockRow row = row(key);
        BlockVerifier.Damage damage = row == null ? null : verifier.damage(row, 0);
        if (row != null && damage != null) {
          bad.add(
              new BadBlock(key, state.log.disk(), damage.reason(), false, damage.wrongSlices()));
          if (row.group() == JournalFormat.GROUP) {
            state.log.meter().journalDamaged(key);
          }
        }
      }
    }
    verifiers.offer(verifier);
    return bad;
  }

  /** Reads a page of a segment from the device. The segments take turns. */
  void probe() {
    BlockLog.Segment segment = state.log.segment(state.log.oldestFrom(probed + 1));
    segment = segment != null ? segment : state.log.segment(state.log.oldestFrom(0));
    if (segment == null) {
      return;
    }
    probed = segment.id();
    try (var _ = state.epochs.pinForScrub()) {
      var _ = state.log.readFromDevice(segment, ByteBuffer.allocate(BlockLog.FILE_HEADER), 0, null);
    } catch (IOException e) { // the meter has counted a fault of the disk
      LOG.debug("Disk {}: a probe failed", DiskName.id(state.log.disk()), e);
    }
  }

  private @Nullable BlockRow row(BlockKey key) throws IOException {
    return state.index.row(state.index.committed(), key);
  }

  private @Nullable StagedBlock staged(BlockKey key) {
    StagedBlock s = state.staged.get(key);
    return s == null ? state.sealing.get(key) : s;
  }

  private void staged(
      @Nullable BlockKey after, NavigableMap<BlockKey, BlockEntry> into, int maxBlocks) {
    for (NavigableMap<BlockKey, StagedBlock> map : List.of(state.staged, state.sealing)) {
      NavigableMap<BlockKey, StagedBlock> rest = after == null ? map : map.tailMap(after, false);
      rest.values().stream().limit(maxBlocks).forEach(s -> into.put(s.key, s.entry()));
    }
  }

  private AshlarException gone(BlockKey key) {
    return new AshlarException(
        ErrorCode.VERSION_GONE, key + " is not on disk " + DiskName.id(state.log.disk()));
  }
}
