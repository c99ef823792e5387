package dev.ashlar.chunkserver.scrub;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.internal.storage.ChecksummedFile;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import dev.ashlar.protocol.message.ScrubReport.Activity;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The state of one disk's parity scrub. It is stored in {@value #FILE}.
 *
 * @param startMs of the current or latest pass, ms since 1970
 * @param after the last block that the pass has dealt with, null before the first
 * @param mismatched this disk's blocks of chunks whose parity an earlier release found wrong and
 *     could not repair. The next comparison repairs and removes them
 * @param comparedBelow the blocks that were sealed in earlier log segments need no comparison
 * @param nextComparedBelow the value of {@code comparedBelow} after this pass, as far as it has
 *     come; {@link #NOT_BEGUN} before its first step
 */
public record ParityProgress(
    long request,
    Activity activity,
    long startMs,
    long completedMs,
    @Nullable BlockKey after,
    long doneBytes,
    long skippedChunks,
    List<BlockKey> mismatched,
    int comparedBelow,
    int nextComparedBelow) {
  static final String FILE = "parity.scrub";
  static final int NOT_BEGUN = Integer.MAX_VALUE;

  static ParityProgress fresh(long nowMs) {
    return new ParityProgress(
        0, Activity.BACKGROUND, nowMs, 0, null, 0, 0, List.of(), 0, NOT_BEGUN);
  }

  /** A requested pass compares everything. */
  ParityProgress restarted(long number, Activity speed, long nowMs) {
    return new ParityProgress(
        number,
        speed,
        nowMs,
        completedMs,
        null,
        0,
        0,
        mismatched,
        speed == Activity.FULL_SPEED ? 0 : comparedBelow,
        NOT_BEGUN);
  }

  /** Leaves the blocks that were sealed in this segment or later to the next pass too. */
  ParityProgress repeatingFrom(int segment) {
    return new ParityProgress(
        request,
        activity,
        startMs,
        completedMs,
        after,
        doneBytes,
        skippedChunks,
        mismatched,
        comparedBelow,
        Math.min(nextComparedBelow, segment));
  }

  ParityProgress advanced(BlockEntry block, boolean skipped) {
    return new ParityProgress(
        request,
        activity,
        startMs,
        completedMs,
        block.block(),
        doneBytes + block.length(),
        skippedChunks + (skipped ? 1 : 0),
        mismatched,
        comparedBelow,
        nextComparedBelow);
  }

  ParityProgress completed(long nowMs) {
    return new ParityProgress(
        request,
        Activity.IDLE,
        startMs,
        nowMs,
        null,
        doneBytes,
        skippedChunks,
        mismatched,
        nextComparedBelow,
        nextComparedBelow);
  }

  ParityProgress withMismatched(List<BlockKey> blocks) {
    return new ParityProgress(
        request,
        activity,
        startMs,
        completedMs,
        after,
        doneBytes,
        skippedChunks,
        List.copyOf(blocks),
        comparedBelow,
        nextComparedBelow);
  }

  /** A missing or damaged file, or a clock that was set back, starts a new pass. */
  static ParityProgress load(Path directory, long nowMs) {
    try {
      ParityProgress saved =
          new ChecksummedFile<>(directory.resolve(FILE), ParityProgress.class).read();
      return saved.startMs > nowMs
          ? saved.restarted(saved.request, Activity.BACKGROUND, nowMs)
          : saved;
    } catch (IOException e) {
      return fresh(nowMs);
    }
  }

  void save(Path directory) throws IOException {
    new ChecksummedFile<>(directory.resolve(FILE), ParityProgress.class).write(this);
  }
}
