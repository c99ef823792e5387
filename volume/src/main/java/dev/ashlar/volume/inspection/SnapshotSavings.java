package dev.ashlar.volume.inspection;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.files.LogExtents;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.files.PinnedLog;
import dev.ashlar.volume.files.PinnedStore;
import dev.ashlar.volume.files.StateFigures;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.Footer;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.store.StoreImage;
import dev.ashlar.volume.store.StoreRoot;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells what removing each snapshot of a volume would free, in bytes before encoding. The sweeps of
 * the store count that. Until one has counted a snapshot and the state that follows it, the figure
 * is an estimate: a snapshot has no more to itself than either neighbor lacks of it. That takes at
 * most one footer for each snapshot, whatever the size of the volume.
 */
final class SnapshotSavings {
  private static final Logger LOG = LoggerFactory.getLogger(SnapshotSavings.class);
  private static final Comparator<VolumeReply.Snapshot> ABSORBED_FIRST =
      Comparator.comparing(snapshot -> !LogHead.isStub(snapshot.file().size()));

  record Savings(long bytes, boolean estimated) {}

  private final Catalog catalog;
  private final VolumeRef name;
  private final Map<Long, StoreRoot> roots = new HashMap<>();

  /** The bases of the absorbed snapshots and of the clones. */
  private final List<LogBase> allBases = new ArrayList<>();

  /** The readable snapshots by inode, which is their order in time, and then the volume. */
  private final NavigableMap<Long, StateFigures> states = new TreeMap<>();

  private final Set<Epoch> epochs = new HashSet<>();
  private boolean hasClones;

  /**
   * @param last the footer of the volume's log
   * @param root that of the volume's base
   */
  SnapshotSavings(
      Catalog catalog,
      VolumeRef name,
      Footer last,
      LogBase own,
      StoreRoot root,
      VolumeSizes.Usage usage,
      List<VolumeReply.Snapshot> snapshots)
      throws AshlarException {
    this.catalog = catalog;
    this.name = name;
    if (snapshots.isEmpty()) {
      return;
    }
    if (own.hasData()) {
      roots.put(own.store(), root);
    }
    if (own.hasStore()) {
      addClones(own.store());
    }
    // The absorbed ones come first, because a log without a base does not name its store.
    for (VolumeReply.Snapshot snapshot : snapshots.stream().sorted(ABSORBED_FIRST).toList()) {
      try {
        states.put(snapshot.file().inode(), read(snapshot));
      } catch (AshlarException e) {
        LOG.debug("Cannot read the figures of {}: {}", snapshot.row().name(), e.getMessage());
      }
    }
    states.put(
        Long.MAX_VALUE,
        StateFigures.ofLog(
            own,
            last.position() + 1,
            own.hasData() ? root : anyRoot(),
            usage.exact() ? OptionalLong.of(usage.usedBlocks()) : OptionalLong.empty(),
            usage.changedBlocks()));
    states.values().forEach(state -> epochs.add(state.epoch()));
  }

  /** The base of a clone that has not been written is that of its snapshot. */
  private void addClones(long store) throws AshlarException {
    for (VolumeReply.Volume volume : catalog.rows().volumes()) {
      LogState.Base base = volume.row().content().newest();
      if (base.store() == store && !VolumeRef.of(volume.row()).equals(name)) {
        hasClones = true;
        allBases.add(LogBase.of(base));
      }
    }
  }

  private StateFigures read(VolumeReply.Snapshot snapshot) throws AshlarException {
    long inode = snapshot.file().inode();
    if (snapshot.file().size() == 0) {
      return absorbed(LogBase.of(snapshot.row().content().newest()), inode);
    }
    try (PinnedLog log = catalog.pin(name, inode)) {
      LogBase base = LogHead.read(log).base();
      if (LogHead.isStub(log.size())) {
        return absorbed(base, inode);
      }
      OptionalLong used =
          base.hasData()
              ? OptionalLong.empty()
              : OptionalLong.of(Footer.readLast(log).mappedBlocks());
      return StateFigures.ofLog(
          base, log.size() / BLOCK_BYTES, rootOf(base, inode), used, OptionalLong.empty());
    }
  }

  private StateFigures absorbed(LogBase base, long snapshot) throws AshlarException {
    allBases.add(base);
    return StateFigures.ofEpoch(base, rootOf(base, snapshot));
  }

  /** A root that has the epoch of a base. The job may have added that since the last reading. */
  private StoreRoot rootOf(LogBase base, long snapshot) throws AshlarException {
    if (!base.hasData()) {
      return anyRoot();
    }
    StoreRoot root = roots.get(base.store());
    if (root == null || !root.keeps(base.epoch())) {
      root = PinnedStore.readRoot(catalog.access(name, snapshot), base);
      roots.put(base.store(), root);
    }
    if (!root.keeps(base.epoch())) {
      throw StoreImage.released();
    }
    return root;
  }

  private StoreRoot anyRoot() {
    return roots.values().stream().findFirst().orElseGet(StoreRoot::new);
  }

  Savings of(VolumeReply.Snapshot snapshot) throws AshlarException {
    long inode = snapshot.file().inode();
    StateFigures state = states.get(inode);
    if (state == null) {
      return new Savings(unsharedBytes(snapshot.file()), true);
    }
    StateFigures next = Objects.requireNonNull(states.higherEntry(inode)).getValue();
    boolean absorbed = state.logBlocks() == 0;
    boolean sameEpoch = next.epoch().equals(state.epoch());
    // A snapshot frees nothing while another, the volume or a clone is the same state.
    if (absorbed
        && (state.usedBlocks() == 0
            || allBases.stream().filter(state.base()::hasSameContent).count() > 1
            || (sameEpoch && next.pendingBlocks() == 0))) {
      return new Savings(0, false);
    }
    Map.Entry<Long, StateFigures> previous = states.lowerEntry(inode);
    long blocks =
        Math.min(
            state.blocksMissingFrom(next),
            previous == null ? Long.MAX_VALUE : state.blocksMissingFrom(previous.getValue()));
    if (absorbed && !sameEpoch && isCounted(state, next)) {
      long counted = state.absorbed().exclusiveBlocks();
      blocks = Math.max(counted, Math.min(blocks, counted + next.pendingBlocks()));
      return new Savings(blocks * BLOCK_BYTES, next.pendingBlocks() > 0);
    }
    return new Savings(blocks * BLOCK_BYTES, true);
  }

  /**
   * Whether a sweep has compared a snapshot with the next state. Its count is too low while an
   * earlier base of the volume lies between them. With clones, such an epoch may be one of theirs.
   */
  private boolean isCounted(StateFigures state, StateFigures next) {
    StoreRoot root = roots.getOrDefault(state.base().store(), anyRoot());
    return state.isCounted()
        && next.isCounted()
        && (hasClones
            || root.epochs().stream()
                .filter(epoch -> !epochs.contains(epoch))
                .map(epoch -> root.state(epoch).writtenBlocks())
                .noneMatch(written ->
                    written > state.absorbed().writtenBlocks()
                        && written < next.absorbed().writtenBlocks()));
  }

  /** The data that no other log refers to. */
  private long unsharedBytes(Attr snapshot) throws AshlarException {
    AtomicLong bytes = new AtomicLong();
    LogExtents.forEach(
        catalog.fs,
        snapshot,
        0,
        snapshot.size(),
        (extent, chunk) -> bytes.addAndGet(chunk.shared() ? 0 : extent.length()));
    return bytes.get();
  }
}
