package dev.ashlar.volume.keeper;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.client.diff.ChangedRanges;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.files.Inode;
import dev.ashlar.volume.files.PinnedLog;
import dev.ashlar.volume.log.BaseImage;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.log.LogPosition;
import dev.ashlar.volume.log.RangeSet;
import dev.ashlar.volume.store.Absorption;
import dev.ashlar.volume.store.LanePosition;
import dev.ashlar.volume.store.LogDelta;
import dev.ashlar.volume.store.LogLayer;
import dev.ashlar.volume.store.StoreRoot;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/**
 * Absorbs one log into a volume's store: the log of a snapshot, or the present state of a volume.
 * The log's content becomes an <i>epoch</i>, a state in the store, which the log can then take as
 * its <i>base</i> in place of its own data.
 *
 * <p>It works on a {@link FrozenLog}, and keeps that copy if later versions of the log will have to
 * be compared with it.
 */
final class LogImport implements AutoCloseable {

  private static final long MEMORY_BYTES = 16 << 20;

  /** Enough for the log of a gateway with the default memory. */
  private static final long MAX_REPLAY_BYTES = 128 << 20;

  final Inventory.Log source;

  private final Catalog catalog;
  private final OpenStore open;

  private final List<PinnedLog> pinned = new ArrayList<>();
  private @Nullable FrozenLog copy;
  private @Nullable Work work;
  private boolean mayBeRecorded;
  private int lane;

  private record Work(
      Volume volume,
      LogDelta delta,
      Absorption absorption,
      StoreRoot.@Nullable AbsorbedLog predecessor) {}

  /**
   * @param copy an earlier state of the log, which this takes over; null for the present one
   */
  LogImport(Catalog catalog, OpenStore open, Inventory.Log source, @Nullable FrozenLog copy) {
    this.catalog = catalog;
    this.open = open;
    this.source = source;
    this.copy = copy;
  }

  /**
   * Returns empty while there is more to do, and then the command that names the log's new base,
   * which is committed.
   */
  Optional<StoreCommand.AnnounceBase> step() throws AshlarException {
    FrozenLog frozen = copy == null ? open.freeze(source.file.inode()) : copy;
    copy = frozen;
    Work current = work == null ? begin(frozen.inode()) : work;
    work = current;
    if (current.absorption.step()) {
      return Optional.empty();
    }
    LogLayer log = current.volume.layering();
    Epoch epoch = current.absorption.epoch();
    StoreRoot.AbsorbedLog before = current.predecessor;
    boolean known =
        before != null && before.epoch().equals(epoch) && before.blocks() == log.blocks();
    if (!epoch.equals(log.base().epoch()) && !known) {
      mayBeRecorded = true;
      open.store.addLog(frozen.token(), epoch, log, current.delta.onlyAdds() ? before : null);
      open.store.commit();
    }
    open.store.requireCommitted(epoch);
    return Optional.of(
        new StoreCommand.AnnounceBase(
            open.files.authority(),
            source.file.inode(),
            log.base().toRow(),
            new LogBase(open.id, epoch, log.blocks()).toRow(),
            current.volume.size(),
            frozen.bytes()));
  }

  /** Whether it may have changed the store. */
  boolean hasBegun() {
    return work != null;
  }

  private Work begin(Inode inode) throws AshlarException {
    Volume volume = openLog(inode.number());
    LogLayer log = volume.layering();
    // A volume must record its trims. Its writer could also name the state of another volume.
    LogBase base = log.base();
    if (!(source.isSnapshot
        ? source.content.permits(base.store(), base.epoch().id())
        : base.equals(source.base()) && base.store() == open.id)) {
      throw new AshlarException(
          ErrorCode.INVALID, "Its log has a base that the masters have not given it");
    }
    StoreRoot.AbsorbedLog before = null;
    for (StoreRoot.AbsorbedLog each : open.store.root().logs()) {
      if (open.logFile(source.volumeId(), each) != null
          && each.blocks() <= log.blocks()
          && each.baseLike(log.base()).isPresent()
          && (before == null || each.blocks() >= before.blocks())) {
        before = each;
      }
    }
    LogDelta delta =
        new LogDelta(log, before == null ? null : predecessor(before, log), open.store.liveBytes());
    return new Work(volume, delta, new Absorption(open.store, delta, new Lane(inode)), before);
  }

  private Volume openLog(long inode) throws AshlarException {
    PinnedLog file = new PinnedLog(catalog.fs, catalog.world, inode, (_, _) -> BaseImage.EMPTY);
    pinned.add(file);
    return Volume.openReadOnly(
        file, VolumeConfig.offline(catalog.world, MEMORY_BYTES), MAX_REPLAY_BYTES);
  }

  private LogDelta.Predecessor predecessor(StoreRoot.AbsorbedLog before, LogLayer log)
      throws AshlarException {
    Volume earlier =
        openLog(Objects.requireNonNull(open.logFile(source.volumeId(), before)).inode());
    ChangedRanges ranges =
        new ChangedRanges(
            catalog.fs, pinned.getFirst().reader().attr(), pinned.getLast().reader().attr());
    // The earlier log does not need its holes, but the later one may have data there.
    RangeSet conflicts = RangeSet.of(before.blocks(), Long.MAX_VALUE);
    for (ChangedRanges.Range range = ranges.next(); range != null; range = ranges.next()) {
      if (range.hadData()) {
        conflicts.add(range.offset() / BLOCK_BYTES, Math.ceilDiv(range.end(), BLOCK_BYTES));
      }
    }
    long floor = before.baseLike(log.base()).orElseThrow().floor();
    return new LogDelta.Predecessor(earlier.layering(), before.epoch(), floor, conflicts);
  }

  /** The lane of the volume. */
  private final class Lane implements Absorption.Target {
    private final Inode log;

    Lane(Inode log) {
      this.log = log;
    }

    @Override
    public int lane() throws AshlarException {
      if (lane == 0) {
        lane = findOrCreate();
      }
      return lane;
    }

    /**
     * A lane that a clone still links for a gateway of 0.7.0 gets no new data, which that could
     * read.
     */
    private int findOrCreate() throws AshlarException {
      int ownLinks = source.volume.use().previousRelease() ? 2 : 1;
      OptionalInt oldest =
          open.listed().stream()
              .filter(file ->
                  file.row().kind() == StoreFileRow.Kind.LANE
                      && file.row().volume() == source.volumeId()
                      && file.file().links() <= ownLinks)
              .mapToInt(file -> (int) file.row().number())
              .filter(open.store.root()::hasLane)
              .min();
      return oldest.isPresent() ? oldest.getAsInt() : open.addLane(source.volumeId());
    }

    @Override
    public void share(LogPosition from, LanePosition to, long blocks) throws AshlarException {
      open.files.lane(lane()).share(log, from, to, blocks);
    }
  }

  @Override
  public void close() {
    pinned.forEach(PinnedLog::close);
    if (copy != null && !mayBeRecorded) {
      open.discard(copy);
    }
  }
}
