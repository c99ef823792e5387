package dev.ashlar.master.server;

import dev.ashlar.master.leader.Leader;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.access.QueryGuard;
import dev.ashlar.master.state.access.SessionOwners;
import dev.ashlar.master.state.log.AccessCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.access.RoleTable;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.PosixRequest;
import dev.ashlar.protocol.rpc.RpcRequest;
import dev.ashlar.protocol.security.PeerIdentity;
import org.jspecify.annotations.Nullable;

/**
 * Authorizes requests to a master by their sender. Without TLS credentials, all requests pass. A
 * command also passes {@link CommandPreparer}, and then the guards of the state machine.
 */
final class Authorizer {
  private Authorizer() {}

  /** The sender of a request if it has a uid, path or volume; otherwise null. */
  static @Nullable Caller restricted(RpcRequest r) {
    PeerIdentity peer = r.identity();
    Caller caller = peer == null ? null : Caller.of(peer);
    return caller != null && caller.isRestricted() ? caller : null;
  }

  /** Checks the role, before anything else looks at the request. */
  static void checkRole(RpcRequest r) throws AshlarException {
    PeerIdentity peer = r.identity();
    if (peer != null) {
      RoleTable.check(peer, r.message());
    }
  }

  /** On the leader: checks the session that a query names. */
  static void checkSession(RpcRequest r, MasterRequest request, Metadata metadata)
      throws AshlarException {
    PeerIdentity peer = r.identity();
    if (peer == null || RestrictedQueries.isPublic(request)) {
      return;
    }
    Caller caller = Caller.of(peer);
    metadata.read(t -> {
      SessionOwners.check(t, caller, request);
      return null;
    });
  }

  /** The leases among {@code epochs} that this request may extend. */
  static long[] renewable(RpcRequest r, long client, long[] epochs, Metadata metadata) {
    return r.identity() == null
        ? epochs
        : metadata.read(t -> SessionOwners.heldBy(t, client, epochs));
  }

  /** Whether a command is a retry, which must get its stored reply. */
  static boolean isDecided(MasterRequest.Submit s, Metadata metadata) {
    return metadata.read(t -> t.bytes(Table.REPLIES.key(s.client(), s.seq())) != null);
  }

  /** Limits the answer to a long poll to the files that the sender may see. */
  static MasterReply filter(RpcRequest r, PosixRequest poll, MasterReply reply, Metadata metadata) {
    Caller caller = restricted(r);
    return caller == null
        ? reply
        : metadata.read(t -> new QueryGuard(t, caller).filter(poll, reply));
  }

  /** Whether a report of a bad block leads to its verification. */
  static boolean mayReport(RpcRequest r, MasterRequest.ReportBad report, Leader leader) {
    PeerIdentity peer = r.identity();
    return peer == null
        || (restricted(r) == null && !peer.readOnly())
        || leader.contentFor(Caller.of(peer)).couldHaveRead(report.block(), report.disk());
  }

  /** Adds the sender to a command, so that the state machine can check it. */
  static LogCommand attribute(RpcRequest r, LogCommand.ClientCommand command) {
    PeerIdentity peer = r.identity();
    return peer == null
        ? command
        : new AccessCommand.Authenticated(Caller.of(peer), command, peer.role());
  }
}
