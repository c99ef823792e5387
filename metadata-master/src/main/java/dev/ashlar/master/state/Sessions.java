package dev.ashlar.master.state;

import dev.ashlar.master.state.access.CommandGuard;
import dev.ashlar.master.state.access.SessionOwners;
import dev.ashlar.master.state.file.FileContents;
import dev.ashlar.master.state.log.LogCommand.ClientCommand;
import dev.ashlar.master.state.namespace.TreeGuard;
import dev.ashlar.master.state.posix.ClientLeases;
import dev.ashlar.master.state.posix.Delegations;
import dev.ashlar.master.state.posix.LeaseGrace;
import dev.ashlar.master.state.snapshot.SnapshotFence;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.Encoding;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.LeaseOwner;
import dev.ashlar.master.state.table.Rows.SessionRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.TreeCommand;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Client sessions, which make commands execute exactly once. The reply to (client, seq) is stored
 * in the same transaction as the command's effect, until the client acknowledges it, and a retry
 * gets the stored reply. RETRY is not stored, because it means that nothing was applied. While a
 * command has {@link Continuations}, its stored reply is provisional and withheld.
 */
final class Sessions {
  /** How far a client may run ahead of its oldest unanswered command. */
  static final long MAX_AHEAD = 65_536;

  private static final int MAX_FORGOTTEN = 256;

  private Sessions() {}

  /** The caller is null in a cluster without credentials. */
  static Message apply(
      Tables tables, ClientCommand c, @Nullable Caller caller, Supplier<Changes> begin) {
    ErrorReply foreign = caller == null ? null : SessionOwners.refusal(tables, caller, c.client());
    if (foreign != null) {
      return foreign;
    }
    SessionRow session = tables.session(c.client());
    boolean opening = c.command() instanceof Command.OpenSession;
    if (session == null && !opening) {
      return withoutSession(c, begin);
    }
    if (session != null) {
      byte[] stored = tables.bytes(Table.REPLIES.key(c.client(), c.seq()));
      if (stored != null) {
        return Continuations.anyOf(tables, Continuations.ownerOf(c))
            ? Continuations.UNFINISHED
            : Encoding.decodeMessage(stored);
      }
    }
    ErrorReply wrong = check(c, session);
    if (wrong != null) {
      return wrong;
    }
    return Decisions.decide(
        begin,
        changes ->
            c.noSpace().isEmpty()
                ? execute(changes, c)
                : new ErrorReply(ErrorCode.NO_SPACE, c.noSpace()),
        (changes, reply) -> {
          if (!(reply instanceof ErrorReply e && e.code() == ErrorCode.RETRY)) {
            remember(changes, c, session, reply);
            if (session == null && caller != null) {
              changes.put(Table.SESSION_OWNERS.key(c.client()), caller);
            }
          }
        });
  }

  private static Message execute(Changes changes, ClientCommand c) {
    if (c.command() instanceof Command.Guarded guarded) {
      ErrorReply recalled = new Preconditions(changes, c.client()).check(guarded);
      if (recalled != null) {
        return recalled;
      }
    }
    Command bare = c.command().unguarded();
    Declaration declared = Declarations.of(bare);
    Footprint footprint = declared.footprint();
    footprint.changed().forEach(Inodes::requireLive);
    CommandGuard guard = CommandGuard.ifRestricted(changes, c.client());
    Function<Command, Message> apply =
        command -> {
          TreeGuard.run(changes, footprint.quotas());
          // A snapshot need not revoke a lapsed delegation, which would lose its queued operations.
          boolean snapshot = footprint.journals() instanceof Footprint.JournalWait.Tree;
          ErrorReply revoked =
              new Delegations(changes)
                  .clearWay(c.client(), Declarations.delegations(command), !snapshot);
          if (revoked != null && snapshot) {
            SnapshotFence.raise(changes, ((TreeCommand) command).directory());
          }
          ErrorReply retry =
              revoked != null
                  ? revoked
                  : new LeaseGrace(changes).clearWay(footprint.lapsedLeases());
          return retry != null ? retry : ClientCommands.apply(changes, c.client(), command);
        };
    if (guard == null) {
      return apply.apply(bare);
    }
    // The permissions may depend on operations that are still queued.
    ErrorReply recalled =
        new Delegations(changes).clearWay(c.client(), footprint.delegations(), false);
    return recalled != null
        ? recalled
        : guard.apply(bare, () -> declared.permit(guard, bare), apply);
  }

