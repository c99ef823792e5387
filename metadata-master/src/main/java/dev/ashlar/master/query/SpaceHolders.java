package dev.ashlar.master.query;

import dev.ashlar.master.state.table.BackupPins;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.master.state.tree.QuotaUse;
import dev.ashlar.master.state.tree.Upload;
import dev.ashlar.protocol.message.Attr;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/** Explains, for the error of a full cluster, what uses the space and how to free it. */
public final class SpaceHolders {
  /** The number of entries of a directory that are searched for S3 uploads and buckets. */
  private static final int EXAMINED_ENTRIES = 256;

  private static final int EXAMINED_BUCKETS = 4_096;
  private static final int EXAMINED_LOCKS = 16_384;

  private final List<String> holders = new ArrayList<>();

  private SpaceHolders() {}

  /** A sentence to append to an error; empty until the masters have counted the files. */
  public static String describe(Tables t) {
    if (UsageLedger.cursor(t) != UsageLedger.COUNTED) {
      return "";
    }
    long named = allocated(t, Attr.ROOT);
    List<EntryRow> top = entries(t, Attr.ROOT);
    long uploads =
        Stream.concat(Stream.of(Attr.ROOT), top.stream().map(EntryRow::inode))
            .mapToLong(root -> allocated(t, Upload.area(t, root)))
            .sum();

    long versions =
        Stream.concat(top.stream(), top.stream().flatMap(root -> entries(t, root.inode()).stream()))
            .limit(EXAMINED_BUCKETS)
            .mapToLong(bucket -> QuotaUse.oldVersionBytes(t, bucket.inode()))
            .sum();
    SpaceHolders all = new SpaceHolders();
    all.add(named - uploads - versions, "files, volumes and volume snapshots (delete some)");
    all.add(versions, "old S3 versions (delete some by their ids, or with a lifecycle rule)");
    all.add(
        t.cluster().dataBytes() - named,
        "open files without a name (unfinished uploads, or deleted files that programs still have open)");
    all.add(uploads, "unfinished S3 uploads (abort them)");
    long locked = lockedBytes(t);
    all.add(
        SnapshotRow.head(t).heldBytes() - locked,
        "snapshots (see 'ashlar snapshot list', and remove some)");
    all.add(locked, "locked snapshots (wait until their locks end)");
    all.add(
        BackupPins.all(t).stream().mapToLong(BackupPins.Pin::bytes).sum(),
        "deleted data that metadata backups pin (a full cluster frees it by itself)");
    return all.holders.isEmpty()
        ? ". Writes in progress hold the space, until they end"
        : ". Besides writes in progress, and before encoding, " + String.join("; ", all.holders);
  }

  private static List<EntryRow> entries(Tables t, long directory) {
    byte[] all = Table.ENTRIES.key(directory);
    return t.rows(EntryRow.class, all, all, EXAMINED_ENTRIES);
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

  private void add(long bytes, String holder) {
    if (bytes >= 1 << 20) {
      boolean large = bytes >= 1 << 30;
      holders.add(
          String.format(
              Locale.ROOT,
              "%.1f %s are in %s",
              bytes / (double) (1 << (large ? 30 : 20)),
              large ? "GiB" : "MiB",
              holder));
    }
  }
}
