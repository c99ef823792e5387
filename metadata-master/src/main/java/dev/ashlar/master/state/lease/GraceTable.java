package dev.ashlar.master.state.lease;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Tables;
import org.jspecify.annotations.Nullable;

/** Reads which client leases have a grace period, and which of them have lapsed. */
public final class GraceTable {
  /** A client lease is older than the write leases under it, so it is among the first. */
  private static final int EXAMINED_LEASES = 16;

  /** The state of one client lease. */
  public record Row(int graceSeconds, boolean lapsed) {}

  private GraceTable() {}

  public static @Nullable Row find(Tables t, long clientLease) {
    return t.get(Row.class, Table.GRACES.key(clientLease));
  }

  public static boolean isLapsed(Tables t, long clientLease) {
    Row row = GraceTable.find(t, clientLease);
    return row != null && row.lapsed;
  }

  /**
   * Whether the sender has a client lease with a grace period, which a mount opens at its start.
   */
  public static boolean isFromMount(Changes c) {
    return c.keys(Table.CLIENT_LEASES.key(c.owner().client()), EXAMINED_LEASES).stream()
        .anyMatch(key -> find(c, Keys.number(key, 1)) != null);
  }
}
