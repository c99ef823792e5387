package dev.ashlar.master.state.access;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.PosixCommand;

/**
 * The rights with which restricted callers have opened files. A grant lasts as long as its hold or
 * lease, so an open file stays usable after a chmod or a rename.
 */
public final class Grants {
  record Grant(long client, int rights) {}

  private Grants() {}

  public static byte[] key(long inode, PosixCommand.Hold hold) {
    return Table.GRANTS.key(inode, hold.clientLease(), hold.id());
  }

  /** The key for an exclusive lease. */
  public static byte[] key(long inode, long epoch) {
    return Table.GRANTS.key(inode, 0, epoch);
  }

  static void add(Changes c, byte[] key, long client, int rights) {
    c.put(key, new Grant(client, rights | rights(c, key)));
  }

  static int rights(Tables t, byte[] key) {
    return t.getOrDefault(Grant.class, key, new Grant(0, 0)).rights;
  }

  /** Whether the caller has the file open with at least these rights. */
  static boolean any(Tables t, Caller caller, long inode, int wanted) {
    return t.rows(Grant.class, Table.GRANTS.key(inode)).stream()
        .anyMatch(grant ->
            (grant.rights & wanted) == wanted && caller.equals(SessionOwners.of(t, grant.client)));
  }
}
