package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.index.BlockIndex;
import dev.ashlar.chunkserver.store.index.IndexException;
import dev.ashlar.chunkserver.store.index.IndexSummary;
import dev.ashlar.chunkserver.store.io.DiskIo;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.chunkserver.store.log.BlockLog.Segment;
import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.chunkserver.store.log.BlockVerifier;
import dev.ashlar.chunkserver.store.log.Extent;
import dev.ashlar.chunkserver.store.log.LogAddress;
import dev.ashlar.chunkserver.store.log.LogRecord;
import dev.ashlar.chunkserver.store.log.SegmentName;
import dev.ashlar.chunkserver.store.log.SegmentScanner;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.job.ProgressMeter;
import dev.ashlar.protocol.message.MasterRequest.GroupDigest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Crash recovery: reconciles the index with the log when a disk is opened, before any other access.
 *
 * <ol>
 *   <li>The seals, tombstones and fences after the index's checkpoint are replayed; with a new
 *       index, those of the whole log.
 *   <li>The log may be unsynced beyond the highest {@code synced} address found in any record,
 *       segment header or the index. Only there does the log have a torn tail, which is truncated.
 *       It starts at the first sector that was not written, or after the last valid record. A seal
 *       in the unsynced part counts only if its block's bytes are intact; otherwise it cannot have
 *       been acknowledged.
 *   <li>Invalid bytes anywhere else are damage: nothing is truncated, readable records are kept,
 *       and the affected blocks are reported.
 * </ol>
 *
 * <p>A read-only log gets the same index, and is left as it is.
 *
 * <p>Damage to the last acknowledged records looks like a torn tail. So the index remembers that
 * records were dropped, and {@link DiskJournals} tells the leader.
 */
final class Recovery {
  private static final Logger LOG = LoggerFactory.getLogger(Recovery.class);

  /** Records between two checkpoints, which bounds the memory of a full scan. */
  private static final int COMMIT_EVERY = 20_000;

  private static final int PAGE = 4096;

  /** The smallest unit that a power cut keeps or loses. */
  private static final int SECTOR = 512;

  private final StoreState state;
  private final BlockLog log;
  private final BlockIndex index;
  private final DiskIo io;
  private final BlockVerifier verifier;
  private final List<Extent> damage = new ArrayList<>();

  /**
   * Unacknowledged seals whose data did not reach the disk, each with the row that it would have
   * replaced.
   */
  private final TreeMap<BlockKey, Rejected> rejected = new TreeMap<>();

  /** Segments with pages that could not be read. */
  private final Set<Integer> unreadable = new HashSet<>();

  /** Segments at the end of the log whose header never reached the disk. */
  private final List<Segment> neverSynced = new ArrayList<>();

  /** The end of the last segment that is to be truncated. */
  private @Nullable Extent tornTail;

  /** Whether the torn tail or a segment that was never synced has records, or parts of them. */
  private boolean dropsRecords;

  /** Whether the index may name bytes that are lost. Seals after the synced part are verified. */
  private boolean suspect;

  private int uncommitted;

  /** How many more unreadable pages are tolerated. Each may take a dying disk many seconds. */
  private int unreadablePagesAllowed = 50;

  private record Rejected(BlockRow row, @Nullable BlockRow before) {}

  Recovery(StoreState state, DiskIo io) {
    this.state = state;
    this.log = state.log;
    this.index = state.index;
    this.io = io;
    this.verifier = new BlockVerifier(state.log);
  }

  /**
   * Leaves the log ready for appending, the index complete and committed, the tables in memory
   * loaded.
   */
  void run(RecordAppender appender, ProgressMeter progress) throws IOException {
    NavigableMap<Integer, Segment> files = files();
    long position = Math.max(0, index.position(index.committed()));
    state.damagedUpTo = index.damagedUpTo(index.committed());
    log.advanceSynced(position);
    log.skipIdsBelow(LogAddress.segment(position) + 1);
    for (Segment segment : files.values()) {
      log.adopt(segment);
    }
    findSynced(files, position);
    requireUnbrokenTail(files, position);
    checkEnd(files);
    Collection<Segment> tail = files.tailMap(LogAddress.segment(position)).values();
    long tailBytes = 0;
    for (Segment segment : tail) {
      tailBytes += segment.file().size();
    }
    try (ProgressMeter.Task task = progress.begin("indexing its log", tailBytes)) {
      for (Segment segment : tail) {
        long from =
            segment.id() == LogAddress.segment(position) ? LogAddress.position(position) : 0;
        replay(segment, Math.max(from, BlockLog.FILE_HEADER), segment.id() == files.lastKey());
        task.advance(segment.file().size());
      }
    }
    if (state.damagedUpTo > 0) {
      index.damagedUpTo(state.damagedUpTo); // the next replay starts after the damage
    }
    boolean rebuilt = position == 0 && !files.isEmpty(); // the old index may have known of a tail
    if (rebuilt || dropsRecords || !rejected.isEmpty() || !damage.isEmpty()) {
      state.rememberDroppedTail(); // before the log changes, or a kill would leave no trace
    }
    if (!log.isReadOnly()) {
      dropUnsynced();
      finishRecovery(appender);
    }
    index.commit();
    load();
    state.checkpointer.checkpoint();
  }

