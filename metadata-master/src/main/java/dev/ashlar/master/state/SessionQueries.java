package dev.ashlar.master.state;

import dev.ashlar.master.state.posix.LeaseGrace;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.LeaseOwner;
import dev.ashlar.master.state.table.Rows.SessionRow;
import dev.ashlar.master.state.table.Tables;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/** Queries about client sessions and leases, over one read transaction. */
@NullMarked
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
    return Arrays.stream(epochs).filter(epoch -> LeaseGrace.isLapsed(t, epoch)).toArray();
  }

  /** An open lease. */
  public record Lease(long epoch, long inode, long client) {}

  /** Returns all open leases. */
  public List<Lease> leases() {
    return t.all(LeaseOwner.class, Table.LEASE_EPOCHS.key()).stream()
        .map(f -> new Lease(Keys.number(f.key(), 0), f.row().inode(), f.row().client()))
        .toList();
  }

  /** A client that has a session. */
  public record Session(long client, SessionRow row) {}

  /**
   * Sessions after that of {@code afterClient} (0: from the start), at most {@code limit}. Client
   * ids count as unsigned.
   */
  public List<Session> sessions(long afterClient, int limit) {
    byte[] prefix = Table.SESSIONS.key();
    byte[] from = afterClient == 0 ? prefix : Keys.next(Table.SESSIONS.key(afterClient));
    return t.page(SessionRow.class, prefix, from, limit).stream()
        .map(f -> new Session(Keys.number(f.key(), 0), f.row()))
        .toList();
  }
}
