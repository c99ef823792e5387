package dev.ashlar.master.state;

import dev.ashlar.master.state.log.AccessCommand;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.JournalLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.ErrorReply;
import java.util.ArrayList;
import java.util.List;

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
}
