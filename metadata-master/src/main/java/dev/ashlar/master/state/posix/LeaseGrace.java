package dev.ashlar.master.state.posix;

import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.lease.GraceTable;
import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.lease.LockTable;
import dev.ashlar.master.state.log.PosixLogCommand;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * Client leases with a grace period, like those of a courteous NFS server.
 *
 * <pre>
 * renewed --not renewed for a term--> lapsed --grace period ends--> closed
 * lapsed --the client resumes it--> renewed
 * </pre>
 *
 * <p>A lapsed lease blocks nobody: a command that needs its write lease or its lock on a file
 * revokes those, and leaves its other files alone. The client learns of revoked locks when it
 * resumes, and can take no lease or lock before that.
 */
public record LeaseGrace(Changes c) {

  /** Returned rather than thrown, because a refusal would roll back the revocation. */
  private static final ErrorReply REVOKED =
      new ErrorReply(ErrorCode.RETRY, "The file was taken from a client that does not answer");

  long open(long client, int graceSeconds) {
    if (graceSeconds < 1 || graceSeconds > PosixCommand.OpenClientLeaseWithGrace.MAX_SECONDS) {
      throw new Refusal(
          ErrorCode.INVALID,
          "A grace period must be 1 to "
              + PosixCommand.OpenClientLeaseWithGrace.MAX_SECONDS
              + " s");
    }
    long clientLease = ClientLeases.open(c, client);
    c.put(Table.GRACES.key(clientLease), new GraceTable.Row(graceSeconds, false));
    return clientLease;
  }

  public void setLapsed(long clientLease, boolean lapsed) {
    GraceTable.Row row = GraceTable.find(c, clientLease);
    if (row != null) {
      c.put(Table.GRACES.key(clientLease), new GraceTable.Row(row.graceSeconds(), lapsed));
    }
  }

  PosixReply.Resumed resume(long clientLease) {
    LongStream.Builder revoked = LongStream.builder();
    boolean all =
        c.forEachKey(
            Table.REVOKED.key(clientLease),
            key -> {
              revoked.add(Keys.number(key, 1));
              c.delete(key);
            });
    setLapsed(clientLease, !all);
    return new PosixReply.Resumed(revoked.build().toArray());
  }

  public void dropHolds(PosixLogCommand.DropLapsedHolds m) {
    if (GraceTable.isLapsed(c, m.clientLease())) {
      Arrays.stream(m.ids())
          .limit(c.budget())
          .mapToObj(id -> new PosixCommand.Hold(m.clientLease(), id))
          .filter(hold -> Holds.target(c, hold) != 0)
          .forEach(hold -> {
            recordRevoked(m.clientLease(), Holds.target(c, hold));
            new HoldCommands(c).drop(hold);
          });
    }
  }

  /**
   * Revokes the lapsed write leases and locks that block a permitted command. Returns a RETRY
   * reply, or null if nothing was revoked.
   */
  public @Nullable ErrorReply clearWay(Predicate<LeaseGrace> revoke) {
    return c.has(OldLevel.GRACE_PERIODS) && revoke.test(this) ? REVOKED : null;
  }

  public boolean revokeFor(PosixCommand.HoldFile m) {
    requireResumed(m.hold().clientLease());
    return switch (m.wish()) {
      case NONE -> false;
      case IF_FREE -> Holds.isExclusive(c, m.inode()) && revokeWriter(m.inode());
      case RECALL -> revokeWriter(m.inode());
    };
  }

  public boolean revokeWriter(long parent, String name) {
    EntryRow existing = Inodes.entryIfValid(c, parent, name);
    return existing != null && revokeWriter(existing.inode());
  }

  public boolean revokeWriter(long inode) {
    return revokeWriterIf(inode, _ -> true);
  }

  void requireResumed(long clientLease) {
    if (GraceTable.isLapsed(c, clientLease)) {
      throw new Refusal(
          ErrorCode.STALE_EPOCH, "Client lease " + clientLease + " has lapsed: resume it first");
    }
  }

  private boolean revokeWriterIf(long inode, LongPredicate ofClientLease) {
    long writer = Holds.writingClientLease(c, inode);
    boolean revoke = writer != 0 && ofClientLease.test(writer) && GraceTable.isLapsed(c, writer);
    if (revoke) {
      new LeaseTable(c).end(inode);
    }
    return revoke;
  }

  /**
   * Ends the write lease too, so that writes under the lock cannot follow those of its next holder.
   */
  public boolean revokeFor(PosixCommand.SetLocks m) {
    requireResumed(m.clientLease());
    List<PosixReply.Blocked> blockers =
        LockTable.conflicts(c, m.clientLease(), m.key(), m.ranges());
    if (blockers.isEmpty()
        || !blockers.stream().allMatch(lock -> GraceTable.isLapsed(c, lock.clientLease()))) {
      return false;
    }
    long inode = m.key().inode();
    for (PosixReply.Blocked lock : blockers) {
      if (c.budget() == 0) {
        break;
      }
      var _ = revokeWriterIf(inode, writer -> writer == lock.clientLease());
      LockTable.dropFile(c, lock.clientLease(), inode);
      recordRevoked(lock.clientLease(), inode);
    }
    return true;
  }

  void recordRevoked(long clientLease, long inode) {
    c.put(Table.REVOKED.key(clientLease, inode), new byte[0]);
  }
}
