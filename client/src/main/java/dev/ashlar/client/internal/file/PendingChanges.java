package dev.ashlar.client.internal.file;

import dev.ashlar.client.internal.buffer.RangeMap;
import dev.ashlar.client.internal.buffer.WriteBackMemory;
import dev.ashlar.client.internal.buffer.WriteBuffer;
import dev.ashlar.client.internal.read.ByteRange;
import dev.ashlar.client.internal.read.Extent;
import dev.ashlar.client.internal.stripe.ContentWriter;
import dev.ashlar.client.internal.stripe.UploadedChunks;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.ExtentCommand.Reservation;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The unpublished changes of one file. Bytes pass through three stages:
 *
 * <pre>
 * open buffer --full, or fsync--> flush in memory --upload--> flush in staged chunks --commit--> gone
 * </pre>
 *
 * <p>The open buffer lies over {@code changes}, which lie over the committed file. A flush whose
 * upload fails stays in memory until it is retried or overwritten. The upload may begin while the
 * buffer is still open; any write but an append, or a hole in it, then closes it. This class does
 * no I/O, and its monitor guards all flushes.
 */
final class PendingChanges {
  /** Bounds the index of the open buffer when writes are tiny. */
  static final int MAX_BUFFER_RUNS = 8_192;

  /** A closed buffer: its live bytes in file order form the stream that is uploaded. */
  static final class Flush {
    private final WriteBuffer buffer;
    private long length;
    private long liveBytes;
    private @Nullable UploadedChunks staged;
    private @Nullable CompletableFuture<Boolean> upload;
    private boolean inSnapshot;

    private Flush(WriteBuffer buffer) {
      this.buffer = buffer;
    }

    long length() {
      return length;
    }

    /** Only for the thread that claimed the upload. */
    void writeTo(ContentWriter writer) throws AshlarException {
      for (WriteBuffer.Run run : buffer.runs().toList()) {
        writer.write(buffer.views(run));
      }
    }
  }

  /** A file range that starts at {@code position} of a flush, or a hole. */
  record Change(long offset, long end, @Nullable Flush flush, long position, long sequence)
      implements RangeMap.Range<Change> {
    @Override
    public Change slice(long from, long to) {
      return new Change(from, to, flush, position + (from - offset), sequence);
    }
  }

  /** The changes up to {@code sequence}, to be published together. At most one exists at a time. */
  record Snapshot(long sequence, long size, List<Change> changes, List<Flush> flushes) {}

  private final WriteBackMemory memory;
  private final int bufferBytes;
  private final Consumer<UploadedChunks> discard;
  private final RangeMap<Change> changes = new RangeMap<>(this::removed);
  private final Set<Flush> flushes = new LinkedHashSet<>();
  private final Set<Flush> inMemory = new LinkedHashSet<>();
  private WriteBuffer open;

  private long size;
  private long sequence;
  private long flushedBytes;
  private long liveBytes;
  private int stagedChunks;

  /** No changes to a file of {@code size} bytes; {@code discard} receives overwritten uploads. */
  PendingChanges(
      WriteBackMemory memory, int bufferBytes, long size, Consumer<UploadedChunks> discard) {
    this.memory = memory;
    this.bufferBytes = bufferBytes;
    this.size = size;
    this.discard = discard;
    this.open = new WriteBuffer(memory);
  }

  synchronized long size() {
    return size;
  }

  /** An upper bound on the bytes that are written and not yet published. */
  synchronized long bytes() {
    return liveBytes + open.usedBytes();
  }

  /**
   * Returns the quota reservation for flushed bytes that are not yet in a commit. Every change
   * before the end of the file counts as a possible overwrite.
   */
  synchronized Reservation uncommitted(long committedSize) {
    List<Change> all = changes.toList();
    long end = committedSize;
    for (Change change : all) {
      end = change.flush() != null && change.flush().inSnapshot ? Math.max(end, change.end()) : end;
    }
    long bytes = 0;
    long replaced = 0;
    for (Change change : all) {
      if (change.flush() == null || !change.flush().inSnapshot) {
        bytes += change.flush() == null ? 0 : change.length();
        replaced += Math.clamp(end - change.offset(), 0, change.length());
      }
    }
    return new Reservation(bytes, replaced);
  }

  /** Up to {@code limit} of the holes that were made after a change, oldest first. */
  synchronized List<Change> holesAfter(long earlier, int limit) {
    return changes.toList().stream()
        .filter(change -> change.flush() == null && change.sequence() > earlier)
        .sorted(Comparator.comparingLong(Change::sequence))
        .limit(limit)
        .toList();
  }

  /** Counts the changes so far. */
  synchronized long sequence() {
    return sequence;
  }

