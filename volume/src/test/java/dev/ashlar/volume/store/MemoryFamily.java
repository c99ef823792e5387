package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.log.BaseImage;
import dev.ashlar.volume.log.BaseSource;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.log.LogFile;
import dev.ashlar.volume.log.LogPosition;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.log.RangeSet;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/** A store in memory, and the steps that the cluster's job takes with it. */
final class MemoryFamily implements StoreFiles {
  static final long ID = 7;

  final VolumeConfig config;
  final MemoryFile index = new MemoryFile(this::mayFail);
  final Map<Integer, MemoryFile> lanes = new TreeMap<>();

  /** The first lane in the snapshots of a directory, with the oldest first. */
  final List<MemoryFile> frozenLanes = new ArrayList<>();

  Store store;

  /** The number of steps within syncs until a crash; negative for none. */
  int crashIn = -1;

  /** Whether every change of the epochs is followed by a sweep, as in a small store. */
  boolean alwaysRecounts = true;

  private final int pageRows;

  private final PageCache cache = new PageCache(() -> 1 << 20);
  private StoreRoot root = new StoreRoot();
  private long rootEnd;

  /** A log that was absorbed. */
  record Absorbed(MemoryFile file, Epoch epoch) {}

  MemoryFamily(VolumeConfig config, int pageRows) throws AshlarException {
    this.config = config;
    this.pageRows = pageRows;
    reopen();
  }

  private void mayFail() throws AshlarException {
    if (crashIn-- == 0) {
      throw new AshlarException(ErrorCode.UNAVAILABLE, "crash");
    }
  }

  void reopen() throws AshlarException {
    crashIn = -1;
    index.crash();
    lanes.values().forEach(MemoryFile::crash);
    store = new Store(this, pageRows < 100 ? 16 << 10 : 8 << 20, pageRows, () -> 0);
  }

  /** Opens a log for writing. */
  Volume open(MemoryFile file) throws AshlarException {
    return Volume.open(new BasedFile(file), config);
  }

  Volume read(MemoryFile file) throws AshlarException {
    return Volume.openReadOnly(new BasedFile(file.committed()), config);
  }

  MemoryFile stub(Epoch epoch, long size) throws AshlarException {
    MemoryFile file = new MemoryFile(() -> {});
    var _ = Volume.create(file, size, config, new LogBase(ID, epoch, 0));
    return file;
  }

  /** Absorbs a log into a lane, and commits. */
  Absorbed absorb(MemoryFile live, Absorbed earlier, int lane) throws AshlarException {
    MemoryFile file = live.committed();
    LogLayer log = read(file).layering();
    LogDelta.Predecessor predecessor = null;
    if (earlier != null) {
      RangeSet conflicts = RangeSet.of(earlier.file.size() / BLOCK_BYTES, Long.MAX_VALUE);
      file.syncedBlocks()
          .forEach((at, block) ->
              conflicts.add(at, earlier.file.syncedBlocks().get(at) == block ? at : at + 1));
      LogLayer before = read(earlier.file).layering();
      predecessor =
          new LogDelta.Predecessor(before, earlier.epoch, before.base().floor(), conflicts);
    }
    Absorption absorption =
        new Absorption(
            store,
            new LogDelta(log, predecessor, store.liveBytes()),
            new Absorption.Target() {
              @Override
              public int lane() {
                return lane;
              }

              @Override
              public void share(LogPosition from, LanePosition to, long blocks)
                  throws AshlarException {
                MemoryFamily.this
                    .lane(lane)
                    .share(file, from.offset(), to.offset(), blocks * BLOCK_BYTES);
              }
            });
    while (absorption.step()) {}
    store.commit();
    return new Absorbed(file, absorption.epoch());
  }

  /** Absorbs a volume, and makes it forget all of its map. */
  Epoch absorb(Volume volume, MemoryFile file, Absorbed earlier, int lane) throws AshlarException {
    volume.flush();
    Absorbed absorbed = absorb(file, earlier, lane);
    volume.layering().rebase(new LogBase(ID, absorbed.epoch, absorbed.file.size() / BLOCK_BYTES));
    while (volume.clean(true)) {}
    volume.checkpoint();
    return absorbed.epoch;
  }

  void keepOnly(Set<Epoch> epochs) throws AshlarException {
    Set<Epoch> released = new HashSet<>(store.root().epochs());
    released.removeAll(epochs);
    store.release(released);
    store.commit();
  }

  Optional<Sweep> nextSweep(double freeShare, boolean idle) throws AshlarException {
    var conditions =
        new SweepPolicy.Conditions(freeShare, 1L << 40, config.segmentBlocks(), false, idle);
    return Sweep.next(
        new SweepPolicy(store, conditions, new HashSet<>()), idle || alwaysRecounts, idle);
  }

  /** Sweeps until nothing is due. */
  void settle(double freeShare, boolean idle) throws AshlarException {
    int sweeps = 0;
    for (var sweep = nextSweep(freeShare, idle);
        sweep.isPresent();
        sweep = nextSweep(freeShare, idle)) {
      assertTrue(++sweeps < 50, "the sweeps do not end");
      while (sweep.get().step()) {}
    }
  }

