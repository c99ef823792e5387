package dev.ashlar.master.state.access;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.LeaseOwner;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.NodeRequest;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.message.PosixRequest;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Binds each session to the caller that opened it. Leases, holds and locks belong to a session, and
 * are bound with it. A session from before feature level 3 has no owner; only unrestricted callers
 * can use it.
 */
public final class SessionOwners {
  private SessionOwners() {}

  static @Nullable Caller of(Tables t, long client) {
    return t.get(Caller.class, Table.SESSION_OWNERS.key(client));
  }

  /** The error for a command that the caller may not send in this session, or null. */
  public static @Nullable ErrorReply refusal(Tables t, Caller caller, long client) {
    Caller owner = of(t, client);
    if (isForeign(t, caller, client, owner)) {
      return foreign(caller).reply().withoutReason();
    }
    return owner == null || owner.equals(caller)
        ? null
        : new ErrorReply(
            ErrorCode.SESSION_EXPIRED,
            "The limits of '" + caller.name() + "' have changed: open a new session");
  }

  /** Refuses a query that names the client id or client lease of another identity. */
  public static void check(Tables t, Caller caller, MasterRequest query) throws AshlarException {
    if (query instanceof NodeRequest.Query m && m.query() != null) {
      check(t, caller, m.query());
    }
    long client =
        switch (query) {
          case NodeRequest.Query m -> m.client();
          case ExtentRequest.Renew m -> m.client();
          case ExtentRequest.GetExtents m -> m.client();
          case ExtentRequest.OpenExtents m -> m.client();
          case ObjectRequest.Find m -> m.reader();
          case ObjectRequest.ResolveObject m -> m.find().reader();
          case PosixRequest.AwaitRecalls m -> holder(t, m.clientLease());
          case PosixRequest.AwaitLease m -> holder(t, m.hold().clientLease());
          case PosixRequest.TestLock m -> holder(t, m.clientLease());
          default -> 0;
        };
    if (client != 0 && isForeign(t, caller, client, of(t, client))) {
      throw foreign(caller).exception();
    }
  }

  /** The leases among {@code epochs} that this client holds. */
  public static long[] heldBy(Tables t, long client, long[] epochs) {
    return Arrays.stream(epochs).filter(epoch -> holder(t, epoch) == client).toArray();
  }

  private static long holder(Tables t, long epoch) {
    LeaseOwner lease = t.leaseOwner(epoch);
    return lease == null ? 0 : lease.client();
  }

  private static boolean isForeign(Tables t, Caller caller, long client, @Nullable Caller owner) {
    return owner == null
        ? caller.isRestricted() && t.session(client) != null
        : !owner.name().equals(caller.name());
  }

  private static Refusal foreign(Caller caller) {
    return new Refusal(
        ErrorCode.PERMISSION,
        "Permission denied for '"
            + caller.name()
            + "': the session belongs to another identity; connect a new client");
  }
}
