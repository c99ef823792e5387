package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.errors.Invariant;
import dev.ashlar.volume.log.BaseImage;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.log.LogFile;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.log.LogTail;
import dev.ashlar.volume.log.LogWriter;
import dev.ashlar.volume.log.SegmentTable;
import dev.ashlar.volume.map.BlockMap;
import dev.ashlar.volume.map.Extent;
import dev.ashlar.volume.store.Layering;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Implements {@link Layering} for an open volume. The store that holds the volume's snapshots can
 * read its block map, and give it a new <i>base</i>: the state in the store that supplies the
 * blocks which the map lacks.
 *
 * @param file null if the volume is read-only
 * @param writer null if the volume is read-only
 */
record VolumeLayering(
    Supplier<VolumeState> current, @Nullable LogFile file, @Nullable LogWriter writer)
    implements Layering {
  private VolumeState state() {
    return current.get();
  }

  @Override
  public LogBase base() {
    return state().tail.base();
  }

  @Override
  public BaseImage image() {
    return state().image;
  }

  @Override
  public long blocks() {
    return state().source.size() / BLOCK_BYTES;
  }

  @Override
  public int segmentBlocks() {
    return state().segments.segmentBlocks();
  }

  @Override
  public LogSource data() {
    return state().source;
  }

  @Override
  public long segmentEnd(long position) throws AshlarException {
    SegmentTable segments = state().segments;
    return state()
        .locked(() -> segments.contains(position) ? segments.end(segments.segmentOf(position)) : 0);
  }

  @Override
  public Extent lookup(long block, long wanted) throws AshlarException {
    return state().locked(() -> state().map.seek(block).extent(wanted));
  }

  @Override
  public int height() throws AshlarException {
    return state().locked(state().map::height);
  }

  @Override
  public BlockMap.StoredPage storedPage(long block, int level) throws AshlarException {
    return state().locked(() -> state().map.storedPage(block, level));
  }

  @Override
  public void rebase(LogBase next) throws AshlarException {
    VolumeState state = state();
    state.change(() -> requireSuccessor(state.tail, next));
    BaseImage image = state.openImage(Objects.requireNonNull(file), next);
    state.change(() -> {
      state.image = image;
      state.tail.setBase(next);
      if (next.floor() > 0) {
        state.forgetFrom = 0;
        if (state.segments.segmentOf(state.tail.end() - 1) < next.floor()) {
          state.tail.startSegmentFrom(0); // the last segment is never punched
        }
      }
      state.checkpoint();
    });
    Objects.requireNonNull(writer).flush();
  }

  /** The log frees everything before the floor, so the new base must have all of that. */
  private static void requireSuccessor(LogTail tail, LogBase next) {
    LogBase present = tail.base();
    boolean keepsContent =
        !present.hasData() || (next.hasData() && next.floor() >= present.floor());
    Invariant.check(
        keepsContent && next.floor() <= tail.end(),
        () ->
            "A volume's log of %d blocks is to replace its base %s with %s"
                .formatted(tail.end(), present, next));
  }

  @Override
  public boolean isForgetting() throws AshlarException {
    return state().locked(() -> state().forgetFrom >= 0);
  }

  @Override
  public void expectSpace() {
    state().reclaimingNs = state().config.clock().getAsLong();
  }
}