  long laneBlocks() {
    long onlyFrozen =
        frozenLanes.stream()
            .flatMap(frozen -> frozen.syncedBlocks().keySet().stream())
            .filter(block -> !lane(1).syncedBlocks().containsKey(block))
            .distinct()
            .count();
    return onlyFrozen + lanes.values().stream().mapToLong(lane -> lane.syncedBlocks().size()).sum();
  }

  /** An epoch in the last commit. */
  StoreImage image(Epoch epoch) throws AshlarException {
    LogSource committed =
        new LogSource() {
          @Override
          public long size() {
            return index.size();
          }

          @Override
          public void read(long offset, ByteBuffer target) {
            for (long at = offset / BLOCK_BYTES; target.hasRemaining(); at++, index.readBlocks++) {
              target.put(index.syncedBlocks().get(at));
            }
          }
        };
    if (rootEnd != index.size()) {
      root = StoreRoot.read(committed);
      rootEnd = index.size();
    }
    return new StoreImage(committed, root, cache, epoch);
  }

  private final class Image implements BaseImage {
    private final Epoch epoch;

    Image(Epoch epoch) {
      this.epoch = epoch;
    }

    @Override
    public void read(List<Target> targets) throws AshlarException {
      BaseImage.EMPTY.read(targets);
      for (Target target : targets) {
        long end = target.offset() + target.buffer().remaining();
        for (Version version :
            image(epoch).visible(target.offset() / BLOCK_BYTES, Math.ceilDiv(end, BLOCK_BYTES))) {
          long from = Math.max(target.offset(), version.block() * BLOCK_BYTES);
          long to = Math.min(end, version.end() * BLOCK_BYTES);
          lane(version.start().lane())
              .read(
                  version.start().offset() + from - version.block() * BLOCK_BYTES,
                  target.buffer().slice().slice((int) (from - target.offset()), (int) (to - from)));
        }
      }
    }

    @Override
    public Run allocation(long block, long wanted) throws AshlarException {
      return image(epoch).allocation(block, wanted);
    }

    @Override
    public Run difference(BaseImage earlier, long block, long wanted) throws AshlarException {
      return earlier instanceof Image other
          ? image(epoch).difference(image(other.epoch), block, wanted)
          : BaseImage.super.difference(earlier, block, wanted);
    }
  }

  private final class BasedFile implements LogFile, BaseSource {
    private final MemoryFile file;

    BasedFile(MemoryFile file) {
      this.file = file;
    }

    @Override
    public BaseImage open(LogBase base, Resources resources) throws AshlarException {
      var _ = image(base.epoch());
      return new Image(base.epoch());
    }

    @Override
    public long size() {
      return file.size();
    }

    @Override
    public void read(long offset, ByteBuffer target) {
      file.read(offset, target);
    }

    @Override
    public void write(long offset, ByteBuffer source) {
      file.write(offset, source);
    }

    @Override
    public void punch(long offset, long length) {
      file.punch(offset, length);
    }

    @Override
    public void sync() throws AshlarException {
      file.sync();
    }

    @Override
    public void useReserve(boolean allowed) {}
  }

  @Override
  public LogSource index() {
    return index;
  }

  @Override
  public long nextIndexOffset() {
    return index.size();
  }

  @Override
  public void writeIndex(long offset, ByteBuffer bytes) {
    index.write(offset, bytes);
  }

  @Override
  public void punchIndex(long endOffset) {
    index.punch(0, endOffset);
  }

  @Override
  public void syncIndex() throws AshlarException {
    index.sync();
  }

  @Override
  public Set<Integer> lanes() {
    return lanes.keySet();
  }

  /** By volume, what it may read of the segments of foreign lanes. */
  final Map<Long, Map<LanePosition, BitSet>> grants = new HashMap<>();

  @Override
  public void putGrants(long volume, Map<LanePosition, BitSet> segments) {
    segments.forEach((start, blocks) ->
        grants.computeIfAbsent(volume, _ -> new HashMap<>()).put(start, (BitSet) blocks.clone()));
  }

  @Override
  public long laneBytes(int lane) {
    return lane(lane).size();
  }

  @Override
  public MemoryFile lane(int lane) {
    return lanes.computeIfAbsent(lane, _ -> new MemoryFile(this::mayFail));
  }

  @Override
  public void syncLanes() throws AshlarException {
    for (MemoryFile lane : lanes.values()) {
      lane.sync();
    }
  }

  @Override
  public boolean isShared(int lane, long offset, long length) {
    return false;
  }

  @Override
  public long newestFrozenBytes(int lane) {
    return lane == 1 && !frozenLanes.isEmpty() ? frozenLanes.getLast().size() : 0;
  }

  @Override
  public long oldestFrozenBytes(int lane) {
    return lane == 1 && !frozenLanes.isEmpty() ? frozenLanes.getFirst().size() : 0;
  }
}
