package dev.ashlar.master.leader.content;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.extent.Staging;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import org.jspecify.annotations.Nullable;

/** Adds the leader's choice of placement groups to a {@link Command.Stage}. */
public record StageAllocations(Metadata metadata, WritableGroups groups) {
  /**
   * @param acceptsNarrow whether the client can follow an offer of a narrower code
   */
  public Command fill(Command.Stage stage, boolean acceptsNarrow) throws AshlarException {
    Policy policy = policy(stage);
    if (policy == null) {
      return withGroups(stage, null);
    }
    try {
      if (acceptsNarrow) {
        groups.refuseIfNarrowIsSafer(policy, false);
      }
      return withGroups(stage, policy);
    } catch (AshlarException e) {
      if (groups.createMissing(policy, false)) {
        return withGroups(stage, policy);
      }
      throw e.code() == ErrorCode.RETRY
          ? new AshlarException(ErrorCode.UNAVAILABLE, String.valueOf(e.getMessage()), e)
          : e;
    }
  }

  /** The policy of the chunks that a command stages, or null if it stages none. */
  public @Nullable Policy policy(Command.Stage stage) throws AshlarException {
    return stage.chunks() == 0
        ? null
        : metadata.read(
            t -> Refusal.checked(() -> Inodes.policyFor(t, stage.policyParent(), stage.policy())));
  }

  /** An invalid count gets no groups, and is left for the state machine to reject. */
  private Command withGroups(Command.Stage s, @Nullable Policy policy) throws AshlarException {
    int count = s.chunks();
    long[] chosen =
        policy == null || count < 1 || count > Staging.MAX_CHUNKS
            ? new long[Math.clamp(count, 0, Staging.MAX_CHUNKS)]
            : groups.choose(policy, Allocation.of(policy.toString(), 0, count, false));
    return new Command.Stage(
        s.policyParent(), s.mode(), s.uid(), s.gid(), s.policy(), count, chosen);
  }
}
