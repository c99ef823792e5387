package dev.ashlar.volume.inspection;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.client.diff.ChangedRanges;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.volume.catalog.AbsorptionWait;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.MapComparison;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.engine.VolumeMemory;
import dev.ashlar.volume.files.Bases;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.files.PinnedLog;
import dev.ashlar.volume.files.PinnedStore;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.store.StoreRoot;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * The ranges in which two states of a volume may differ, found without reading data. Thread-safe.
 */
public final class VolumeDiff implements AutoCloseable {
  /** For both states, outside a gateway. */
  private static final long MEMORY_BYTES = 64L << 20;

  private final Catalog catalog;
  private final Duration ioTimeout;
  private final List<PinnedLog> logs = new ArrayList<>();
  private final VolumeMemory.Share memory;
  private final MapComparison maps;

  public VolumeDiff(
      Catalog catalog, Duration ioTimeout, @Nullable VolumeRef before, VolumeRef after)
      throws AshlarException {
    this(catalog, ioTimeout, before, after, new VolumeMemory(() -> MEMORY_BYTES).open());
  }

  /** Takes over the share of memory, also if it fails. */
  public VolumeDiff(
      Catalog catalog,
      Duration ioTimeout,
      @Nullable VolumeRef before,
      VolumeRef after,
      VolumeMemory.Share memory)
      throws AshlarException {
    this.memory = memory;
    this.catalog = catalog;
    this.ioTimeout = ioTimeout;
    try {
      maps =
          before == null ? new MapComparison(null, open(after).volume, 0) : compare(before, after);
      Volume earlier = maps.before();
      memory.setFixedBytes(
          maps.after().fixedMemoryBytes() + (earlier == null ? 0 : earlier.fixedMemoryBytes()));
    } catch (AshlarException | RuntimeException e) {
      logs.forEach(PinnedLog::close);
      memory.close();
      throw e;
    }
  }

  private record State(VolumeRef name, Attr file, Volume volume) {
    LogBase base() {
      return volume.layering().base();
    }

    boolean isStub() {
      return LogHead.isStub(file.size());
    }
  }

  private State open(VolumeRef name) throws AshlarException {
    return retry(() -> catalog.open(name, log -> open(name, log)));
  }

  private State open(VolumeRef name, PinnedLog log) throws AshlarException {
    VolumeConfig config =
        VolumeConfig.standard(catalog.world, 0, () -> memory.getAsLong() / 2, () -> {});
    State state = new State(name, log.reader().attr(), Volume.openReadOnly(log, config));
    logs.add(log);
    return state;
  }

  /**
   * Blocks that one state has in the store, and the other still in its log, would count as changed.
   * That lasts only until the job has absorbed both.
   */
  private MapComparison compare(VolumeRef before, VolumeRef after) throws AshlarException {
    Optional<MapComparison> exact = tryCompare(before, after);
    if (exact.isEmpty()) {
      AtomicReference<Optional<MapComparison>> later = new AtomicReference<>(exact);
      var _ =
          new AbsorptionWait(catalog, catalog.get(after).inode())
              .briefly(() -> {
                later.set(tryCompare(before, after));
                return later.get().isPresent();
              });
      exact = later.get();
    }
    return exact.isPresent() ? exact.get() : comparison(open(before), open(after));
  }

  private Optional<MapComparison> tryCompare(VolumeRef before, VolumeRef after)
      throws AshlarException {
    State earlier = open(before);
    State later = open(after);
    Optional<State> comparable = comparable(earlier, later);
    if (comparable.isPresent()) {
      return Optional.of(comparison(comparable.get(), later));
    }
    logs.forEach(PinnedLog::close);
    logs.clear();
    return Optional.empty();
  }

