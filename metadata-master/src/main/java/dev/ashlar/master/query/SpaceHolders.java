package dev.ashlar.master.query;

import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.quota.QuotaUse;
import dev.ashlar.master.state.quota.Upload;
import dev.ashlar.master.state.table.BackupPins;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Origin;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.GroupCounts;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.internal.text.ByteSize;
import dev.ashlar.protocol.internal.volume.ReservedNames;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiPredicate;
import java.util.stream.Stream;

/**
 * Divides the cluster's stored bytes, before erasure coding, among the <i>holders</i> that keep
 * them alive, such as files, volumes and snapshots. The figures add up to the size of all chunks.
 *
 * <p>The usage counters count a clone in full. The excess over the stored bytes is therefore taken
 * from the holders in the order in which they tend to share data: volumes, whose snapshots are
 * clones, then directory snapshots, then files.
 *
 * @param files named files and objects
 * @param volumes the live volumes, and the data and indexes of their stores
 * @param volumeSnapshots the snapshots of volumes. Each counts in full although they share data, so
 *     they also take the garbage, up to their summed sizes. Frozen files hold nothing
 * @param unnamed open files without a name
 * @param uploads unfinished S3 uploads
 * @param snapshots directory snapshots without a lock
 * @param pinned deleted data that metadata backups refer to
 * @param garbage overwritten or deleted data that has not been reclaimed yet
 */
