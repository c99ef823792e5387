package dev.ashlar.master.server;

import dev.ashlar.master.leader.Leader;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.access.QueryGuard;
import dev.ashlar.master.state.access.RevocationTable;
import dev.ashlar.master.state.log.AccessCommand;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.KnownHost;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.SecurityRequest;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.PeerIdentity;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Answers requests to revoke credentials, rotate signing keys and check access. */
record SecurityService(Metadata metadata, Leader leader, @Nullable Credentials credentials) {
  /** A revocation cannot be undone, so a caller's wrong clock must not block a name for long. */
  private static final long MAX_CLOCK_LEAD_MS = TimeUnit.HOURS.toMillis(1);

  Message answer(SecurityRequest request, @Nullable PeerIdentity peer) throws AshlarException {
    return switch (request) {
      case SecurityRequest.GetRevocations m ->
          metadata.read(t -> RevocationTable.list(t, m.knownDigest()));
      case SecurityRequest.Revoke m ->
          revoke(m.name(), Math.max(m.clockMs(), metadata.world().wallMs()), null, peer);
      case SecurityRequest.RevokeHost m ->
          revoke(m.host().name(), m.issuedUntilMs(), m.host(), peer);
      case SecurityRequest.RotateKeys _ -> {
        leader.replaceSigningKeys();
        yield new MasterReply.Done();
      }
      case SecurityRequest.CheckLockTerm m -> {
        leader.locks().requireAllowed(m.termMs(), peer != null && Caller.of(peer).isRestricted());
        yield new MasterReply.Done();
      }
      case SecurityRequest.CheckLimitedLockTerm m -> {
        leader.locks().requireAllowed(ObjectLock.Mode.COMPLIANCE, m.termMs(), true);
        yield new MasterReply.Done();
      }
      case SecurityRequest.ListCredentials _ -> leader.credentials().list();
      case SecurityRequest.CheckAccess m ->
          peer == null
              ? new MasterReply.Done()
              : metadata.read(t -> new QueryGuard(t, Caller.of(peer)).answer(m));
    };
  }

  private Message revoke(
      String name, long untilMs, @Nullable KnownHost host, @Nullable PeerIdentity peer)
      throws AshlarException {
    if (credentials == null || peer == null) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "This cluster runs without credentials, so there is nothing to revoke");
    }
    try {
      PeerIdentity.checkName(name);
    } catch (IllegalArgumentException e) {
      throw new AshlarException(ErrorCode.INVALID, String.valueOf(e.getMessage()), e);
    }
    if (name.equals(peer.name())) {
      throw new AshlarException(
          ErrorCode.CONFLICT,
          "'"
              + name
              + "' cannot revoke itself: issue admin credentials under another name and use those");
    }
    if (name.equals(credentials.identity().name())) {
      throw new AshlarException(
          ErrorCode.CONFLICT,
          "The leading master uses the credentials '"
              + name
              + "': first run 'ashlar masters transfer', or give it credentials under another name");
    }
    long issuedUntilMs = Math.min(untilMs, metadata.world().wallMs() + MAX_CLOCK_LEAD_MS);
    Message reply =
        metadata.proposeAndWait(
            host == null
                ? new AccessCommand.Revoke(name, issuedUntilMs)
                : new AccessCommand.RevokeHost(host, issuedUntilMs));
    credentials.peers().revoke(Map.of(name, issuedUntilMs));
    leader.archive().awaitFlush();
    return reply;
  }
}
