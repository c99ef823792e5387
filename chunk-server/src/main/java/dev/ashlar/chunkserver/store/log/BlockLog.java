package dev.ashlar.chunkserver.store.log;

import static java.util.Objects.requireNonNull;

import dev.ashlar.chunkserver.store.io.DiskIo;
import dev.ashlar.chunkserver.store.io.DiskMeter;
import dev.ashlar.chunkserver.store.io.NoSpaceException;
import dev.ashlar.chunkserver.store.io.SegmentFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Invariant;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import org.jspecify.annotations.Nullable;

/**
 * The append-only log of a disk, made of segment files. Only the last segment is written, and it is
 * synced before the next one is created. The remains of a failed append are truncated.
 *
 * <p>An IOException other than AshlarException means that the disk is broken and must not be used
 * again. Only the disk's thread may call methods that are not marked otherwise.
 */
public final class BlockLog {
  /**
   * The size of a segment's file header: magic u64, format u32, id u32, disk id u64, synced u64,
   * and in the last 4 bytes the CRC32C of the rest.
   */
  public static final int FILE_HEADER = 64;

  private static final int PAGE_BYTES = 4096;
  private static final long FILE_MAGIC = 0x4173686C61725365L;

  /**
   * @param damaged whether it contains invalid records; such a segment is never compacted, since a
   *     scan might miss live data
   */
  public record Segment(int id, SegmentFile file, boolean damaged) {}

  private final DiskIo io;
  private final DiskMeter meter;
  private final boolean readOnly;
  private final long disk;
  private final int segmentBytes;
  private final ConcurrentNavigableMap<Integer, Segment> segments = new ConcurrentSkipListMap<>();
  private final ByteBuffer[] padding = new ByteBuffer[8];
  private @Nullable Segment active;
  private long tail;
  private long synced;
  private boolean dirty;
  private boolean rollingPostponed;
  private int lowestNext = 1;

  public BlockLog(DiskIo io, long disk, int segmentBytes) {
    this(io, disk, segmentBytes, new DiskMeter(System::nanoTime), false);
  }

  public BlockLog(DiskIo io, long disk, int segmentBytes, DiskMeter meter, boolean readOnly) {
    this.readOnly = readOnly;
    this.meter = meter;
    this.io = io;
    this.disk = disk;
    this.segmentBytes = segmentBytes;
    for (int i = 0; i < padding.length; i++) {
      padding[i] = ByteBuffer.allocateDirect(i);
    }
  }

  /** Whether nothing may be appended, truncated or deleted. Any thread. */
  public boolean isReadOnly() {
    return readOnly;
  }

  public void requireWritable() throws AshlarException {
    if (readOnly) {
      throw new AshlarException(
          ErrorCode.DISK_FAILED, "Disk " + DiskName.id(disk) + " is read-only: use another disk");
    }
  }

  public long disk() {
    return disk;
  }

  /** Any thread. */
  public DiskMeter meter() {
    return meter;
  }

  public int segmentBytes() {
    return segmentBytes;
  }

  /** Returns the segment, or null if it does not exist. Any thread. */
  public @Nullable Segment segment(int id) {
    return segments.get(id);
  }

  /** Oldest first. Any thread. */
  public Iterable<Segment> segments() {
    return segments.values();
  }

  /** The oldest segment from {@code from} on; {@code from} itself if there is none. */
  public int oldestFrom(int from) {
    Integer oldest = segments.ceilingKey(from);
    return oldest == null ? from : oldest;
  }

  public boolean isActive(int segment) {
    return active != null && active.id() == segment;
  }

  /** The address after the last record. */
  public long tail() {
    return tail;
  }

  /** The address up to which the log is durable. */
  public long synced() {
    return synced;
  }

  public void adopt(Segment segment) {
    segments.put(segment.id(), segment);
  }

  /** Resumes appending at the end of the last segment, after recovery. */
  public void resume(Segment last, long end) {
    active = last;
    tail = LogAddress.of(last.id(), LogRecord.align(end));
    dirty = true;
  }

  /**
   * Lets the active segment outgrow its size until the next sync. Rolling would sync it, and the
   * next header would then vouch for all its records.
   */
  public void postponeRolling() {
    rollingPostponed = true;
  }

