package dev.ashlar.master.server;

import dev.ashlar.master.leader.Leader;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.access.AuditLog;
import dev.ashlar.protocol.access.Privilege;
import dev.ashlar.protocol.access.RoleTable;
import dev.ashlar.protocol.internal.Event;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.Failure;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.RecoveryRequest;
import dev.ashlar.protocol.rpc.RpcRequest;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Records who did what: in the audit log if the sender has credentials, and in the history. */
final class RequestAudit {
  private final AuditLog log = new AuditLog(RealWorld.INSTANCE::nanoTime);
  private final Supplier<@Nullable MasterNode> nodes;

  RequestAudit(Supplier<@Nullable MasterNode> nodes) {
    this.nodes = nodes;
  }

  /** Logs a step of an administrative request; ignores other requests. */
  void logAction(RpcRequest r, String step) {
    PeerIdentity peer = r.identity();
    boolean audited =
        switch (r.message()) {
          case RecoveryRequest.ReadBackup m -> m.page() == 0;
          case MasterRequest.GetToken _ -> true;
          case AlertRequest.ListTargets _ -> false; // a test polls it
          default -> peer != null && isForAdmins(r);
        };
    if (peer != null && audited) {
      String text = describe(r);
      log.action(
          peer,
          r.peer(),
          (text == null ? "sent " + RoleTable.operationName(r.message()) : text) + ": " + step);
    }
  }

  private static boolean isForAdmins(RpcRequest r) {
    return RoleTable.required(r.message()) == Privilege.ADMIN;
  }

  private @Nullable String describe(RpcRequest r) {
    MasterNode node = nodes.get();
    return node == null ? null : new Actions(node.metadata()).describe(r.message());
  }

  /** Adds an action to the history, if this master leads. Completes when that has ended. */
  CompletableFuture<Boolean> record(RpcRequest r) {
    String text = describe(r);
    MasterNode node = nodes.get();
    Leader leader = text == null || node == null ? null : node.leadership().leader();
    PeerIdentity peer = r.identity();
    if (text == null || leader == null || (peer != null && peer.role() == IdentityRole.MASTER)) {
      return CompletableFuture.completedFuture(false);
    }
    String host = r.peer().replaceAll("^.*/|:\\d+$", "");
    return leader
        .events()
        .record(
            isForAdmins(r) ? Event.Kind.ADMIN : Event.Kind.USER,
            (peer == null ? "a client" : peer) + " at " + host,
            text);
  }

  /** Logs the denials in a reply. */
  void logDenials(RpcRequest r, @Nullable Message reply) {
    if (reply instanceof Failure e && e.code() == ErrorCode.PERMISSION) {
      log.denial(r, e.detail());
    } else if (reply instanceof MasterReply.Packed packed && r.identity() != null) {
      packed.outcomes().forEach(outcome -> logDenials(r, outcome.refusal()));
    } else if (reply instanceof ExtentReply.FilesCommitted files && r.identity() != null) {
      files.outcomes().forEach(outcome -> logDenials(r, outcome.refusal()));
    }
  }
}