  /**
   * Rejects a stale checkpoint. A segment that was compacted away after it may have held the only
   * tombstone of a block in it. Each segment header names the end of the preceding segment, so
   * segments that never got a header must have been dropped by now.
   */
  private void requireUnbrokenTail(NavigableMap<Integer, Segment> files, long position)
      throws IOException {
    if (position == 0) {
      return;
    }
    for (Segment segment : files.tailMap(LogAddress.segment(position), false).values()) {
      long syncedAtCreation = log.syncedAtCreation(segment);
      int previous = syncedAtCreation < 0 ? segment.id() - 1 : LogAddress.segment(syncedAtCreation);
      if (previous >= LogAddress.segment(position) && !files.containsKey(previous)) {
        throw new IndexException(
            "its checkpoint needs " + SegmentName.of(previous) + ", which no longer exists", null);
      }
    }
  }

  private NavigableMap<Integer, Segment> files() throws IOException {
    NavigableMap<Integer, Segment> files = new TreeMap<>();
    for (String name : io.list()) {
      if (SegmentName.matches(name)) {
        int id = SegmentName.parse(name);
        files.put(id, new Segment(id, io.open(name), false));
      } else {
        LOG.warn(
            "Disk {}: ignoring {}, which is not a segment file", DiskName.id(log.disk()), name);
      }
    }
    return files;
  }

  /**
   * Determines how far the log was synced, from the newest segment whose header was written, and
   * finds its torn tail.
   */
  private void findSynced(NavigableMap<Integer, Segment> files, long position) throws IOException {
    while (!files.isEmpty()) {
      Segment last = files.lastEntry().getValue();
      reread(last);
      long syncedAtCreation = log.syncedAtCreation(last);
      log.advanceSynced(syncedAtCreation);
      boolean hasRecords = false;
      // Includes the page in which the checkpoint ends: appending needs it to be readable.
      long from =
          last.id() == LogAddress.segment(position)
              ? (LogAddress.position(position) - 1) / PAGE * PAGE
              : 0;
      SegmentScanner scan = scan(last, Math.max(from, BlockLog.FILE_HEADER), last.file().size());
      for (LogRecord r = scan.next(); r != null; r = scan.next()) {
        log.advanceSynced(r.synced());
        hasRecords = true;
      }
      unreadablePagesAllowed -= scan.unreadable();
      if (scan.unreadable() > 0) {
        unreadable.add(last.id());
      }
      if (LogAddress.segment(log.synced()) >= last.id()
          || !log.blank(last)
          || hasRecords && scan.unreadable() > 0) {
        if (syncedAtCreation < 0 && !hasRecords) {
          // The header is damaged, but all earlier segments were synced before this one was
          // created.
          log.advanceSynced(LogAddress.of(last.id(), 0));
        }
        if (scan.unreadable() == 0) { // an unreadable page may hide acknowledged records
          findTornTail(last, scan.damage(), position);
        }
        break;
      }
      dropsRecords |= hasRecords;
      neverSynced.add(last);
      log.skipIdsBelow(last.id() + 1);
      files.remove(last.id());
    }
    for (Segment segment : files.tailMap(LogAddress.segment(log.synced())).values()) {
      reread(segment);
    }
  }

  /**
   * A power cut may lose a sector and keep later ones. None of their records was acknowledged,
   * because a sync covers all earlier writes. Other gaps between records are damage.
   */
  private void findTornTail(Segment last, List<Extent> gaps, long position) throws IOException {
    long end = LogAddress.of(last.id(), last.file().size());
    for (Extent gap : gaps) {
      long start = Math.max(gap.address(), position); // the scan may have begun within a record
      if (start >= log.synced() && start < gap.end()) {
        Extent tail = new Extent(start, (int) (end - start));
        if (gap.end() == end || hasLostSector(last, start, gap.end())) {
          tornTail = tail;
          dropsRecords |= gap.end() < end || !startsWithZeros(last, tail);
          return;
        }
      }
    }
  }

