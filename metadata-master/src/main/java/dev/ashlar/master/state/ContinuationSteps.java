package dev.ashlar.master.state;

import dev.ashlar.master.state.cluster.BackupCommands;
import dev.ashlar.master.state.commit.FileCommits;
import dev.ashlar.master.state.content.Relocation;
import dev.ashlar.master.state.content.StepwiseEdit;
import dev.ashlar.master.state.extent.Staging;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.lease.ChangeLog;
import dev.ashlar.master.state.posix.ClientLeases;
import dev.ashlar.master.state.snapshot.SnapshotCommands;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.Encoding;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.master.state.volume.VolumeMoves;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.Message;
import org.jspecify.annotations.Nullable;

/** Applies the steps of {@link Continuations}. */
final class ContinuationSteps {
  private ContinuationSteps() {}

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
    if (Continuations.anyOf(c, owner)) {
      return Continuations.UNFINISHED;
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
        return FileCommits.resume(c, m, ClientCommands::applyDelegated);
      }
      case Continuation.DropStaged m -> new Staging(c).dropStaged(m);
      case Continuation.DropHoldsAndLocks m -> ClientLeases.dropHoldsAndLocks(c, m.clientLease());
      case Continuation.CloseLeases m -> Sessions.closeLeasesOf(c, m.client());
      case Continuation.DeleteRows m -> c.deleteAll(m.prefix());
      case Continuation.SweepSnapshot m -> new SnapshotCommands(c).sweep(m);
      case Continuation.MoveSnapshots m -> {
        DirectoryEntries names = new DirectoryEntries(c);
        new VolumeMoves(c, names).moveSnapshots(m);
        ChangeLog.record(c, c.owner().client(), ChangeLog.Event.NONE, names.takeChanges());
      }
      case Continuation.SweepPin m -> new BackupCommands(c).sweep(m);
    }
    return null;
  }
}
