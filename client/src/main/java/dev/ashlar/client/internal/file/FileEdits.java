package dev.ashlar.client.internal.file;

import dev.ashlar.client.internal.read.ByteRange;
import dev.ashlar.client.internal.read.Ranges;
import dev.ashlar.client.internal.read.ReadableFile;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.CodeCache;
import dev.ashlar.client.internal.session.Failures;
import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.client.internal.session.StallTimer;
import dev.ashlar.client.internal.session.Waits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Applies writes, hole punches and resizes to the {@link PendingChanges} of a {@link MutableFile},
 * within the limits of memory and of one commit. Records failures that make the file unusable.
 *
 * <p>Edits and {@link #read} need the file's write lock; the other methods are thread-safe.
 */
final class FileEdits {
  private static final int MAX_BUFFER_BYTES = 16 << 20;

  /** A write up to this size is buffered completely or not at all. */
  private static final int WRITE_UNIT_BYTES = 4 << 20;

  /** The writer waits while this many closed buffers are not yet uploaded. */
  private static final int MAX_UPLOADS = 3;

  /** Leaves room in an atomic commit for the buffers that are still in memory. */
  private static final int MAX_PENDING_EDITS =
      ExtentCommand.MAX_ATOMIC_EDITS - 4 * PendingChanges.MAX_BUFFER_RUNS;

  private static final int MERGED_CHANGES = 4_096;
  private static final long MAX_MERGED_BYTES = 256 << 20;
  private static final long MEMORY_POLL_MS = 5;

  private final ClientServices services;
  private final String name;
  private final Lease lease;
  private final PendingChanges pending;
  private final Publisher publisher;
  private final OverlayReader reader;
  private final UnsyncedWrites unsynced;
  private final Duration memoryWait;
  private volatile boolean closed;

  /** The attributes for which the set-ID bits were last cleared. Guarded by the write lock. */
  private @Nullable Attr unprivileged;

  /** Set when the content is no longer known; nothing may be read or published after that. */
  private volatile @Nullable Throwable failure;

  FileEdits(
      ClientServices services,
      String name,
      Lease lease,
      PendingChanges pending,
      Publisher publisher,
      OverlayReader reader,
      UnsyncedWrites unsynced) {
    this.services = services;
    this.name = name;
    this.lease = lease;
    this.pending = pending;
    this.publisher = publisher;
    this.reader = reader;
    this.unsynced = unsynced;
    this.memoryWait =
        services.config().blockTimeout().multipliedBy(2).plus(services.config().masterDeadline());
  }

  static int bufferBytes(long memoryBytes) {
    return Math.clamp(Long.highestOneBit(memoryBytes / 4), WRITE_UNIT_BYTES, MAX_BUFFER_BYTES);
  }

  int read(long offset, ByteBuffer target) throws AshlarException {
    checkUsable();
    return reader.tryRead(offset, target).orElseThrow(() -> ReadableFile.released(lease.inode()));
  }

  int write(long offset, ByteBuffer source) throws AshlarException {
    checkUsable();
    int count = source.remaining();
    checkSize(offset, count);
    clearSetId();
    while (source.hasRemaining()) {
      consolidate();
      int length = Math.min(source.remaining(), WRITE_UNIT_BYTES);
      buffer(offset + count - source.remaining(), source.slice(source.position(), length));
      source.position(source.position() + length);
    }
    return count;
  }

  private void buffer(long offset, ByteBuffer bytes) throws AshlarException {
    int length = bytes.remaining();
    if (!pending.hasRoom(bytes.remaining())) {
      flushBuffer();
    }
    while (awaitOldestUpload(MAX_UPLOADS)) {
      checkUsable();
    }
    StallTimer stall = new StallTimer(services, memoryWait);
    while (!change(offset, offset + bytes.remaining(), () -> pending.tryWrite(offset, bytes))) {
      services.writeBack().flushAll();
      if (!awaitOldestUpload(1)) {
        if (stall.expired()) {
          throw services.writeBack().pool().exhausted();
        }
        Waits.sleep(services.world(), MEMORY_POLL_MS);
      }
    }
    unsynced.add(offset, length);
    if (!pending.hasRoom(1)) {
      flushBuffer();
    }
  }

  /** Waits for one upload if at least {@code threshold} are outstanding. */
  private boolean awaitOldestUpload(int threshold) throws AshlarException {
    List<PendingChanges.Flush> outstanding = pending.inMemory();
    if (outstanding.size() < threshold) {
      return false;
    }
    publisher.upload(outstanding.getFirst());
    return true;
  }

  /** Starts uploading the buffered writes without waiting for them. */
  void flushBuffer() {
    mutate(() -> Optional.ofNullable(pending.closeBuffer()))
        .ifPresent(publisher::uploadInBackground);
  }

  /** Applies an edit of a range, and returns its result. */
  private boolean change(long from, long to, Supplier<Boolean> edit) throws AshlarException {
    synchronized (pending) {
      checkUsable();
      reader.invalidate(from, to);
      return mutate(edit);
    }
  }

  /** Running out of heap can leave the pending changes half updated. */
  <T> T mutate(Supplier<T> update) {
    synchronized (pending) {
      try {
        return update.get();
      } catch (RuntimeException | Error e) {
        failure = e;
        throw e;
      }
    }
  }

  /** Bounds the staged space and the edits of a writer that does not sync, by rewriting data. */
  private void consolidate() throws AshlarException {
    rewrite(pending.rangesHoldingGarbage());
    while (pending.edits() >= MAX_PENDING_EDITS) {
      flushBuffer();
      int before;
      ByteRange dense;
      synchronized (pending) {
        before = pending.edits();
        if (before < MAX_PENDING_EDITS) {
          return;
        }
        dense = pending.densestRange(MERGED_CHANGES);
      }
      if (dense.length() <= MAX_MERGED_BYTES) {
        rewrite(reader.dataRanges(dense.offset(), dense.length(), MERGED_CHANGES / 2));
      }
      if (pending.edits() >= before) {
        throw new AshlarException(
            ErrorCode.TOO_LARGE,
            "One fsync can publish about "
                + MAX_PENDING_EDITS
                + " separate ranges of "
                + name
                + ": call fsync, then repeat this change");
      }
    }
  }

  private void rewrite(List<ByteRange> ranges) throws AshlarException {
    if (ranges.isEmpty()) {
      return;
    }
    ByteBuffer bytes = ByteBuffer.allocate(1 << 20);
    for (ByteRange range : ranges) {
      for (long at = range.offset(); at < range.end(); at += bytes.capacity()) {
        var _ = read(at, bytes.clear().limit((int) Math.min(bytes.capacity(), range.end() - at)));
        buffer(at, bytes.flip());
      }
    }
    flushBuffer();
  }

  /** Returns the end of the hole. */
  long punch(long offset, long length) throws AshlarException {
    long end = Ranges.end(offset, length, pending.size());
    clearSetId();
    if (!pending.hasRoom(0)) {
      flushBuffer(); // holes split the buffered runs, which count as edits only once flushed
    }
    if (pending.edits() >= MAX_PENDING_EDITS) {
      consolidate();
    }
    changeWithoutJournal(offset, end, () -> pending.punch(offset, end));
    return end;
  }

  void resize(long size) throws AshlarException {
    clearSetId();
    changeWithoutJournal(size, Long.MAX_VALUE, () -> pending.resize(size));
  }

  private void changeWithoutJournal(long from, long to, Runnable edit) throws AshlarException {
    var _ =
        change(
            from,
            to,
            () -> {
              unsynced.requireCommit();
              edit.run();
              return true;
            });
  }

  /** Returns the cloned length. All changes must be published. */
  long cloneRange(ExtentCommand.CloneRange command) throws AshlarException {
    clearSetId();
    reader.suspend(true);
    try {
      ExtentReply.Cloned cloned = services.masters().submit(command, ExtentReply.Cloned.class);
      publisher.reload(cloned.attr());
      pending.adoptSize(publisher.attr().size());
      return cloned.length();
    } catch (Throwable e) {
      if (!(e instanceof AshlarException known) || Publisher.outcomeUnknown(known)) {
        failure = e;
      }
      throw e;
    } finally {
      synchronized (pending) {
        reader.suspend(closed || failure != null);
      }
    }
  }

  /** Drops the changes, and fails all later calls. */
  void close() {
    synchronized (pending) {
      closed = true;
      reader.suspend(true);
      pending.clear();
    }
  }

  boolean isClosed() {
    return closed;
  }

  boolean isBroken() {
    return failure != null;
  }

  private void clearSetId() throws AshlarException {
    Attr current = publisher.attr();
    if (current != unprivileged) {
      var _ = SetIdBits.clear(services, current);
      unprivileged = current;
    }
  }

  /** Rejects a size now that would make every later commit fail. */
  void checkSize(long offset, long length) throws AshlarException {
    Attr attr = publisher.attr();
    long max =
        Math.max(attr.size(), Integer.MAX_VALUE * CodeCache.policy(attr.policy()).chunkBytes());
    if (Ranges.end(offset, length, Long.MAX_VALUE) > max) {
      throw new AshlarException(
          ErrorCode.TOO_LARGE,
          "Cannot grow " + name + " beyond the maximum file size of " + max + " bytes");
    }
  }

  void checkUsable() throws AshlarException {
    if (closed) {
      throw ReadableFile.released(lease.inode());
    }
    Throwable cause = failure;
    if (cause != null) {
      throw new AshlarException(
          Failures.asAshlar(cause).code(),
          "An earlier change to "
              + name
              + " has an unknown outcome ("
              + cause.getMessage()
              + "): open the file again",
          cause);
    }
    lease.check();
  }
}