  /** Whether the header at the start of a gap ends in a sector that still has its zeros. */
  private static boolean hasLostSector(Segment segment, long start, long end) throws IOException {
    for (long at = start, next; at < Math.min(end, start + LogRecord.MAX_HEADER); at = next) {
      next = Math.min(end, (at / SECTOR + 1) * SECTOR);
      if (startsWithZeros(segment, new Extent(at, (int) (next - at)))) {
        return true;
      }
    }
    return false;
  }

  /** Removes the torn tail and the segments that were never synced. */
  private void dropUnsynced() throws IOException {
    Extent tail = tornTail;
    if (tail != null) {
      LOG.info(
          "Disk {}: truncating {} bytes at {} that were never synced",
          DiskName.id(log.disk()),
          tail.length(),
          LogAddress.text(tail.address()));
      log.truncate(tail.address());
    }
    for (Segment segment : neverSynced) {
      LOG.info(
          "Disk {}: dropping {}, which was created but never synced",
          DiskName.id(log.disk()),
          SegmentName.of(segment.id()));
      log.dropUnsynced(segment);
    }
  }

  /**
   * Syncs a segment and evicts it from the page cache, so that later reads come from the device.
   */
  private void reread(Segment segment) throws IOException {
    try {
      segment.file().sync();
    } catch (IOException e) {
      if (!log.isReadOnly()) {
        throw e;
      }
    }
    segment.file().evictFromCache(0, segment.file().size());
  }

  private SegmentScanner scan(Segment segment, long from, long end) {
    return new SegmentScanner(
        segment.file(), log.disk(), segment.id(), from, end, unreadablePagesAllowed);
  }

  /** Reports damage if the log is shorter than its synced address. */
  private void checkEnd(NavigableMap<Integer, Segment> files) throws IOException {
    long synced = log.synced();
    int id = LogAddress.segment(synced);
    Segment at = files.get(id);
    if (at == null
        ? synced > 0 && files.higherKey(id) == null // otherwise it may have been compacted
        : LogRecord.align(at.file().size()) < LogAddress.position(synced)) {
      damaged(new Extent(synced, 0), "the log was synced up to here, but is now shorter");
    }
  }

  private void damaged(Extent place, String problem) {
    LOG.error(
        "Disk {}: {} bytes at {}: {}",
        DiskName.id(log.disk()),
        place.length(),
        LogAddress.text(place.address()),
        problem);
    damage.add(place);
    if (place.address() < log.synced()
        || place.length() == 0
        || unreadable.contains(LogAddress.segment(place.address()))) {
      state.damagedUpTo = Math.max(state.damagedUpTo, place.end());
      suspect = true;
    }
  }

  /**
   * Applies a segment's records before the torn tail to the index, and marks the segment if it is
   * damaged.
   */
  private void replay(Segment segment, long from, boolean last) throws IOException {
    boolean whole = true;
    if (log.syncedAtCreation(segment) < 0) {
      damaged(
          new Extent(LogAddress.of(segment.id(), 0), BlockLog.FILE_HEADER),
          "the header of the segment is damaged");
      whole = false;
    }
    Extent tail = last ? tornTail : null;
    long end = tail == null ? segment.file().size() : LogAddress.position(tail.address());
    if (unreadable.contains(segment.id())) {
      whole = false; // appending might have to read the unreadable last page
    }
    SegmentScanner scan = scan(segment, from, end);
    for (LogRecord r = scan.next(); r != null; r = scan.next()) {
      apply(r);
      if (++uncommitted >= COMMIT_EVERY) {
        uncommitted = 0;
        index.commit();
        state.checkpointer.checkpoint();
        state.checkpointer.requireBufferSpace();
      }
    }
    unreadablePagesAllowed -= scan.unreadable();
    for (Extent bad : scan.damage()) {
      damaged(bad, "no valid records");
      whole = false;
    }
    if (!whole) {
      log.adopt(new Segment(segment.id(), segment.file(), true));
    } else if (last
        && !log.isReadOnly()
        && log.synced() <= LogRecord.align(LogAddress.of(segment.id(), end))) {
      log.resume(segment, end);
    }
  }