  /** Records recovery's finding that the log was durable up to this address. */
  public void advanceSynced(long address) {
    synced = Math.max(synced, address);
  }

  /**
   * Sets a lower bound for the next segment id, so that the ids of deleted segments are not reused.
   */
  public void skipIdsBelow(int segment) {
    lowestNext = Math.max(lowestNext, segment);
  }

  /**
   * Returns the address at which the next {@link #append} of at most this many bytes will start.
   * Rolls to a new segment if they do not fit in the active one.
   */
  public long place(int bytes) throws IOException {
    long position = LogAddress.position(tail);
    boolean full = position > FILE_HEADER && position + bytes > segmentBytes;
    if (active == null || full && !rollingPostponed) {
      roll();
    }
    return tail;
  }

  /**
   * Appends records at the address that {@link #place} returned. NO_SPACE and RETRY leave the log
   * unchanged.
   */
  public void append(ByteBuffer... parts) throws IOException {
    Segment segment = requireNonNull(active);
    requireUnsynced(tail);
    long bytes = SegmentFile.remaining(parts);
    int pad = (int) (LogRecord.align(bytes) - bytes);
    ByteBuffer[] all = parts;
    if (pad > 0) {
      all = Arrays.copyOf(parts, parts.length + 1);
      all[parts.length] = padding[pad].clear();
    }
    long position = LogAddress.position(tail);
    long start = meter.now();
    try {
      segment.file().write(position, all);
      meter.wrote(start, 0, bytes);
    } catch (NoSpaceException e) {
      segment.file().truncate(position);
      throw full(e);
    }
    tail += bytes + pad;
    dirty = true;
  }

  /** Flushes the appended records to the operating system, so that they survive a process crash. */
  public void flush() throws IOException {
    long start = meter.now();
    requireNonNull(active).file().flush();
    meter.wrote(start, 0, 0);
  }

  /** Makes all appended records durable. */
  public void sync() throws IOException {
    rollingPostponed = false;
    if (dirty) {
      long start = meter.now();
      requireNonNull(active).file().sync();
      meter.wrote(start, 1, 0);
      dirty = false;
      synced = tail;
    }
  }

  /**
   * Reads as {@link SegmentFile#read} does, but past the page cache where possible. Any thread.
   *
   * @param block the owner of the bytes, if any
   */
  public int readFromDevice(
      Segment segment, ByteBuffer into, long position, @Nullable BlockKey block)
      throws IOException {
    try (var _ = meter.begin()) {
      long start = meter.now();
      segment.file().evictFromCache(position, Math.max(into.remaining(), PAGE_BYTES));
      int read = segment.file().read(into, position);
      meter.read(start, 1, read);
      return read;
    } catch (IOException e) {
      boolean harmless = e instanceof AshlarException || e instanceof ClosedChannelException;
      if (!harmless && segments.containsKey(segment.id())) {
        meter.failed(block);
      }
      throw e;
    }
  }

  /** Ends the active segment and begins the next one. */
  public void roll() throws IOException {
    sync();
    if (active != null) {
      active.file().endWriting();
    }
    int id = Math.max(lowestNext, segments.isEmpty() ? 1 : segments.lastKey() + 1);
    SegmentFile file;
    try {
      file = io.create(SegmentName.of(id));
    } catch (NoSpaceException e) {
      throw full(e);
    }
    try {
      file.write(0, fileHeader(disk, id, synced));
    } catch (AshlarException e) {
      discard(file, id);
      throw e;
    } catch (NoSpaceException e) {
      discard(file, id);
      throw full(e);
    }
    io.syncDirectory();
    Segment next = new Segment(id, file, false);
    segments.put(id, next);
    active = next;
    tail = LogAddress.of(id, FILE_HEADER);
    dirty = true;
  }

  private AshlarException full(NoSpaceException cause) {
    return new AshlarException(
        ErrorCode.NO_SPACE,
        "The file system of disk " + DiskName.id(disk) + " is full: delete files or add disks",
        cause);
  }

  /** See {@link DiskIo#prepareFiles}. */
  public boolean prepareSegments() throws IOException {
    return io.prepareFiles(segmentBytes);
  }