  /** The earlier state, or the log that it was absorbed from; empty if neither is of use yet. */
  private Optional<State> comparable(State earlier, State later) throws AshlarException {
    if (earlier.base().hasSameContent(later.base())
        || !earlier.name.isSnapshot()
        || SnapshotIds.isFrozen(earlier.file.inode())) {
      return Optional.of(earlier);
    }
    if (!earlier.isStub()) {
      return Optional.empty();
    }
    StoreRoot root =
        PinnedStore.readRoot(catalog.access(earlier.name, earlier.file.inode()), earlier.base());
    for (StoreRoot.AbsorbedLog log :
        later.isStub() ? List.<StoreRoot.AbsorbedLog>of() : root.logs()) {
      if (log.epoch().equals(earlier.base().epoch())
          && log.blocks() <= later.file.size() / BLOCK_BYTES
          && log.baseLike(later.base()).isPresent()) {
        return log.bases().getFirst().epoch().equals(later.base().epoch())
            ? absorbedFrom(earlier, log, later)
            : Optional.empty();
      }
    }
    // The job drops the log that is needed here as soon as the later one has a new base.
    boolean overtaken =
        !later.isStub()
            && !LogHead.read(catalog.access(later.name, later.file.inode()))
                .base()
                .equals(later.base());
    return overtaken ? Optional.empty() : Optional.of(earlier);
  }

  /** That log has the base of the later state, and so reaches the store in the same way. */
  private Optional<State> absorbedFrom(State stub, StoreRoot.AbsorbedLog absorbed, State later)
      throws AshlarException {
    Attr file =
        catalog
            .access(stub.name, stub.file.inode())
            .frozenLog(stub.base().store(), absorbed.token())
            .orElse(null);
    PinnedLog log =
        file == null
            ? null
            : Calls.orNull(
                () ->
                    new PinnedLog(
                        catalog.fs,
                        catalog.world,
                        file.inode(),
                        new Bases(catalog.access(later.name, later.file.inode()), false)),
                ErrorCode.NOT_FOUND,
                ErrorCode.PERMISSION);
    if (log == null) {
      return Optional.empty();
    }
    try {
      State state = open(stub.name, log);
      return Optional.of(state.volume.size() == stub.volume.size() ? state : stub);
    } catch (AshlarException | RuntimeException e) {
      log.close();
      if (e instanceof AshlarException known && known.code() == ErrorCode.VERSION_GONE) {
        return Optional.empty();
      }
      throw e;
    }
  }

  private MapComparison comparison(State before, State after) throws AshlarException {
    return new MapComparison(before.volume, after.volume, commonBytes(before.file, after.file));
  }

  /** The length of the common log prefix. After it, clones reuse positions for other data. */
  private long commonBytes(Attr before, Attr after) throws AshlarException {
    ChangedRanges ranges = new ChangedRanges(catalog.fs, before, after);
    long limit = Math.min(before.size(), after.size());
    for (ChangedRanges.Range range = ranges.next();
        range != null && range.offset() < limit;
        range = ranges.next()) {
      if (range.hadData() && range.hasData()) {
        return range.offset();
      }
    }
    return limit;
  }

  private <T> T retry(Calls.Call<T, AshlarException> attempt) throws AshlarException {
    return new Retry(catalog.world, ioTimeout).call(attempt);
  }

  /** The size of the later state. */
  public long size() {
    return maps.after().size();
  }

  /** The run that starts at an offset, cut to a positive length within the {@link #size}. */
  public MapComparison.Run run(long offset, long length) throws AshlarException {
    return retry(() -> maps.run(offset, length));
  }

  /** Reads from the later state. */
  public byte[] read(long offset, int length) throws AshlarException {
    return read(maps.after(), offset, length);
  }

  private byte[] read(Volume volume, long offset, int length) throws AshlarException {
    ByteBuffer data = ByteBuffer.allocate(length);
    return retry(() -> {
      volume.read(offset, data);
      return data.array();
    });
  }

  /** Whether both states have the same content. Reads the ranges that may differ. */
  public boolean isEmpty() throws AshlarException {
    Volume before = maps.before();
    if (before == null || before.size() != size()) {
      return false;
    }
    for (long at = 0; at < size(); ) {
      MapComparison.Run run = run(at, size() - at);
      for (long done = 0; run.changed() && done < run.length(); done += Change.MAX_DATA_BYTES) {
        int length = (int) Math.min(Change.MAX_DATA_BYTES, run.length() - done);
        if (!Arrays.equals(read(before, at + done, length), read(at + done, length))) {
          return false;
        }
      }
      at += run.length();
    }
    return true;
  }

  @Override
  public void close() {
    memory.close();
    logs.forEach(PinnedLog::close);
  }
}