  /** Tells an unwritten part of a segment from a torn or damaged record. */
  private static boolean startsWithZeros(Segment segment, Extent range) throws IOException {
    ByteBuffer start = ByteBuffer.allocateDirect(Math.min(range.length(), 2 * PAGE));
    var _ = segment.file().read(start, LogAddress.position(range.address()));
    return start.flip().equals(ByteBuffer.allocate(start.limit()));
  }

  private void apply(LogRecord r) throws IOException {
    switch (r.type()) {
      case DATA, FENCE -> fence(r);
      case SEAL -> {
        fence(r);
        seal(r);
      }
      case TOMBSTONE -> {
        BlockRow row = index.row(index.pending(), r.key());
        if (row != null && row.sealTo() >= r.a() && row.sealTo() <= r.b()) {
          index.remove(row);
        }
        rejected.remove(r.key());
      }
      case MARK -> {}
    }
  }

  private void seal(LogRecord r) throws IOException {
    BlockRow row;
    try {
      row =
          BlockRow.decodeBody(
              r.key(), r.group(), r.epoch(), LogAddress.segment(r.address()), r.extra());
    } catch (IllegalArgumentException e) {
      throw new IOException(
          "A seal at "
              + LogAddress.text(r.address())
              + " has a valid checksum but invalid content: this is a bug",
          e);
    }
    BlockRow before = index.row(index.pending(), r.key());
    if (r.address() >= log.synced() && verifier.fault(row, log.synced()) != null) {
      LOG.info(
          "Disk {}: dropping {}, whose bytes are torn or damaged",
          DiskName.id(log.disk()),
          r.key());
      rejected.put(r.key(), new Rejected(row, before));
      return;
    }
    if (before != null && before.group() != row.group()) {
      index.remove(before);
    }
    index.put(row);
    rejected.remove(r.key());
  }

  private void fence(LogRecord r) throws IOException {
    if (r.epoch() > index.fence(index.pending(), r.key().chunk())) {
      index.fence(r.key().chunk(), r.epoch());
    }
  }

  /** Logs the cancellation of the rejected seals, and makes the recovered log durable. */
  private void finishRecovery(RecordAppender appender) throws IOException {
    if (log.tail() == 0 && (!damage.isEmpty() || log.segments().iterator().hasNext())) {
      roll();
    }
    log.postponeRolling(); // no rejected seal may count as synced before its cancellation
    for (Rejected r : rejected.values()) {
      if (r.before() != null) {
        index.put(appender.appendSeal(r.before()));
      } else {
        appender.appendSmall(
            LogRecord.Type.TOMBSTONE,
            r.row().key(),
            r.row().epoch(),
            r.row().group(),
            r.row().sealFrom(),
            r.row().sealTo());
      }
    }
    log.sync();
    if (log.tail() > 0) {
      index.position(log.tail());
    }
  }

  /**
   * Starts a new segment. On a full disk this is left to the next write, unless seals must be
   * cancelled.
   */
  private void roll() throws IOException {
    try {
      log.roll();
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NO_SPACE || !rejected.isEmpty()) {
        throw e;
      }
      LOG.warn("Disk {}: {}", DiskName.id(log.disk()), e.getMessage());
    }
  }

  /**
   * Builds the in-memory tables from the index's summary, and drops the fences of chunks without
   * blocks.
   */
  private void load() throws IOException {
    for (Segment segment : log.segments()) {
      state.space.allocated(segment.id(), segment.file().allocated());
    }
    List<GroupDigest> groups = new ArrayList<>();

    for (IndexSummary.Counter c : index.summary().counters()) {
      switch (c.kind()) {
        case GROUP -> groups.add(new GroupDigest(c.id(), c.first(), c.second()));
        case SEGMENT -> {
          state.space.restore((int) c.id(), c.first(), c.second());
          suspect |= c.first() > 0 && log.segment((int) c.id()) == null;
        }
        case UNUSED_FENCE -> index.dropFence(c.id());
      }
    }
    index.commit();
    state.totals.restore(groups, index.highestChunk());
    if (suspect) {
      index.allRows(row -> {
        report(row);
        return true;
      });
    }
  }

  private void report(BlockRow row) throws IOException {
    for (Extent e : row.extents()) {
      Segment segment = log.segment(LogAddress.segment(e.address()));
      if (segment == null
          || !damage.isEmpty()
              && (segment.damaged() || LogAddress.position(e.end()) > segment.file().size())) {
        String fault = verifier.fault(row);
        if (fault != null) {
          state.bad(row.key(), fault);
        }
        return;
      }
    }
  }
}