public record SpaceHolders(
    long files,
    long volumes,
    long volumeSnapshots,
    long oldVersions,
    long unnamed,
    long uploads,
    long snapshots,
    long lockedSnapshots,
    long pinned,
    long garbage) {
  /** The number of entries of a directory that are searched for S3 uploads and buckets. */
  private static final int EXAMINED_ENTRIES = 256;

  private static final int EXAMINED_BUCKETS = 4_096;
  private static final int EXAMINED_LOCKS = 16_384;
  private static final int EXAMINED_VOLUMES_AND_SNAPSHOTS = 16_384;

  /** Hands out the stored bytes to one holder after the other. */
  private static final class Remainder {
    private long bytes;

    Remainder(long bytes) {
      this.bytes = Math.max(0, bytes);
    }

    long take(long wanted) {
      long taken = Math.clamp(wanted, 0, bytes);
      bytes -= taken;
      return taken;
    }
  }

  public static SpaceHolders of(Tables t, Topology topology) {
    Remainder stored =
        new Remainder(topology.counts().values().stream().mapToLong(GroupCounts::bytes).sum());
    long pinned = stored.take(BackupPins.all(t).stream().mapToLong(BackupPins.Pin::bytes).sum());
    long named = allocated(t, Attr.ROOT);
    List<EntryRow> top = entries(t, Attr.ROOT);
    long inUploads =
        Stream.concat(Stream.of(Attr.ROOT), top.stream().map(EntryRow::inode))
            .mapToLong(root -> allocated(t, Upload.area(t, root)))
            .sum();
    long inVersions =
        Stream.concat(top.stream(), top.stream().flatMap(root -> entries(t, root.inode()).stream()))
            .limit(EXAMINED_BUCKETS)
            .mapToLong(bucket -> QuotaUse.oldVersionBytes(t, bucket.inode()))
            .sum();
    EntryRow volumes = t.entry(Attr.ROOT, VolumeFiles.DIRECTORY.substring(1));
    long inVolumes = volumes == null ? 0 : allocated(t, volumes.inode());
    long inLocked = lockedBytes(t);

    long uploads = stored.take(inUploads);
    long unnamed = stored.take(t.cluster().dataBytes() - named);
    long versions = stored.take(inVersions);
    long files = stored.take(named - inUploads - inVersions - inVolumes);
    long locked = stored.take(inLocked);
    long snapshots = stored.take(SnapshotRow.head(t).heldBytes() - inLocked);
    byte[] all = Table.ENTRIES.key(volumes == null ? 0 : volumes.inode());
    List<Found<EntryRow>> entries =
        t.page(EntryRow.class, all, all, EXAMINED_VOLUMES_AND_SNAPSHOTS);
    long inLiveVolumes =
        bytes(
            t,
            entries,
            (name, inode) ->
                (VolumeFiles.isLive(name) && !Origin.isFrozen(t, inode))
                    || ReservedNames.isStoreContent(name));
    long inFrozen = bytes(t, entries, (_, inode) -> Origin.isFrozen(t, inode));
    long live = stored.take(inLiveVolumes);
    long volumeSnapshots = stored.take(inVolumes - inLiveVolumes - inFrozen);
    return new SpaceHolders(
        files,
        live,
        volumeSnapshots,
        versions,
        unnamed,
        uploads,
        snapshots,
        locked,
        pinned,
        stored.bytes);
  }

  /** A sentence to append to an error. */
  public static String describe(Tables t) {
    Topology topology = Topology.load(t);
    boolean usesSsds =
        topology.ofClass(true).counts().values().stream().anyMatch(c -> c.chunks() > 0);
    return of(t, topology).sentence()
        + (usesSsds ? ". That covers hard disks and SSDs together" : "");
  }

  private String sentence() {
    List<String> all = new ArrayList<>();
    add(all, files, "files (delete some)");
    add(all, volumes, "volumes (remove some or their snapshots, or run 'fstrim' in their guests)");
    add(all, volumeSnapshots, "snapshots of volumes or overwritten data (remove some snapshots)");
    add(all, oldVersions, "old S3 versions (delete some by their ids, or with a lifecycle rule)");
    add(
        all,
        unnamed,
        "open files without a name (unfinished uploads, or deleted files that programs still have open)");
    add(all, uploads, "unfinished S3 uploads (abort them)");
    add(all, snapshots, "snapshots (see 'ashlar snapshot list', and remove some)");
    add(all, lockedSnapshots, "locked snapshots (wait until their locks end)");
    add(all, pinned, "deleted data that metadata backups pin (a full cluster frees it by itself)");
    add(
        all,
        garbage,
        "overwritten or deleted data (compaction frees it once half a chunk is dead)");
    return all.isEmpty()
        ? ". Writes in progress hold the space, until they end"
        : ". Besides writes in progress, and before encoding, " + String.join("; ", all);
  }

  private static List<EntryRow> entries(Tables t, long directory) {
    byte[] all = Table.ENTRIES.key(directory);
    return t.rows(EntryRow.class, all, all, EXAMINED_ENTRIES);
  }

  /** The bytes of some files in the directory of the volumes. Hard links count once. */
  private static long bytes(
      Tables t, List<Found<EntryRow>> entries, BiPredicate<String, Long> test) {
    return entries.stream()
        .filter(entry -> test.test(Keys.name(entry.key(), 1), entry.row().inode()))
        .map(entry -> entry.row().inode())
        .distinct()
        .map(t::fileMap)
        .mapToLong(map -> map == null ? 0 : map.totals().bytes())
        .sum();
  }

  private static long lockedBytes(Tables t) {
    byte[] all = Table.SNAPSHOT_PROTECTIONS.key();
    return t.page(ProtectionRow.class, all, all, EXAMINED_LOCKS).stream()
        .filter(found -> found.row().lock() != null)
        .map(found -> ProtectionRow.Target.of(found.key()))
        .map(target -> SnapshotRow.byName(t, target.directory(), target.name()))
        .mapToLong(snapshot -> snapshot == null ? 0 : snapshot.heldBytes())
        .sum();
  }

  private static long allocated(Tables t, long directory) {
    return UsageLedger.of(t, directory).totals().allocatedBytes();
  }

  private static void add(List<String> holders, long bytes, String holder) {
    if (bytes >= 1 << 20) {
      holders.add(ByteSize.of(bytes) + " are in " + holder);
    }
  }
}
