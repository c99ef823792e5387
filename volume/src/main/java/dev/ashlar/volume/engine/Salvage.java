package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.log.BaseImage;
import dev.ashlar.volume.log.BaseSource;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.log.LogFile;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.log.LogTail;
import dev.ashlar.volume.log.RangeSet;
import dev.ashlar.volume.log.RangeSet.Range;
import dev.ashlar.volume.map.Extent;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Inspects and repairs a volume whose log, the file that holds its writes, lies partly in lost
 * chunks. It finds the blocks of the volume that are lost, and removes everything lost from the
 * log.
 */
public final class Salvage {
  private static final int PIECE_BLOCKS = LogTail.MAX_BATCH_BLOCKS;

  /**
   * The effects of a loss.
   *
   * @param damage null if the volume has its last acknowledged state, apart from {@code lost}
   * @param lost byte ranges of the volume whose data is gone
   */
  public record Report(@Nullable Damage damage, List<Range> lost) {
    public long lostBytes() {
      return lost.stream().mapToLong(Range::length).sum();
    }
  }

  @FunctionalInterface
  private interface PieceHandler {
    void accept(long offset, ByteBuffer data) throws AshlarException;
  }

  private Salvage() {}

  /** Reads a whole log, and returns the byte ranges that contain lost blocks. */
  public static RangeSet survey(LogSource log, LongConsumer progress) throws AshlarException {
    RangeSet suspect = new RangeSet();
    ByteBuffer buffer = ByteBuffer.allocate(PIECE_BLOCKS * BLOCK_BYTES);
    for (Range range : log.storedRanges()) {
      for (long at = range.start(); at < range.end(); at += buffer.capacity()) {
        int length = (int) Math.min(buffer.capacity(), range.end() - at);
        long offset = at;
        if (!Calls.attempt(
            () -> log.read(offset, buffer.clear().limit(length)), ErrorCode.DATA_LOST)) {
          suspect.add(at, at + length);
        }
        progress.accept(length);
      }
    }
    return suspect;
  }

  /** Reports the effects of a loss, reading only the {@code suspect} bytes of the log. */
  public static Report inspect(LogSource log, RangeSet suspect, VolumeConfig config)
      throws AshlarException {
    return inspect(new DamagedLog(log), suspect, new RangeSet(), config);
  }

  /**
   * The same for a log with a base.
   *
   * @param lostInBase the bytes of the volume that {@link DamagedLog#base} has lost
   */
  public static Report inspect(
      DamagedLog damaged, RangeSet suspect, RangeSet lostInBase, VolumeConfig config)
      throws AshlarException {
    FallbackRecovery.Result result = FallbackRecovery.recover(damaged, config, false);
    Volume volume = new Volume(result.state(), null);
    return readSuspects(result, damaged, volume, suspect, lostInBase, (_, _) -> {});
  }

  /**
   * Repairs a log: copies the readable data out of every segment with a loss, unmaps the lost
   * blocks and punches those segments out. This takes several commits, so use it on a copy.
   *
   * @param log reads the content that {@code file} has at first
   * @param suspect the result of {@link #survey}
   * @param keepLaterWrites also keep writes that follow lost ones, at the cost of consistency
   */
  public static Report repair(
      LogSource log, LogFile file, RangeSet suspect, VolumeConfig config, boolean keepLaterWrites)
      throws AshlarException {
    return repair(log, file, suspect, new RangeSet(), config, keepLaterWrites);
  }