  synchronized boolean hasRoom(int bytes) {
    return open.usedBytes() + bytes <= bufferBytes && open.runs().size() < MAX_BUFFER_RUNS;
  }

  /** Takes all of {@code source}, or nothing if memory is short. */
  synchronized boolean tryWrite(long offset, ByteBuffer source) {
    if (!open.tryWrite(offset, source)) {
      return false;
    }
    size = Math.max(size, offset + source.remaining());
    sequence++;
    return true;
  }

  synchronized void punch(long from, long to) {
    if (from < to) {
      open.runs().remove(from, to);
      changes.put(new Change(from, to, null, 0, ++sequence));
    }
  }

  synchronized void resize(long newSize) {
    punch(newSize, size);
    size = newSize;
    sequence++;
  }

  /** Adopts the size after a change that the masters made while nothing was pending. */
  synchronized void adoptSize(long committedSize) {
    size = committedSize;
  }

  /** Turns the open buffer into a flush. Returns null if it was empty. */
  synchronized @Nullable Flush closeBuffer() {
    if (open.runs().size() == 0) {
      open.release();
      return null;
    }
    Flush flush = new Flush(open);
    List<Change> merged = new ArrayList<>();
    for (WriteBuffer.Run run : open.runs().toList()) {
      long start =
          !merged.isEmpty() && merged.getLast().end() == run.offset()
              ? merged.removeLast().offset()
              : run.offset();
      flush.length += run.length();
      merged.add(new Change(start, run.end(), flush, flush.length - (run.end() - start), sequence));
    }
    open = new WriteBuffer(memory);
    flush.liveBytes = flush.length;
    flushedBytes += flush.length;
    liveBytes += flush.length;
    flushes.add(flush);
    inMemory.add(flush);
    merged.forEach(changes::put);
    return flush;
  }

  /** The flushes that still hold memory, oldest first. */
  synchronized List<Flush> inMemory() {
    return List.copyOf(inMemory);
  }

  synchronized boolean needsUpload(Flush flush) {
    return inMemory.contains(flush);
  }

  /** Returns true if the caller must now upload the flush and call {@link #uploadEnded}. */
  synchronized boolean claimUpload(Flush flush) {
    if (flush.upload != null || !needsUpload(flush)) {
      return false;
    }
    flush.upload = new CompletableFuture<>();
    return true;
  }

  /** Completes when the running upload, if any, succeeds or fails. */
  synchronized CompletableFuture<Boolean> runningUpload(Flush flush) {
    return flush.upload != null ? flush.upload : CompletableFuture.completedFuture(true);
  }

  /** Ends a claim; {@code result} is null if the upload failed. */
  synchronized void uploadEnded(Flush flush, @Nullable UploadedChunks result) {
    runningUpload(flush).complete(true);
    flush.upload = null;
    if (result != null) {
      setStaged(flush, result);
      inMemory.remove(flush);
      flush.buffer.release();
    }
    dropIfUnused(flush);
  }

  synchronized UploadedChunks staged(Flush flush) {
    return Objects.requireNonNull(flush.staged);
  }

  /** Replaces the chunks of a flush, and discards the previous ones. */
  synchronized void setStaged(Flush flush, @Nullable UploadedChunks result) {
    if (flush.staged != null) {
      stagedChunks -= flush.staged.chunks().size();
      discard.accept(flush.staged);
    }
    flush.staged = result;
    stagedChunks += result == null ? 0 : result.chunks().size();
  }

  private void removed(Change change) {
    Flush flush = change.flush();
    if (flush != null) {
      flush.liveBytes -= change.length();
      liveBytes -= change.length();
      dropIfUnused(flush);
    }
  }

  private void dropIfUnused(Flush flush) {
    if (flush.liveBytes == 0
        && !flush.inSnapshot
        && flush.upload == null
        && flushes.remove(flush)) {
      flushedBytes -= flush.length;
      inMemory.remove(flush);
      flush.buffer.release();
      setStaged(flush, null);
    }
  }

  /** Everything changed so far. Its flushes are kept until it is published or abandoned. */
  synchronized Snapshot snapshot() {
    var _ = closeBuffer();
    List<Flush> live = flushes.stream().filter(flush -> flush.liveBytes > 0).toList();
    live.forEach(flush -> flush.inSnapshot = true);
    return new Snapshot(sequence, size, changes.toList(), live);
  }

  /** The extents and holes of a snapshot whose flushes are all uploaded. */
  synchronized List<Extent> extents(Snapshot snapshot) {
    List<Extent> extents = new ArrayList<>();
    for (Change change : snapshot.changes()) {
      for (long at = change.offset(); at < change.end(); at = extents.getLast().end()) {
        extents.add(firstExtent(change.slice(at, change.end())));
      }
    }
    return extents;
  }

