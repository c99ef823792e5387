package dev.ashlar.master.leader;

import dev.ashlar.master.journal.JournalService;
import dev.ashlar.master.leader.content.ExtentAllocations;
import dev.ashlar.master.leader.content.StageAllocations;
import dev.ashlar.master.leader.content.WritableGroups;
import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.SpacePressure;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.query.SpaceHolders;
import dev.ashlar.master.state.catalog.StoreTable;
import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.StoreFileRow;
import java.util.Optional;

/**
 * Fills in the placement groups of commands during one term, or offers a narrower code.
 * Thread-safe.
 */
public record Allocator(
    Metadata metadata,
    LivenessTracker liveness,
    WritableGroups groups,
    BackupService backups,
    SafetySnapshotExpiry safetySnapshots,
    JournalService journals,
    DeletionWait deletions,
    KeptVolumeWait keptVolumes,
    VolumeGarbageWait garbage) {

  /** Whether a command must pass {@link #fill} before it is proposed. */
  public static boolean needsPlacement(Command command) {
    return switch (command) {
      case CommitFiles m -> m.next().count() != 0;
      case Command.Stage _,
          ExtentCommand.AllocateChunks _,
          ExtentCommand.SetFilePolicy _,
          ExtentCommand.Transition _,
          JournalCommand.OpenJournal _ ->
          true;
      default -> false;
    };
  }

  /**
   * Fills in the fields of a command that the leader chooses. May block while groups are created,
   * so it must not run on a network thread. A failure is retried after a read barrier, because a
   * leader that was deposed unknowingly would reject on stale state.
   *
   * @param acceptsNarrow whether the client can follow an offer of a narrower code
   */
  public Command fill(Command command, boolean acceptsNarrow) throws AshlarException {
    keptVolumes.sample();
    if (command instanceof ExtentCommand.AllocateChunks a) {
      groups.probeServersOf(a.allocation().avoidGroups());
      if (a.detour() != null) {
        long[] slowDisks = a.detour().slowDisks();
        return ExtentAllocations.fill(
            a,
            metadata,
            (policy, chunks, _) -> groups.detour(policy, chunks, slowDisks, acceptsNarrow));
      }
    }
    try {
      Command placed = place(command, acceptsNarrow);
      if (command instanceof ExtentCommand.AllocateChunks a
          ? !a.allocation().useReserve()
          : command instanceof Command.Stage m && m.chunks() > 0) {
        garbage.notePlaced();
      }
      return placed;
    } catch (AshlarException e) {
      metadata.barrier();
    }
    try {
      return place(command, acceptsNarrow);
    } catch (AshlarException e) {
      throw refusal(command, acceptsNarrow, e);
    }
  }

  private Command place(Command command, boolean acceptsNarrow) throws AshlarException {
    return switch (command) {
      case JournalCommand.OpenJournal m -> journals.fill(m);
      // These write no data. They only require that their policy can be placed.
      case ExtentCommand.SetFilePolicy m -> ExtentAllocations.fill(m, metadata, groups::groups);
      case ExtentCommand.Transition m -> ExtentAllocations.fill(m, metadata, groups::groups);
      case Command.Extension m ->
          ExtentAllocations.fill(
              m,
              metadata,
              (policy, a, mayWait) -> {
                if (acceptsNarrow) {
                  groups.refuseIfNarrowIsSafer(policy, a.useReserve());
                }
                // Only the job writes an index, and always with the reserve.
                StoreFileRow file =
                    a.useReserve()
                        ? metadata
                            .read(t -> Optional.ofNullable(new StoreTable(t).file(inodeOf(m))))
                            .orElse(null)
                        : null;
                return file != null && file.kind() == StoreFileRow.Kind.INDEX
                    ? groups.groupsOfIndex(policy, a, mayWait, file)
                    : groups.groups(policy, a, mayWait);
              });
      case Command.Stage m -> new StageAllocations(metadata, groups).fill(m, acceptsNarrow);
      default -> command;
    };
  }

  /** Tells the client what to do about a failed placement: wait, use a narrower code or give up. */
  private AshlarException refusal(Command command, boolean acceptsNarrow, AshlarException e)
      throws AshlarException {
    Allocation allocation =
        command instanceof ExtentCommand.AllocateChunks a ? a.allocation() : null;
    Policy policy =
        allocation != null
            ? Policies.of(allocation.policy())
            : command instanceof Command.Stage m
                ? new StageAllocations(metadata, groups).policy(m)
                : null;
    Topology ofClass = metadata.topology().ofClass(policy != null && policy.ssd());
    SpacePressure pressure = new SpacePressure(ofClass, liveness);
    boolean full = e.code() == ErrorCode.NO_SPACE && pressure.explainsRefusal();
    boolean useReserve = allocation != null && allocation.useReserve();
    if (full && backups.canFreeSpace()) {
      return new AshlarException(
          ErrorCode.RETRY, "The space that backups have pinned is being freed", e);
    }

    Optional<Policy> narrow =
        policy == null ? Optional.empty() : groups.narrower(policy, useReserve, acceptsNarrow);
    if (narrow.isPresent()) {
      return NarrowPolicy.offer(narrow.get(), e);
    }
    // Writers that use the reserve free space themselves, and decide how long they wait.
    if (e.code() == ErrorCode.NO_SPACE
        && policy != null
        && !useReserve
        && pressure.hasNearlyFullDisk()
        && deletions.shouldRetry()) {
      return new AshlarException(ErrorCode.RETRY, "The space of deleted data is being freed", e);
    }
    // Also while disks are absent, because the cluster would have had room without the snapshots.
    if (e.code() == ErrorCode.NO_SPACE
        && pressure.hasNearlyFullDisk()
        && safetySnapshots.canFreeSpace(policy != null && policy.ssd())) {
      return new AshlarException(
          ErrorCode.RETRY, "The space that safety snapshots keep is being freed", e);
    }
    if (full && !useReserve && pressure.isShort() && keptVolumes.shouldRetry()) {
      return new AshlarException(ErrorCode.RETRY, "The space of removed volumes is being freed", e);
    }
    // A volume goes on in the reserve, and waits for its garbage by itself.
    if (full && !useReserve && !writesVolume(command) && garbage.shouldRetry()) {
      return new AshlarException(ErrorCode.RETRY, "The garbage of volumes is being removed", e);
    }
    if (full) {
      String holders = metadata.read(SpaceHolders::describe);
      return new AshlarException(e.code(), e.getMessage() + holders, e);
    }
    return e;
  }

  private boolean writesVolume(Command command) {
    return metadata.read(t -> new VolumeTable(t).file(inodeOf(command)) != null);
  }

  /** The file that gets the space; 0 for a new one. */
  private static long inodeOf(Command command) {
    return switch (command) {
      case ExtentCommand.AllocateChunks m -> m.inode();
      case CommitFiles m -> m.inode();
      case JournalCommand.OpenJournal m -> m.inode();
      default -> 0;
    };
  }
}
