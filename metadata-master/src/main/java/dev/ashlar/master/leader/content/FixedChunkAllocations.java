package dev.ashlar.master.leader.content;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.content.LeaseTable;
import dev.ashlar.master.state.content.Staging;
import dev.ashlar.master.state.level1.Level1;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.protocol.message.FileType;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adds the leader's choice of placement groups to the commands of feature level 1 (Stage, Allocate
 * and CommitPack) before they are proposed.
 */
public record FixedChunkAllocations(Metadata metadata, WritableGroups groups) {
  private static final Logger LOG = LoggerFactory.getLogger(FixedChunkAllocations.class);
  private static final long ANY_GROUP = 1;
  private static final long NO_GROUP = 0;

  /**
   * @param acceptsNarrow whether the client can follow an offer of a narrower code
   */
  public Command fill(Command command, boolean acceptsNarrow) throws AshlarException {
    Policy policy = metadata.read(t -> placementPolicy(t, command));
    if (policy == null) {
      return withGroups(command, null);
    }
    if (command instanceof Command.Allocate a && metadata.read(t -> extendsAll(t, a, NO_GROUP))) {
      return replaceIfBetter(a, policy);
    }
    try {
      if (acceptsNarrow) {
        groups.refuseIfNarrowIsSafer(policy, false);
      }
      return withGroups(command, policy);
    } catch (AshlarException e) {
      if (command instanceof Command.CommitPack) {
        return withGroups(command, null); // commit anyway, without staging the next pack
      }
      if (groups.createMissing(policy, false)) {
        return withGroups(command, policy);
      }
      throw e.code() == ErrorCode.RETRY
          ? new AshlarException(ErrorCode.UNAVAILABLE, String.valueOf(e.getMessage()), e)
          : e;
    }
  }

  /** The policy for which a command needs placement groups, or null if it needs none. */
  public static @Nullable Policy placementPolicy(Tables t, Command command) throws AshlarException {
    return Refusal.checked(() ->
        switch (command) {
          case Command.Stage s when s.chunks() != 0 ->
              Inodes.policyFor(t, s.policyParent(), s.policy());
          case Command.Allocate a when a.count() > 0 && a.count() <= Staging.MAX_CHUNKS ->
              extendsAll(t, a, ANY_GROUP) ? null : filePolicy(t, a.inode());
          case Command.CommitPack c when c.next() -> filePolicy(t, c.inode());
          default -> null;
        });
  }

  /**
   * Returns null if the inode is not, or no longer, a file. A retried commit may find its pack
   * already created, and a writer whose lease was closed must get that error instead of NOT_FOUND.
   */
  private static @Nullable Policy filePolicy(Tables t, long inode) {
    InodeRow row = t.inode(inode);
    return row == null || row.attr().type() != FileType.FILE
        ? null
        : LeaseTable.writerPolicy(t, row.attr());
  }

  /** Whether an allocation would extend all existing chunks if the leader offered this group. */
  private static boolean extendsAll(Tables t, Command.Allocate a, long group) {
    return IntStream.range(0, a.count())
        .allMatch(i -> Level1.extendsChunk(t, a.inode(), a.first() + i, a.fresh(), group));
  }

  /** Replaces degraded chunks with new ones only if the new groups have all their disks. */
  private Command replaceIfBetter(Command.Allocate allocate, Policy policy) throws AshlarException {
    try {
      if (withGroups(allocate, policy) instanceof Command.Allocate better
          && groups.allDisksWritable(policy, better.groups())) {
        return better;
      }
    } catch (AshlarException e) {
      LOG.debug("No better place: {}", e.getMessage());
    }
    return withGroups(allocate, null);
  }

  /**
   * @param policy null to offer no groups
   */
  private Command withGroups(Command command, @Nullable Policy policy) throws AshlarException {
    long[] none = {};
    return switch (command) {
      case Command.Stage s ->
          new Command.Stage(
              s.policyParent(),
              s.mode(),
              s.uid(),
              s.gid(),
              s.policy(),
              s.chunks(),
              choose(policy, s.chunks(), none));
      case Command.Allocate a ->
          new Command.Allocate(
              a.inode(),
              a.epoch(),
              a.first(),
              a.count(),
              a.fresh(),
              a.avoidGroups(),
              choose(policy, a.count(), a.avoidGroups()));
      case Command.CommitPack c when c.next() ->
          new Command.CommitPack(
              c.inode(),
              c.epoch(),
              c.chunks(),
              c.files(),
              c.moves(),
              policy != null,
              policy == null ? none : choose(policy, 1, none));
      default -> command;
    };
  }

  /** An invalid count gets no groups, and is left for the state machine to reject. */
  private long[] choose(@Nullable Policy policy, int count, long[] avoid) throws AshlarException {
    return policy == null || count < 1 || count > Staging.MAX_CHUNKS
        ? new long[Math.clamp(count, 0, Staging.MAX_CHUNKS)]
        : groups.choose(
            policy, new Allocation(policy.toString(), 0, count, false, avoid, new long[0]));
  }
}