  /** Where a change begins on the servers; a hole if it is not there. */
  synchronized Extent firstExtent(Change change) {
    Flush flush = change.flush();
    if (flush == null || flush.staged == null) {
      return Extent.hole(change.offset(), change.end());
    }
    return flush
        .staged
        .at(change.position())
        .clip(change.position(), change.position() + change.length())
        .movedTo(change.offset());
  }

  /** A copy of the file if one flush in memory holds all of it, else null. For small files. */
  synchronized @Nullable ByteBuffer wholeContent(Snapshot snapshot) {
    if (snapshot.changes().isEmpty()) {
      return null;
    }
    Change first = snapshot.changes().getFirst();
    Flush flush = first.flush();
    if (flush == null
        || !needsUpload(flush)
        || first.offset() > 0
        || first.end() < snapshot.size()) {
      return null;
    }
    ByteBuffer content = ByteBuffer.allocate(Math.toIntExact(snapshot.size()));
    flush.buffer.copyOut(0, snapshot.size(), content, 0);
    return content;
  }

  /** Forgets the changes that are now part of the committed file. */
  synchronized void forget(Snapshot snapshot) {
    for (Change change : changes.toList()) {
      if (change.sequence() <= snapshot.sequence()) {
        changes.remove(change.offset(), change.end());
      }
    }
  }

  /** Ends a snapshot whose staged chunks were committed. */
  synchronized void published(Snapshot snapshot) {
    forget(snapshot);
    for (Flush flush : snapshot.flushes()) {
      stagedChunks -= staged(flush).chunks().size();
      flush.staged = null;
    }
    endSnapshot(snapshot);
  }

  /** Ends a snapshot. Its unpublished changes stay pending. */
  synchronized void endSnapshot(Snapshot snapshot) {
    for (Flush flush : snapshot.flushes()) {
      flush.inSnapshot = false;
      dropIfUnused(flush);
    }
  }

  /** Copies the parts of a range that are in memory to {@code target}, and returns the others. */
  synchronized RangeMap<Extent> copyFromMemory(long from, long to, ByteBuffer target) {
    RangeMap<Extent> missing = new RangeMap<>();
    missing.put(Extent.hole(from, to));
    for (Change change : changes.within(from, to)) {
      Flush flush = change.flush();
      if (flush != null && flush.staged == null) {
        flush.buffer.copyOut(change.offset(), change.end(), target, from);
        missing.remove(change.offset(), change.end());
      }
    }
    open.copyOut(from, to, target, from);
    open.runs().within(from, to).forEach(run -> missing.remove(run.offset(), run.end()));
    return missing;
  }

  synchronized @Nullable Change changeAtOrAfter(long offset) {
    return changes.atOrAfter(offset);
  }

  synchronized WriteBuffer.@Nullable Run bufferedAtOrAfter(long offset) {
    return open.runs().atOrAfter(offset);
  }

  /** An upper bound on the edits that the uploaded flushes and the holes add to a commit. */
  synchronized int edits() {
    return changes.size() + stagedChunks;
  }

  /** The shortest range that contains {@code count} changes, or all of them if there are fewer. */
  synchronized ByteRange densestRange(int count) {
    List<Change> all = changes.toList();
    int last = Math.min(count, all.size()) - 1;
    return IntStream.range(last, all.size())
        .mapToObj(i ->
            new ByteRange(
                all.get(i - last).offset(), all.get(i).end() - all.get(i - last).offset()))
        .min(Comparator.comparingLong(ByteRange::length))
        .orElseThrow();
  }

  /**
   * The live ranges of the sparsest flush once most flushed bytes are overwritten; otherwise none.
   */
  synchronized List<ByteRange> rangesHoldingGarbage() {
    if (flushedBytes <= 2 * liveBytes + 4L * bufferBytes) {
      return List.of();
    }
    Flush sparsest =
        flushes.stream()
            .filter(flush ->
                !flush.inSnapshot && flush.liveBytes > 0 && flush.liveBytes < flush.length / 2)
            .min(Comparator.comparingDouble(flush -> (double) flush.liveBytes / flush.length))
            .orElse(null);
    return sparsest == null
        ? List.of()
        : changes.toList().stream()
            .filter(change -> sparsest.equals(change.flush()))
            .map(change -> new ByteRange(change.offset(), change.length()))
            .toList();
  }

  /** Drops all changes. Memory in use by an upload or a snapshot is released when that ends. */
  synchronized void clear() {
    open.release();
    changes.clear();
  }
}
