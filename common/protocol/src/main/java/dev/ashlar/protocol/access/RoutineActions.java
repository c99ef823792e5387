package dev.ashlar.protocol.access;

import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import org.jspecify.annotations.Nullable;

/** Tells which commands of a schedule or a replication round the history may record as routine. */
public final class RoutineActions {
  private RoutineActions() {}

  /**
   * Whether the history trusts these credentials to call an action routine. A tenant must not be
   * able to keep the removal of snapshots out of sight.
   *
   * @param peer null in a cluster without credentials
   */
  public static boolean trusts(@Nullable PeerIdentity peer) {
    return peer == null || peer.role() != IdentityRole.CLIENT || !Caller.of(peer).isRestricted();
  }

  /**
   * Whether a sender may call this command routine. Only the handling of snapshots qualifies, so
   * that no sender can keep a change of a setting or the removal of a volume out of sight.
   */
  public static boolean covers(Command command) {
    return switch (command) {
      case TreeCommand.CreateSnapshot _,
          TreeCommand.CreateLockedSnapshot _,
          TreeCommand.DeleteSnapshot _,
          TreeCommand.LockSnapshot _,
          TreeCommand.HoldSnapshot _,
          TreeCommand.ReleaseSnapshot _,
          ExtentCommand.Freeze _ ->
          true;
      case ExtentCommand.UnlinkStoreFiles m ->
          m.unlinks().stream().allMatch(RoutineActions::covers);
      case Command.Unlink m -> isSnapshot(m.name()) && !m.name().startsWith(ObjectVersion.RESERVED);
      case Command.Rename m ->
          (isSnapshot(m.name()) || isTemporary(m.name()))
              && (isSnapshot(m.newName()) || isTemporary(m.newName()))
              && (isSnapshot(m.name()) || isSnapshot(m.newName()));
      case CommitFiles m ->
          m.files().stream()
              .map(CommitFiles.File::name)
              .allMatch(name -> name != null && isSnapshot(name.name()));
      default -> false;
    };
  }

  /**
   * Whether a command may put a new state in a volume's place. That is routine only for the
   * read-only copy of a replication, which the leader checks.
   */
  public static boolean replacesVolume(Command command) {
    return (command instanceof Command.Rename m && isTemporary(m.name()) && !m.noReplace())
        || (command instanceof VolumeCommand.PublishDraft draft && draft.log() != 0);
  }

  /** Whether an entry of the volumes' directory is a snapshot, or a file that stores snapshots. */
  private static boolean isSnapshot(String name) {
    return !VolumeFiles.isLive(name);
  }

  private static boolean isTemporary(String name) {
    return name.startsWith(VolumeFiles.TEMPORARY_PREFIX);
  }
}
