package dev.ashlar.master.query;

import dev.ashlar.master.state.lease.GraceTable;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.LeaseOwner;
import dev.ashlar.master.state.table.Rows.SessionRow;
import dev.ashlar.master.state.table.Tables;
import java.util.Arrays;
import java.util.List;

/** Queries about client sessions and leases, over one read transaction. */
public record SessionQueries(Tables t) {
  /** Those of {@code epochs} that are closed or belong to another client. */
  public long[] lostEpochs(long client, long[] epochs) {
    return Arrays.stream(epochs)
        .filter(e -> {
          LeaseOwner owner = t.leaseOwner(e);
          return owner == null || owner.client() != client;
        })
        .toArray();
  }

  /** Those of {@code epochs} that are client leases in their grace period. */
  public long[] lapsedEpochs(long[] epochs) {
    return Arrays.stream(epochs).filter(epoch -> GraceTable.isLapsed(t, epoch)).toArray();
  }

  /** Returns the epochs of all open leases. */
  public List<Long> leases() {
    return t.keys(Table.LEASE_EPOCHS.key(), Integer.MAX_VALUE).stream()
        .map(key -> Keys.number(key, 0))
        .toList();
  }

  /**
   * Sessions after that of {@code afterClient} (0: from the start), at most {@code limit}. Client
   * ids count as unsigned.
   */
  public List<Tables.Found<SessionRow>> sessions(long afterClient, int limit) {
    byte[] prefix = Table.SESSIONS.key();
    byte[] from = afterClient == 0 ? prefix : Keys.next(Table.SESSIONS.key(afterClient));
    return t.page(SessionRow.class, prefix, from, limit);
  }
}
