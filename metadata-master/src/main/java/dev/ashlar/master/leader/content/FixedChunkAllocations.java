package dev.ashlar.master.leader.content;

import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.state.content.LeaseTable;
import dev.ashlar.master.state.content.Staging;
import dev.ashlar.master.state.level1.Level1;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.FileType;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Adds the leader's choice of placement groups to the commands of feature level 1 (Stage, Allocate
 * and CommitPack) before they are proposed. An instance reads one transaction.
 */
@NullMarked
public final class FixedChunkAllocations {
  private static final long ANY_GROUP = 1;

  private final Tables t;

  public FixedChunkAllocations(ReadTxn txn) {
    t = new Tables(txn);
  }

  /**
   * The policy for which this command needs placement groups chosen before it is proposed, or null
   * if it needs none.
   */
  public @Nullable Policy placementPolicy(Command command) throws AshlarException {
    return Refusal.checked(() ->
        switch (command) {
          case Command.Stage s when s.chunks() != 0 ->
              Inodes.policyFor(t, s.policyParent(), s.policy());
          case Command.Allocate a when a.count() > 0 && a.count() <= Staging.MAX_CHUNKS ->
              needsGroups(a) ? filePolicy(a.inode()) : null;
          case Command.CommitPack c when c.next() -> filePolicy(c.inode());
          default -> null;
        });
  }

  /**
   * Returns null if the inode is not, or no longer, a file. A retried commit may find its pack
   * already created, and a writer whose lease was closed must get that error instead of NOT_FOUND.
   */
  private @Nullable Policy filePolicy(long inode) {
    InodeRow row = t.inode(inode);
    return row == null || row.attr().type() != FileType.FILE
        ? null
        : LeaseTable.writerPolicy(t, row.attr());
  }

  private boolean needsGroups(Command.Allocate a) {
    for (int i = 0; i < a.count(); i++) {
      if (!Level1.extendsChunk(t, a.inode(), a.first() + i, a.fresh(), ANY_GROUP)) {
        return true;
      }
    }
    return false;
  }

  /** Whether an allocation could extend the existing chunks, even if new ones would be better. */
  public boolean canExtendExisting(Command command) {
    if (!(command instanceof Command.Allocate a)) {
      return false;
    }
    for (int i = 0; i < a.count(); i++) {
      if (!Level1.extendsChunk(t, a.inode(), a.first() + i, a.fresh(), 0)) {
        return false;
      }
    }
    return true;
  }

  /**
   * Fills in the placement groups of a command.
   *
   * @param policy the result of {@link #placementPolicy}
   * @throws AshlarException see {@link Placement#choose}
   */
  public static Command fill(
      Command command, @Nullable Policy policy, Placement placement, RandomGenerator random)
      throws AshlarException {
    return switch (command) {
      case Command.Stage s ->
          new Command.Stage(
              s.policyParent(),
              s.mode(),
              s.uid(),
              s.gid(),
              s.policy(),
              s.chunks(),
              chosen(policy, s.chunks(), new long[0], placement, random));
      case Command.Allocate a ->
          new Command.Allocate(
              a.inode(),
              a.epoch(),
              a.first(),
              a.count(),
              a.fresh(),
              a.avoidGroups(),
              chosen(policy, a.count(), a.avoidGroups(), placement, random));
      case Command.CommitPack c when c.next() ->
          withNextGroups(
              c, policy == null ? new long[0] : chosen(policy, 1, new long[0], placement, random));
      default -> command;
    };
  }

  /**
   * Returns the commit with these groups for the next pack. With no groups, it stages no next pack.
   */
  public static Command.CommitPack withNextGroups(Command.CommitPack c, long[] groups) {
    return new Command.CommitPack(
        c.inode(), c.epoch(), c.chunks(), c.files(), c.moves(), groups.length > 0, groups);
  }

  private static long[] chosen(
      @Nullable Policy policy, int count, long[] avoid, Placement placement, RandomGenerator random)
      throws AshlarException {
    if (policy == null || count < 1 || count > Staging.MAX_CHUNKS) {
      return new long[Math.clamp(count, 0, Staging.MAX_CHUNKS)];
    }
    return placement.of(policy).choose(policy, count, avoid, random);
  }
}