  /**
   * The same for a log with a base, whose lost blocks are trimmed.
   *
   * @param lostInBase the bytes of the volume that {@link DamagedLog#base} has lost
   */
  public static Report repair(
      LogSource log,
      LogFile file,
      RangeSet suspect,
      RangeSet lostInBase,
      VolumeConfig config,
      boolean keepLaterWrites)
      throws AshlarException {
    long end = log.size();
    DamagedLog damaged = new DamagedLog(new ContinuedLog(log, file));
    FallbackRecovery.Result result = FallbackRecovery.recover(damaged, config, keepLaterWrites);
    VolumeState state = result.state();
    long segmentBytes = (long) state.segments.segmentBlocks() * BLOCK_BYTES;
    RangeSet segments = new RangeSet();
    for (Range range : suspect.ranges()) {
      segments.add(
          range.start() / segmentBytes * segmentBytes,
          Math.min(end, Math.ceilDiv(range.end(), segmentBytes) * segmentBytes));
    }
    Volume volume = new Volume(state, file);
    state.change(() -> state.tail.startSegmentFrom(end / BLOCK_BYTES));
    Report report = readSuspects(result, damaged, volume, segments, lostInBase, volume::append);
    for (Range range : report.lost) {
      volume.trim(range.start(), range.length());
    }
    // The extents that the base has too would keep their segments from being punched.
    state.change(() -> state.forgetFrom = damaged.base().floor() > 0 ? 0 : -1);
    while (volume.layering().isForgetting()) {
      var _ = volume.clean(true);
    }
    state.change(() -> {
      state.map.relocatePages(at -> segments.overlaps(at * BLOCK_BYTES, (at + 1) * BLOCK_BYTES));
      state.checkpoint();
    });
    volume.flush();
    return report;
  }

  private static Report readSuspects(
      FallbackRecovery.Result result,
      DamagedLog log,
      Volume volume,
      RangeSet suspect,
      RangeSet lostInBase,
      PieceHandler handler)
      throws AshlarException {
    RangeSet lost = new RangeSet();
    ByteBuffer buffer = ByteBuffer.allocate(PIECE_BLOCKS * BLOCK_BYTES);
    long blocks = Math.ceilDiv(volume.size(), BLOCK_BYTES);
    for (long block = 0; block < blocks; ) {
      Extent extent = result.state().lookup(block, blocks - block);
      int count = extent.isMapped() ? Math.min(extent.count(), PIECE_BLOCKS) : extent.count();
      long from = extent.position() * BLOCK_BYTES;
      if (extent.isMapped()
          && (log.isPunched(extent.position())
              || suspect.overlaps(from, from + (long) count * BLOCK_BYTES))) {
        long offset = block * BLOCK_BYTES;
        buffer.clear().limit((int) Math.min((long) count * BLOCK_BYTES, volume.size() - offset));
        LenientReader reader = new LenientReader(volume);
        reader.read(offset, buffer);
        int done = 0;
        for (Range gap : reader.lost()) {
          lost.add(gap.start(), gap.end());
          handler.accept(offset + done, buffer.slice(done, (int) (gap.start() - offset) - done));
          done = (int) (gap.end() - offset);
        }
        handler.accept(offset + done, buffer.position(done));
      } else if (extent.position() == Extent.UNMAPPED) {
        lostInBase
            .within(block * BLOCK_BYTES, Math.min((block + count) * BLOCK_BYTES, volume.size()))
            .forEach(range -> lost.add(range.start(), range.end()));
      }
      block += count;
    }
    return new Report(result.isDamaged() ? result.damage() : null, lost.ranges());
  }

  /** The original log, followed by the data appended to its copy. */
  private record ContinuedLog(LogSource original, LogSource copy) implements LogSource, BaseSource {
    @Override
    public BaseImage open(LogBase base, Resources resources) {
      throw new IllegalStateException("Salvaging does not read the base through the log");
    }

    @Override
    public Optional<RecordedBase> recordedBase() throws AshlarException {
      return original instanceof BaseSource source ? source.recordedBase() : Optional.empty();
    }

    @Override
    public long size() {
      return copy.size();
    }

    @Override
    public void read(long offset, ByteBuffer target) throws AshlarException {
      (offset < original.size() ? original : copy).read(offset, target);
    }

    @Override
    public List<Range> storedRanges() throws AshlarException {
      return original.storedRanges();
    }
  }
}
