package dev.ashlar.master.state.quota;

import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.protocol.message.TreeReply.PendingUsage;
import dev.ashlar.protocol.message.TreeReply.Totals;

/**
 * The usage that counts against the quota of a directory.
 *
 * @param replacingBytes pending bytes that overwrite existing data, and so are not charged
 */
public record QuotaUse(Totals named, PendingUsage pending, long replacingBytes) {
  public static QuotaUse of(Tables t, long directory) {
    Totals named = UsageLedger.of(t, directory).totals();
    t.reads().count(6);
    long uploads = Upload.allTo(t, directory);
    Totals unnamed = UsageLedger.pending(t, directory).totals();
    Totals all = unnamed.plus(UsageLedger.pending(t, uploads).totals());
    return new QuotaUse(
        named,
        new PendingUsage(unnamed.allocatedBytes(), Upload.bytesBelow(t, uploads)),
        all.bytes() - all.allocatedBytes());
  }

  /** The bytes of the old versions in a bucket. */
  public static long oldVersionBytes(Tables t, long bucket) {
    EntryRow archive = t.entry(bucket, ObjectVersion.DIRECTORY);
    return archive == null ? 0 : UsageLedger.of(t, archive.inode()).totals().allocatedBytes();
  }

  public Totals total() {
    return named.plus(QuotaTable.amount(pending.unnamedBytes() + pending.uploadBytes(), 0));
  }
}
