package dev.ashlar.master.state.posix;

import dev.ashlar.master.state.lease.ChangeLog;
import dev.ashlar.master.state.lease.LockTable;
import dev.ashlar.master.state.snapshot.ProtectionCommands;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.LeaseOwner;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;

/**
 * Opens and closes client leases, which show that a client is alive and own its holds and locks.
 */
public final class ClientLeases {
  private static final long NO_INODE = 0;

  private ClientLeases() {}

  public static boolean isClientLease(LeaseOwner lease) {
    return lease.inode() == NO_INODE;
  }

  static long open(Changes c, long client) {
    long epoch = c.counters().nextEpoch();
    c.put(Table.LEASE_EPOCHS.key(epoch), new LeaseOwner(NO_INODE, client));
    c.put(Table.CLIENT_LEASES.key(client, epoch), new byte[0]);
    ChangeLog.countReaders(c, 1);
    return epoch;
  }

  public static void require(Tables t, long epoch, long client) {
    if (!new LeaseOwner(NO_INODE, client).equals(t.leaseOwner(epoch))) {
      throw ended(epoch);
    }
  }

  public static Refusal ended(long epoch) {
    return new Refusal(
        ErrorCode.LEASE_LOST,
        "Client lease " + epoch + " has ended, and with it the client's locks");
  }

  /** Ends a client lease that is open. */
  public static void close(Changes c, long epoch, long client) {
    dropHoldsAndLocks(c, epoch);
    new ProtectionCommands(c).clientLeaseEnded(epoch);
    c.delete(Table.LEASE_EPOCHS.key(epoch));
    c.delete(Table.GRACES.key(epoch));
    c.deleteAll(Table.REVOKED.key(epoch));
    c.delete(Table.CLIENT_LEASES.key(client, epoch));
    ChangeLog.countReaders(c, -1);
  }

  /** Drops holds before locks, so that the client is fenced before another one gets its locks. */
  public static void dropHoldsAndLocks(Changes c, long epoch) {
    if (!new HoldCommands(c).dropAll(epoch) || !LockTable.dropAll(c, epoch)) {
      c.cleanUpLater(new Continuation.DropHoldsAndLocks(epoch));
    }
  }
}