  private static Message withoutSession(ClientCommand c, Supplier<Changes> begin) {
    Decisions.decide(begin, _ -> new MasterReply.Done());
    if (c.command() instanceof Command.CloseSession) {
      return new MasterReply.Done(); // a retry of a successful close
    }
    return new ErrorReply(
        ErrorCode.SESSION_EXPIRED,
        "The session of client "
            + Long.toHexString(c.client())
            + " expired: open a new one; unanswered commands must not be repeated");
  }

  private static @Nullable ErrorReply check(ClientCommand c, @Nullable SessionRow session) {
    long acked = session == null ? 0 : session.ackedBelow();
    if (c.seq() < 1 || c.ackedBelow() > c.seq()) {
      return new ErrorReply(
          ErrorCode.INVALID,
          "A command number must be at least 1 and not below the acknowledged ones, but "
              + c.seq()
              + " came with "
              + c.ackedBelow());
    }
    if (c.seq() < acked) {
      return new ErrorReply(
          ErrorCode.INVALID,
          "Command "
              + c.seq()
              + " was acknowledged already (all below "
              + acked
              + " are) and is not repeated");
    }
    if (c.seq() - Math.max(acked, c.ackedBelow()) > MAX_AHEAD) {
      return new ErrorReply(
          ErrorCode.RETRY,
          "More than "
              + MAX_AHEAD
              + " commands of this client are not acknowledged: wait for answers");
    }
    return null;
  }

  private static void remember(
      Changes c, ClientCommand m, @Nullable SessionRow session, Message reply) {
    if (m.command() instanceof Command.CloseSession) {
      expire(c, new long[] {m.client()});
      return;
    }
    long acked = Math.max(m.ackedBelow(), session == null ? 0 : session.ackedBelow());
    String host =
        m.command() instanceof Command.OpenSession o
            ? o.host()
            : session == null ? "" : session.host();
    c.put(Table.SESSIONS.key(m.client()), new SessionRow(host, acked, c.nowNs()));
    c.put(Table.REPLIES.key(m.client(), m.seq()), Encoding.encodeMessage(reply));
    if (session != null && acked > session.ackedBelow()) {
      forget(c, m.client(), acked);
    }
  }

  /** Deletes acknowledged replies. Any beyond the limit go with later commands or the session. */
  private static void forget(Changes c, long client, long below) {
    int limit = c.limit(MAX_FORGOTTEN);
    c.keysBetween(Table.REPLIES.key(client), Table.REPLIES.key(client, below), limit)
        .forEach(c::delete);
  }

  static void closeLeases(Changes c, long[] epochs) {
    FileContents contents = new FileContents(c);
    for (long epoch : epochs) {
      LeaseOwner owner = c.leaseOwner(epoch);
      if (owner != null && ClientLeases.isClientLease(owner)) {
        ClientLeases.close(c, epoch, owner.client());
      } else if (owner != null) {
        contents.releaseLease(owner.inode());
      }
    }
  }

  static void closeLeasesOf(Changes c, long client) {
    if (!c.forEachKey(
        Table.CLIENT_LEASES.key(client), key -> closeLeases(c, new long[] {Keys.number(key, 1)}))) {
      c.cleanUpLater(new Continuation.CloseLeases(client));
    }
  }

  static void expire(Changes c, long[] clients) {
    for (long client : clients) {
      closeLeasesOf(c, client);
      c.deleteAll(Table.REPLIES.key(client));
      c.delete(Table.SESSIONS.key(client));
      c.delete(Table.SESSION_OWNERS.key(client));
      c.deleteAll(Table.OVERDRAFTS.key(client));
    }
  }
}
