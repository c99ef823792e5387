package dev.ashlar.master.state.snapshot;

import dev.ashlar.master.state.catalog.StoreTable;
import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.protection.StoreNames;
import dev.ashlar.master.state.quota.QuotaTable;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.ProtectionRow.Target;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.volume.ReservedNames;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeRow;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Keeps limited credentials from filling the cluster with locked snapshots. It refuses a lock if
 * the data that only snapshots keep in the tree of a quota would exceed that quota. Valid for one
 * transaction of the leader.
 */
public final class SnapshotSpace {
  /** The most files that are examined in each queue of reclamation, and extents in each file. */
  private static final int EXAMINED = 4_096;

  private static final int MAX_READS = 500_000;

  private final Tables t;
  private final Map<Long, Set<Long>> quotasByDirectory = new HashMap<>();

  public SnapshotSpace(Tables t) {
    this.t = t;
  }

  /** Refuses a lock on a snapshot of this directory. */
  public void requireWithinQuotas(long directory) {
    QuotaTable.above(t, directory)
        .forEach((top, quota) -> {
          long bytes = quota.maxBytes() == 0 ? 0 : bytesBelow(top);
          if (bytes > quota.maxBytes()) {
            throw new Refusal(
                ErrorCode.TOO_LARGE,
                "Snapshots keep more deleted data than the quota allows, so limited credentials cannot lock any: "
                    + "remove snapshots, wait for their locks to end, or ask for a larger quota");
          }
        });
  }

  /**
   * Refuses a lock on a volume's snapshot, if its locked snapshots would then have more data than a
   * limit. The files of its store count too. An extent that they share counts once, as far as the
   * reads allow.
   */
  public void requireVolumeWithin(long directory, String name, long maxBytes) {
    Target target = new Target(directory, name);
    if (maxBytes == 0 || !target.isOfVolume()) {
      return;
    }
    Set<String> locked = new TreeSet<>(Set.of(name));
    t.all(ProtectionRow.class, ProtectionRow.siblings(target)).stream()
        .filter(found -> found.row().lock() != null)
        .forEach(found -> locked.add(Target.of(found.key()).name()));
    Set<Long> files = new LinkedHashSet<>();
    locked.stream()
        .flatMap(snapshot -> Stream.ofNullable(Inodes.entryIfValid(t, directory, snapshot)))
        .forEach(entry -> files.add(entry.inode()));
    String store = ReservedNames.of(name.substring(0, name.indexOf('@')), "");
    if (!files.isEmpty() && new StoreNames(t).isReserved(directory, store)) {
      byte[] entries = Table.ENTRIES.key(directory, store);
      t.rows(EntryRow.class, entries, entries, MAX_READS).forEach(e -> files.add(e.inode()));
    }
    VolumeRow volume = new VolumeTable(t).ofEntry(name.substring(0, name.indexOf('@')));
    if (!files.isEmpty() && volume != null) {
      StoreTable stores = new StoreTable(t);
      stores.filesOf(volume.id()).forEach(file -> files.add(file.inode()));
      IntStream.of(volume.content().lanes())
          .mapToObj(
              lane -> stores.file(volume.content().newest().store(), StoreFileRow.Kind.LANE, lane))
          .filter(Objects::nonNull)
          .forEach(file -> files.add(file.inode()));
    }
    Set<List<Long>> seen = new HashSet<>();
    long bytes = 0;
    int reads = MAX_READS;
    for (long file : files) {
      FileMap map = t.fileMap(file);
      if (map != null) {
        bytes += map.totals().bytes();
        for (ExtentRow e :
            new ExtentView(t).page(file, map.version(), 0, Long.MAX_VALUE, reads).extents()) {
          bytes -= seen.add(List.of(e.chunk(), e.chunkOffset(), e.length())) ? 0 : e.length();
          reads--;
        }
      }
    }
    if (bytes > maxBytes) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "The locked snapshots of this volume would keep %d bytes, but limited credentials can lock %d: wait for a lock to end, or ask to raise the masters' --max-locked-volume"
              .formatted(bytes, maxBytes));
    }
  }

  private long bytesBelow(long top) {
    long bytes =
        SnapshotRow.before(t, Long.MAX_VALUE, Integer.MAX_VALUE).stream()
            .filter(snapshot -> snapshot.heldBytes() > 0 && isBelow(snapshot, top))
            .mapToLong(SnapshotRow::heldBytes)
            .sum();
    // Reclamation counts a file only some time after its change, and a fast writer can outrun it.
    Retention retention = new Retention(t);
    for (Table queue : List.of(Table.DELETED_FILES, Table.REWRITTEN_FILES)) {
      long maxReads = t.reads().rows() + MAX_READS;
      for (byte[] key : t.keys(queue.key(), EXAMINED)) {
        if (t.reads().rows() < maxReads) {
          long inode = Keys.number(key, 0);
          List<Retention.Holder> holders =
              retention.holders(inode).stream()
                  .filter(holder -> isBelow(holder.snapshot(), top))
                  .toList();
          bytes += holders.isEmpty() ? 0 : uncounted(inode, holders, queue == Table.DELETED_FILES);
        }
      }
    }
    return bytes;
  }

  private boolean isBelow(SnapshotRow snapshot, long top) {
    return quotasByDirectory
        .computeIfAbsent(snapshot.directory(), at -> QuotaTable.above(t, at).keySet())
        .contains(top);
  }

  /** What snapshots keep of a queued file beyond their present counts. */
  private long uncounted(long inode, List<Retention.Holder> holders, boolean deleted) {
    long kept;
    if (deleted) {
      FileMap map = t.fileMap(inode);
      kept = map == null ? 0 : map.totals().bytes();
    } else {
      byte[] retired = Table.RETIRED_EXTENTS.key(inode);
      List<ExtentRow> extents = t.rows(ExtentRow.class, retired, retired, EXAMINED);
      t.reads().count(extents.size());
      kept =
          extents.stream()
              .filter(extent -> Retention.newestWith(holders, extent).isPresent())
              .mapToLong(ExtentRow::length)
              .sum();
    }
    long counted =
        holders.stream()
            .mapToLong(
                holder -> SnapshotCommands.retainedBytes(t, holder.snapshot().id(), inode, deleted))
            .sum();
    return Math.max(0, kept - counted);
  }
}