  /** Closes before deleting, because releasing the preallocated space needs the file's name. */
  private void discard(SegmentFile file, int id) throws IOException {
    try {
      file.close();
    } finally {
      io.delete(SegmentName.of(id));
    }
  }

  /** Durably cuts the torn tail off a segment, during recovery. */
  public void truncate(long address) throws IOException {
    requireUnsynced(address);
    SegmentFile file = requireNonNull(segment(LogAddress.segment(address))).file();
    file.truncate(LogAddress.position(address));
    file.sync(); // or another power cut could mix the old records with new ones
  }

  /** Deletes a segment that was never synced, during recovery. */
  public void dropUnsynced(Segment segment) throws IOException {
    requireUnsynced(LogAddress.of(segment.id(), 0));
    drop(segment);
  }

  /** Synced records may have been acknowledged, so they are never overwritten or cut off. */
  private void requireUnsynced(long address) {
    Invariant.check(
        address >= synced,
        () ->
            "The log is to be changed at %s, but is synced up to %s"
                .formatted(LogAddress.text(address), LogAddress.text(synced)));
  }

  /** Deletes a segment that has no references and no readers. */
  public void drop(Segment segment) throws IOException {
    Invariant.check(
        !isActive(segment.id()),
        () -> SegmentName.of(segment.id()) + " is to be deleted, but is still being written");
    skipIdsBelow(segment.id() + 1); // holes that wait for this segment must not hit a later one
    segments.remove(segment.id());
    segment.file().close();
    io.delete(SegmentName.of(segment.id()));
    io.syncDirectory();
  }

  public long totalBytes() throws IOException {
    return io.totalBytes();
  }

  public long usableBytes() throws IOException {
    return io.usableBytes();
  }

  /** Closes all files, without syncing. */
  public void close() throws IOException {
    List<IOException> failures = new ArrayList<>();
    for (Segment segment : segments.values()) {
      try {
        segment.file().close();
      } catch (IOException e) {
        failures.add(e);
      }
    }
    io.close();
    if (!failures.isEmpty()) {
      throw failures.getFirst();
    }
  }

  private static ByteBuffer fileHeader(long disk, int segment, long synced) {
    ByteBuffer b = ByteBuffer.allocateDirect(FILE_HEADER);
    b.putLong(FILE_MAGIC).putInt(LogRecord.FORMAT).putInt(segment).putLong(disk).putLong(synced);
    b.putInt(FILE_HEADER - 4, Checksums.crc(b.slice(0, FILE_HEADER - 4)));
    return b.clear();
  }

  /**
   * The address up to which the log was durable when a segment was created; -1 if its header is
   * invalid.
   */
  public long syncedAtCreation(Segment segment) throws IOException {
    ByteBuffer b = header(segment);
    if (b == null
        || b.position() < FILE_HEADER
        || b.getInt(FILE_HEADER - 4) != Checksums.crc(b.slice(0, FILE_HEADER - 4))) {
      return -1;
    }
    b.flip();
    boolean matches =
        b.getLong() == FILE_MAGIC
            && b.getInt() == LogRecord.FORMAT
            && b.getInt() == segment.id()
            && b.getLong() == disk;
    return matches ? b.getLong() : -1;
  }

  /**
   * Whether the file header was never written. It lies within one sector, so a power cut leaves all
   * of it or none.
   */
  public boolean blank(Segment segment) throws IOException {
    ByteBuffer b = header(segment);
    return b != null
        && (b.clear().mismatch(ByteBuffer.allocate(FILE_HEADER)) < 0
            || segment.file().size() < FILE_HEADER);
  }

  /** Reads a segment's file header, or returns null if it is unreadable. */
  private static @Nullable ByteBuffer header(Segment segment) throws IOException {
    ByteBuffer b = ByteBuffer.allocateDirect(FILE_HEADER);
    try {
      segment.file().read(b, 0);
      return b;
    } catch (AshlarException | ClosedChannelException e) {
      throw e; // not a sign of damage
    } catch (IOException e) {
      return null; // this segment is damaged, but the disk is still usable
    }
  }
}
