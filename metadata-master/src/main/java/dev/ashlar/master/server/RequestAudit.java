package dev.ashlar.master.server;

import dev.ashlar.master.alert.RepeatedActions;
import dev.ashlar.master.leader.Leader;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.ReplicaRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.access.AuditLog;
import dev.ashlar.protocol.access.RoleTable;
import dev.ashlar.protocol.access.RoutineActions;
import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.Privilege;
import dev.ashlar.protocol.message.RecoveryRequest;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.rpc.RpcRequest;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import java.util.Objects;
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
          case AlertRequest.ListTargets _, AlertRequest.ListFailures _ -> false; // a test polls it
          default -> peer != null && isForAdmins(r);
        };
    if (peer != null && audited) {
      String text = describe(r, null);
      log.action(
          peer,
          r.peer(),
          (text == null ? "sent " + RoleTable.operationName(r.message()) : text) + ": " + step);
    }
  }

  private static boolean isForAdmins(RpcRequest r) {
    return RoleTable.required(r.message()) == Privilege.ADMIN;
  }

  private @Nullable String describe(RpcRequest r, @Nullable Message reply) {
    MasterNode node = nodes.get();
    return node == null ? null : new Actions(node.metadata(), reply).describe(r.message());
  }

  /**
   * Adds an action to the history, if this master leads, and that of a user to the audit log.
   * Completes when that has ended.
   */
  CompletableFuture<Boolean> record(RpcRequest r, @Nullable Message reply) {
    MasterNode node = nodes.get();
    String text = isFromMaster(r) ? null : describe(r, reply);
    if (text == null || node == null) {
      return CompletableFuture.completedFuture(false);
    }
    if (!isForAdmins(r) && (r.identity() != null || forKey(r) != null)) {
      log.action(actor(r), r.peer(), text);
    }
    if (!(r.message() instanceof MasterRequest.Submit submit)) {
      return addEvent(r, text, null, false);
    }
    Command command = submit.command().unguarded();
    return submit.routine()
            && RoutineActions.trusts(r.identity())
            && isRoutine(command, reply, node.metadata())
        ? addEvent(r, text, null, true)
        : addEvent(r, text, new Actions(node.metadata(), reply).summary(command), false);
  }

  /**
   * @param summary null unless repetitions are only counted; see {@link RepeatedActions}
   */
  private CompletableFuture<Boolean> addEvent(
      RpcRequest r, String text, @Nullable String summary, boolean routine) {
    MasterNode node = nodes.get();
    Leader leader = node == null ? null : node.leadership().leader();
    String actor = actor(r) + " at " + r.peer().replaceAll("^.*/|:\\d+$", "");
    MasterRequest.S3Origin s3 = forKey(r);
    if (leader == null
        || (summary != null
            && leader
                .events()
                .absorb(
                    new RepeatedActions.Series(
                        actor, summary, s3 == null ? "" : "the bucket " + bounded(s3.bucket()))))) {
      return CompletableFuture.completedFuture(false);
    }
    return leader
        .events()
        .record(isForAdmins(r) ? Event.Kind.ADMIN : Event.Kind.USER, actor, text, routine);
  }

  private static boolean isRoutine(Command command, @Nullable Message reply, Metadata metadata) {
    if (RoutineActions.replacesVolume(command) && reply instanceof VolumeReply.Changed changed) {
      return metadata.read(t ->
          ReplicaRow.of(
                      t,
                      new ReplicaRow.Subject(
                          new VolumeTable(t).directory(), changed.volume().name()))
                  .role()
              == ReplicaState.Role.COPY);
    }
    if (command instanceof Command.Rename m
        && RoutineActions.replacesVolume(m)
        && !RoutineActions.covers(m)) {
      var volume = new ReplicaRow.Subject(m.newParent(), m.newName());
      return metadata.read(t -> ReplicaRow.of(t, volume).role() == ReplicaState.Role.COPY);
    }
    return RoutineActions.covers(command);
  }

  private static boolean isFromMaster(RpcRequest r) {
    PeerIdentity peer = r.identity();
    return peer != null && peer.role() == IdentityRole.MASTER;
  }

  /** Only a sender that could be a gateway may name a key. */
  private static MasterRequest.@Nullable S3Origin forKey(RpcRequest r) {
    PeerIdentity peer = r.identity();
    return r.message() instanceof MasterRequest.Submit m
            && (peer == null || RoleTable.grants(peer, Privilege.WRITE_ALL))
        ? m.s3()
        : null;
  }

  private static String actor(RpcRequest r) {
    MasterRequest.S3Origin s3 = forKey(r);
    return (s3 == null ? "" : "S3 key '" + bounded(s3.key()) + "' through ")
        + Objects.toString(r.identity(), "a client");
  }

  private static String bounded(String name) {
    return SafeText.of(name, Keys.MAX_NAME_BYTES);
  }

  /** Logs the denials in a reply. Those by a lock also enter the history. */
  void logDenials(RpcRequest r, @Nullable Message reply) {
    if (reply instanceof ErrorReply e && e.code() == ErrorCode.PERMISSION) {
      if (r.identity() == null && forKey(r) == null) {
        return;
      }
      log.denial(actor(r), r.peer(), RoleTable.operationName(r.message()) + ": " + e.detail());
      ErrorReason reason = e.exception().reason();
      if (!isFromMaster(r)
          && (reason == ErrorReason.OBJECT_LOCKED || reason == ErrorReason.SNAPSHOT_LOCKED)) {
        var _ =
            addEvent(
                r,
                "was stopped by a lock: " + e.detail(),
                "was stopped by further locks (%d)",
                false);
      }
    } else if (reply instanceof MasterReply.Packed packed && r.identity() != null) {
      packed.outcomes().forEach(outcome -> logDenials(r, outcome.refusal()));
    } else if (reply instanceof ExtentReply.FilesCommitted files && r.identity() != null) {
      files.outcomes().forEach(outcome -> logDenials(r, outcome.refusal()));
    }
  }
}
