package dev.ashlar.volume;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.volume.internal.base.LogBase;
import dev.ashlar.volume.internal.files.BaseNotice;
import dev.ashlar.volume.internal.files.LogExtents;
import dev.ashlar.volume.internal.files.LogHead;
import dev.ashlar.volume.internal.files.StoreName;
import dev.ashlar.volume.internal.store.StoreRoot;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Tells what removing each snapshot of a volume would free, in bytes before encoding. */
final class SnapshotSavings {
  private final Catalog catalog;
  private final VolumeSizes sizes;
  private final Map<Long, LogBase> bases = new HashMap<>();
  private final List<LogBase> allBases = new ArrayList<>();
  private final Map<Long, StoreRoot> roots = new HashMap<>();

  /** A snapshot frees nothing while another, the volume or a clone is the same state. */
  SnapshotSavings(Catalog catalog, VolumeName name, LogBase own, List<MasterReply.Entry> snapshots)
      throws AshlarException {
    this.catalog = catalog;
    sizes = new VolumeSizes(catalog, name);
    allBases.add(own);
    if (own.hasStore()) {
      addClones(name, own.store());
    }
    for (MasterReply.Entry snapshot : snapshots) {
      long inode = snapshot.attr().inode();
      if (LogHead.isStub(snapshot.attr().size())) {
        Calls.unlessMissing(inode, () -> noteBase(inode));
      }
    }
  }

  /** The base of a clone that has not been written is that of its snapshot. */
  private void addClones(VolumeName name, long store) throws AshlarException {
    List<MasterReply.Entry> entries = catalog.entries("");
    Set<String> family =
        entries.stream()
            .flatMap(entry -> StoreName.parse(entry.name()).stream())
            .filter(file -> file.store() == store && !file.volume().equals(name.volume()))
            .map(StoreName::volume)
            .collect(Collectors.toSet());
    for (MasterReply.Entry entry : entries) {
      long inode = entry.attr().inode();
      if (family.contains(entry.name())) {
        Calls.unlessMissing(
            inode,
            () ->
                BaseNotice.read(catalog.fs, inode)
                    .ifPresent(notice -> allBases.add(notice.base())));
      }
    }
  }

  private void noteBase(long inode) throws AshlarException {
    Optional<BaseNotice> notice = BaseNotice.read(catalog.fs, inode);
    if (notice.isPresent()) {
      bases.put(inode, notice.get().base());
      allBases.add(notice.get().base());
    }
  }

  /** Returns null if the store has not counted the snapshot yet. */
  @Nullable Long of(MasterReply.Entry snapshot) throws AshlarException {
    LogBase base = bases.get(snapshot.attr().inode());
    if (base == null) {
      return catalog.hasStores() ? null : Long.valueOf(unsharedBytes(snapshot.attr()));
    }
    if (allBases.stream().filter(base::hasSameContent).count() > 1) {
      return 0L;
    }
    StoreRoot root = roots.get(base.store());
    if (root == null) {
      root = sizes.root(base);
      roots.put(base.store(), root);
    }
    long blocks = root.state(base.epoch()).exclusiveBlocks();
    return blocks < 0 ? null : blocks * BLOCK_BYTES;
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
