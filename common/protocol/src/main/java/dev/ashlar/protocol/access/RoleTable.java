package dev.ashlar.protocol.access;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.CommittedRequest;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.Needs;
import dev.ashlar.protocol.message.NodeRequest;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.Privilege;
import dev.ashlar.protocol.message.SecurityRequest;
import dev.ashlar.protocol.message.StaleRequest;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;

/** Checks the role of a sender against the privilege that its message {@link Needs}. */
public final class RoleTable {
  private static final ClassValue<Privilege> DECLARED =
      new ClassValue<>() {
        @Override
        protected Privilege computeValue(Class<?> type) {
          Needs needs = type.getAnnotation(Needs.class);
          return needs == null ? Privilege.NONE : needs.value();
        }
      };

  private RoleTable() {}

  public static boolean grants(PeerIdentity peer, Privilege privilege) {
    IdentityRole role = peer.role();
    return switch (privilege) {
      case ANY -> true;
      case READ_FILES -> role != IdentityRole.CHUNK_SERVER;
      case WRITE_FILES -> role != IdentityRole.CHUNK_SERVER && !peer.readOnly();
      case READ_ALL -> role != IdentityRole.CHUNK_SERVER && !Caller.of(peer).isRestricted();
      case WRITE_ALL -> grants(peer, Privilege.READ_ALL) && !peer.readOnly();
      case OBSERVE -> role == IdentityRole.ADMIN || role == IdentityRole.MASTER;
      case ADMIN -> role == IdentityRole.ADMIN;
      case REPLICATE -> role == IdentityRole.ADMIN || role == IdentityRole.REPLICATION;
      case MASTER -> role == IdentityRole.MASTER;
      case CHUNK_SERVER -> role == IdentityRole.CHUNK_SERVER;
      case SERVER -> role == IdentityRole.MASTER || role == IdentityRole.CHUNK_SERVER;
      case NONE -> false;
    };
  }

  /** The declared privilege, except for three messages whose fields decide whether they write. */
  public static Privilege required(Message message) {
    Object operation = unwrap(message);
    return switch (operation) {
      case PosixCommand.HoldFile m when m.wish() == PosixCommand.LeaseWish.NONE ->
          Privilege.READ_FILES;
      case PosixCommand.SetLocks m
          when m.ranges().stream().noneMatch(PosixCommand.LockRange::exclusive) ->
          Privilege.READ_FILES;
      case SecurityRequest.CheckAccess m
          when (m.rights() & SecurityRequest.CheckAccess.WRITE) != 0 ->
          Privilege.WRITE_FILES;
      default -> DECLARED.get(operation.getClass());
    };
  }

  /** Fails with PERMISSION unless the peer's role allows the message. */
  public static void check(PeerIdentity peer, Message message) throws AshlarException {
    Privilege needed = required(message);
    if (!grants(peer, needed)) {
      throw new AshlarException(
          ErrorCode.PERMISSION,
          "Permission denied for "
              + (peer.readOnly() ? "read-only " : "")
              + peer
              + ": "
              + (peer.readOnly() ? "this" : operationName(message))
              + " needs "
              + needed.requirement()
              + "; use other credentials");
    }
  }

  /** The type of the request, or of the command or query that it wraps. */
  public static String operationName(Message message) {
    return unwrap(message).getClass().getSimpleName();
  }

  private static Object unwrap(Message message) {
    return switch (message) {
      case MasterRequest.Submit submit -> submit.command().unguarded();
      case StaleRequest stale -> stale.query();
      case CommittedRequest committed -> committed.query();
      case NodeRequest.Query wrapper when wrapper.query() != null -> unwrap(wrapper.query());
      default -> message;
    };
  }
}
