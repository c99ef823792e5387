package dev.ashlar.master.state;

import dev.ashlar.master.state.content.FileCommits;
import dev.ashlar.master.state.content.LeaseTable;
import dev.ashlar.master.state.content.StepwiseEdit;
import dev.ashlar.master.state.extent.Relocation;
import dev.ashlar.master.state.posix.ClientLeases;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.Encoding;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.master.state.tree.SnapshotCommands;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.Message;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Runs commands that exceed the {@link Changes#budget} of one log entry. Such a command stores
 * {@link Continuation}s and answers {@link #UNFINISHED}. Any leader then proposes {@link
 * ContentLogCommand.Continue} until none is left, and only then does the client get its reply.
 */
public final class Continuations {
  public static final ErrorReply UNFINISHED =
      new ErrorReply(ErrorCode.RETRY, ErrorReply.IN_PROGRESS, ErrorReason.IN_PROGRESS, "");

  private Continuations() {}

  /** The key of the continuations that the reply to a command waits for. */
  public static Continuation.Owner ownerOf(LogCommand command) {
    return switch (command) {
      case LogCommand.ClientCommand m -> new Continuation.Owner(m.client(), m.seq());
      case AccessCommand.Authenticated m -> ownerOf(m.command());
      case JournalLogCommand.FinishFold m -> new Continuation.Owner(0, m.journal());
      case ContentLogCommand.Continue m -> m.owner();
      default -> Continuation.Owner.NONE;
    };
  }

  /** Up to {@code limit} owners of continuations. */
  public static List<Continuation.Owner> owners(Tables t, int limit) {
    List<Continuation.Owner> owners = new ArrayList<>();
    byte[] all = Table.CONTINUATIONS.key();
    List<byte[]> next = t.keys(all, 1);
    while (!next.isEmpty() && owners.size() < limit) {
      Continuation.Owner owner =
          new Continuation.Owner(Keys.number(next.getFirst(), 0), Keys.number(next.getFirst(), 1));
      owners.add(owner);
      next = t.keysFrom(all, Table.CONTINUATIONS.key(owner.client(), owner.seq() + 1), 1);
    }
    return owners;
  }

  static boolean anyOf(Tables t, Continuation.Owner owner) {
    return !t.keys(owner.prefix(), 1).isEmpty();
  }

  /**
   * Does one step of the owner's oldest continuation. After the last, returns the owner's reply.
   */
  static Message step(Changes c) {
    Continuation.Owner owner = c.owner();
    byte[] replyKey = Table.REPLIES.key(owner.client(), owner.seq());
    Message reply = null;
    for (Found<Continuation.Row> found :
        c.page(Continuation.Row.class, owner.prefix(), owner.prefix(), 1)) {
      c.accept();
      c.delete(found.key());
      c.caller(found.row().caller(), null);
      reply = run(c, found.row().continuation());
    }
    byte[] stored = c.bytes(replyKey); // missing if the client gave up, or the owner is no client
    if (reply != null && stored != null) {
      c.put(replyKey, Encoding.encodeMessage(reply));
    }
    if (anyOf(c, owner)) {
      return UNFINISHED;
    }
    if (reply != null) {
      return reply;
    }
    return stored != null
        ? Encoding.decodeMessage(stored)
        : new ErrorReply(ErrorCode.RETRY, "The command is not in progress");
  }

  /** Returns the command's reply if this step has decided it. */
  private static @Nullable Message run(Changes c, Continuation continuation) {
    switch (continuation) {
      case Continuation.EditFile m -> {
        return StepwiseEdit.resume(c, m);
      }
      case Continuation.Relocate m -> {
        return Relocation.resume(c, m);
      }
      case Continuation.CommitPack m -> {
        return FileCommits.resume(c, m, MetadataState::applyDelegated);
      }
      case Continuation.DropStaged m -> new LeaseTable(c).dropStaged(m);
      case Continuation.DropHoldsAndLocks m -> ClientLeases.dropHoldsAndLocks(c, m.clientLease());
      case Continuation.CloseLeases m -> Sessions.closeLeasesOf(c, m.client());
      case Continuation.DeleteRows m -> c.deleteAll(m.prefix());
      case Continuation.SweepSnapshot m -> new SnapshotCommands(c).sweep(m);
      case Continuation.SweepPin m -> new BackupCommands(c).sweep(m);
    }
    return null;
  }
}
