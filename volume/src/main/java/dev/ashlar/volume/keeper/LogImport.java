package dev.ashlar.volume.keeper;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.diff.ChangedRanges;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.files.BaseNotice;
import dev.ashlar.volume.files.Inode;
import dev.ashlar.volume.files.PinnedLog;
import dev.ashlar.volume.files.StoreName;
import dev.ashlar.volume.files.VolumeDirectory;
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

  private final VolumeDirectory directory;
  private final OpenStore open;

  /** The log of the volume, from the listing that had the source. */
  private final Attr head;

  private final long sourceVersion;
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
   * @param head the log of the source's volume
   * @param copy an earlier state of the log, which this takes over; null for the present one
   */
  LogImport(
      VolumeDirectory directory,
      OpenStore open,
      Inventory.Log source,
      Attr head,
      @Nullable FrozenLog copy) {
    this.directory = directory;
    this.head = head;
    this.open = open;
    this.source = source;

    this.copy = copy;
    sourceVersion = source.file.version();
  }

  /** Returns empty while there is more to do, and then the log's new base, which is committed. */
  Optional<BaseNotice> step() throws AshlarException {
    FrozenLog frozen = copy == null ? FrozenLog.of(directory, open.id, source) : copy;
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
      open.store.addLog(
          frozen.name().number(), epoch, log, current.delta.onlyAdds() ? before : null);
      open.store.commit();
      open.noteLog(frozen.name(), pinned.getFirst().reader().attr());
    }
    open.store.requireCommitted(epoch);
    return Optional.of(
        new BaseNotice(
            new LogBase(open.id, epoch, log.blocks()),
            log.base().epoch(),
            current.volume.size(),
            BaseNotice.Pressure.NONE));
  }

  /** Whether it may have changed the store. */
  boolean hasBegun() {
    return work != null;
  }

  private Work begin(Inode inode) throws AshlarException {
    Volume volume = openLog(inode.number());
    LogLayer log = volume.layering();
    boolean recordsTrims = source.role == Inventory.Role.SNAPSHOT || log.base().store() == open.id;
    if (!recordsTrims || (log.base().hasData() && log.base().store() != open.id)) {
      throw new AshlarException(ErrorCode.CONFLICT, "Its log was replaced");
    }
    StoreRoot.AbsorbedLog before = null;
    for (StoreRoot.AbsorbedLog each : open.store.root().logs()) {
      if (open.logFile(source.volume, each) != null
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
    PinnedLog file =
        new PinnedLog(directory.fs(), directory.world(), inode, (_, _) -> BaseImage.EMPTY);
    pinned.add(file);
    return Volume.openReadOnly(
        file, VolumeConfig.offline(directory.world(), MEMORY_BYTES), MAX_REPLAY_BYTES);
  }

  private LogDelta.Predecessor predecessor(StoreRoot.AbsorbedLog before, LogLayer log)
      throws AshlarException {
    Volume earlier = openLog(Objects.requireNonNull(open.logFile(source.volume, before)).inode());
    ChangedRanges ranges =
        new ChangedRanges(
            directory.fs(), pinned.getFirst().reader().attr(), pinned.getLast().reader().attr());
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

  /**
   * The lane of the volume. One that another volume links gets no new data, which it could read.
   */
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

    private int findOrCreate() throws AshlarException {
      AshlarFileSystem fs = directory.fs();
      OptionalInt oldest =
          directory.links(source.volume, open.id).stream()
              .filter(link -> link.name().kind() == StoreName.Kind.DATA && link.file().links() == 1)
              .mapToInt(link -> (int) link.name().number())
              .filter(each -> open.store.root().hasLane(each) && open.files.lanes().contains(each))
              .min();
      if (oldest.isPresent()) {
        requireSameVolume();
        return oldest.getAsInt();
      }
      int number = open.store.newLane();
      StoreName name = new StoreName(source.volume, StoreName.Kind.DATA, open.id, number);

      Attr file = fs.mknod(directory.inode(), name.toString(), 0600, source.file.policy());
      open.files.addLane(number, file);
      // A rename moves the volume before it lists the other files, so it would include the lane.
      requireSameVolume();
      StorePolicies.copyOwner(fs, head, file);
      return number;
    }

    /** Lanes are found by the volume's name, which another volume may have got meanwhile. */
    private void requireSameVolume() throws AshlarException {
      if (directory.fs().lookup(directory.inode(), source.volume).inode() != head.inode()) {
        throw new AshlarException(ErrorCode.CONFLICT, "It was renamed or replaced");
      }
    }

    @Override
    public void share(LogPosition from, LanePosition to, long blocks) throws AshlarException {
      open.files.lane(lane()).share(log, from, to, blocks);
    }
  }

  /** Gives the snapshot an empty log over its epoch. */
  void replaceSnapshot(BaseNotice absorbed) throws AshlarException {
    new SnapshotStub(directory, source, open.id)
        .write(absorbed.base().epoch(), absorbed.volumeBytes(), sourceVersion);
  }

  @Override
  public void close() {
    pinned.forEach(PinnedLog::close);
    if (copy != null && !mayBeRecorded) {
      copy.discard();
    }
  }
}
