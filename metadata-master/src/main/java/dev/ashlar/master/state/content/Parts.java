package dev.ashlar.master.state.content;

import dev.ashlar.master.state.file.FileContents;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.quota.QuotaTable;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * The staged files that outlive their leases, so that their uploads can be resumed. A part has no
 * name, so no reader and no snapshot sees it. It counts against the quotas of its directory.
 */
public record Parts(Changes c) {
  /** Further uploads cannot be resumed. */
  private static final int MAX_PARTS = 1_000;

  private static final int MAX_SOURCE_LENGTH = 64;
  private static final int MAX_DROPPED = 16;
  private static final Duration LIFETIME = Duration.ofDays(2);

  /** Shorter, because the part may keep others from writing. */
  private static final Duration LIFETIME_UNDER_QUOTA = Duration.ofHours(1);

  record Row(
      long inode, long directory, String name, String source, int uid, long bytes, long keptMs) {}

  private static List<Row> all(Tables t) {
    return t.rows(Row.class, Table.PARTS.key());
  }

  MasterReply keep(long client, ExtentCommand.KeepPart m) {
    new LeaseTable(c).require(m.inode(), m.epoch(), client);
    Inodes.directory(c, m.directory());
    Inodes.validName(c, m.name());
    Attr file = Inodes.file(c, m.inode()).attr();
    if (file.links() > 0
        || Holds.isHeld(c, m.inode())
        || m.source().length() > MAX_SOURCE_LENGTH
        || m.bytes() < 0
        || m.bytes() > file.size()) {
      throw new Refusal(ErrorCode.INVALID, "A part must be a prefix of a staged file");
    }
    if (new FileContents(c).isPart(m.inode())
        || c.keys(Table.PARTS.key(), MAX_PARTS).size() < MAX_PARTS) {
      c.put(
          Table.PARTS.key(m.inode()),
          new Row(
              m.inode(),
              m.directory(),
              m.name(),
              m.source(),
              file.uid(),
              m.bytes(),
              c.nowNs() / 1_000_000));
    }
    return new MasterReply.Done();
  }

  MasterReply resume(long client, ExtentCommand.ResumePart m) {
    MasterReply reply = new MasterReply.Done();
    LeaseTable leases = new LeaseTable(c);
    for (Row part :
        all(c).stream()
            .filter(row ->
                row.directory == m.directory() && row.name.equals(m.name()) && row.uid == m.uid())
            .limit(MAX_DROPPED)
            .toList()) {
      if (!part.source.equals(m.source()) || !(reply instanceof MasterReply.Done)) {
        drop(part.inode);
      } else if (!c.isBeingEdited(part.inode) && (m.fences() || c.lease(part.inode) == null)) {
        leases.end(part.inode);
        long epoch = leases.open(part.inode, client);
        reply =
            new ExtentReply.Resumed(
                new MasterReply.Opened(Inodes.existing(c, part.inode).attr(), epoch, List.of()),
                part.bytes);
      }
    }
    return reply;
  }

  /** Deletes a part. One that is being written lasts as long as its lease. */
  public void drop(long inode) {
    if (new FileContents(c).forgetPart(inode) && c.lease(inode) == null) {
      new FileContents(c).deleteIfUnused(inode);
    }
  }

  /** Some of the parts without a writer that have waited too long, or whose space is needed. */
  public static long[] abandoned(Tables t, long trustedMs, BooleanSupplier spaceIsShort) {
    return all(t).stream()
        .filter(part -> t.lease(part.inode) == null)
        .filter(part ->
            t.inode(part.directory) == null
                || trustedMs - part.keptMs
                    > (QuotaTable.above(t, part.directory).isEmpty()
                            ? LIFETIME
                            : LIFETIME_UNDER_QUOTA)
                        .toMillis()
                || spaceIsShort.getAsBoolean())
        .limit(MAX_DROPPED)
        .mapToLong(Row::inode)
        .toArray();
  }
}
