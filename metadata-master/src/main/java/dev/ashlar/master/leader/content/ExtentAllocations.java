package dev.ashlar.master.leader.content;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.extent.Staging;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.AllocateChunks;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.protocol.message.ExtentCommand.SetFilePolicy;

/** Adds the leader's choice of placement groups to commands that allocate new chunks. */
public final class ExtentAllocations {
  private ExtentAllocations() {}

  public static Command fill(Command.Extension command, Metadata metadata, GroupChooser chooser)
      throws AshlarException {
    return switch (command) {
      case AllocateChunks a ->
          new AllocateChunks(
              a.inode(),
              a.epoch(),
              placed(a.allocation(), chooser, true),
              a.discardSlots(),
              a.reservation());
      case CommitFiles c -> c.withNext(placedIfPossible(c.next(), metadata, chooser));
      case ExtentCommand.Transition t -> {
        try {
          var _ = placed(Allocation.of(t.change().policy(), 0, 1, true), chooser, true);
        } catch (AshlarException e) {
          // CONFLICT is not retried, so the job does not wait for disks. Its next pass tries again.
          throw new AshlarException(ErrorCode.CONFLICT, String.valueOf(e.getMessage()), e);
        }

        yield t;
      }
      case SetFilePolicy p -> {
        // A policy that cannot be placed would make the file unwritable.
        var _ = placed(Allocation.of(p.policy(), 0, 1, true), chooser, true);
        yield p;
      }
      default -> command;
    };
  }

  /** Places a commit's follow-up allocation if it can, since the commit must not fail or wait. */
  private static Allocation placedIfPossible(
      Allocation a, Metadata metadata, GroupChooser chooser) {
    try {
      return metadata.noSpace(a).isEmpty() ? placed(a, chooser, false) : Allocation.NONE;
    } catch (AshlarException e) {
      return Allocation.NONE;
    }
  }

  /** An invalid allocation is left unchanged, for the state machine to reject. */
  private static Allocation placed(Allocation a, GroupChooser chooser, boolean mayWait)
      throws AshlarException {
    if (a.count() < 1 || a.count() > Staging.MAX_CHUNKS) {
      return a;
    }
    try {
      return a.withGroups(chooser.groups(Inodes.policy(a.policy()), a, mayWait));
    } catch (Refusal invalidPolicy) {
      return a;
    }
  }
}
