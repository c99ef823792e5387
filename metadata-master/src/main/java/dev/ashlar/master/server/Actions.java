package dev.ashlar.master.server;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.cluster.AlertTables;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.internal.notify.NotifyTarget;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.FeatureRequest;
import dev.ashlar.protocol.message.JournalRequest;
import dev.ashlar.protocol.message.LossRequest;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.MonitorRequest;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.protocol.message.RecoveryRequest;
import dev.ashlar.protocol.message.ScrubRequest;
import dev.ashlar.protocol.message.SecurityRequest;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeSnapshotRow;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Describes requests in plain words, for the history and the audit log.
 *
 * @param reply the answer to a command; else null
 */
record Actions(Metadata metadata, @Nullable Message reply) {
  private static final String BYPASSING = " with the bypass of governance mode";
  private static final Map<String, String> SETTINGS =
      Map.of(
          ObjectCommand.XATTR_PREFIX + "policy", "bucket policy",
          ObjectCommand.XATTR_PREFIX + "acl", "public S3 ACL",
          ObjectCommand.XATTR_PREFIX + "public-access-block", "public access block");

  /** What the sender has done, or null for a request that the history leaves out. */
  @Nullable String describe(Message request) {
    return switch (request) {
      case MasterRequest.Submit m -> describeCommand(m.command().unguarded());
      case AdminRequest m -> "ran '" + m.commandLine() + "'";
      case FeatureRequest.Upgrade _ -> "ran 'upgrade'";
      case ScrubRequest.Start _ -> "started a scrub";
      case JournalRequest.SalvageJournal m -> "salvaged the journal of " + path(m.inode());
      case LossRequest.NoteOutcome m ->
          (m.accepted() ? "accepted the loss of " : "repaired ")
              + Plural.of(m.bytes(), "byte")
              + " in "
              + Plural.of(m.files(), "file")
              + (m.files() == 0 ? "" : (m.files() == 1 ? ": " : ", among them ") + m.firstPath());
      case RecoveryRequest.Accept _, RecoveryRequest.AcceptRecovery _ ->
          "accepted metadata that is older than the disks";
      case RecoveryRequest.Purge _, RecoveryRequest.PurgeRecovery _ ->
          "purged the blocks that the metadata does not know";
      case SecurityRequest.RotateKeys _ -> "replaced the keys that sign block tokens";
      case SecurityRequest.Revoke m -> "revoked the credentials of " + m.name();
      case SecurityRequest.RevokeHost m -> "revoked the credentials of " + m.host().name();
      case MonitorRequest.GetConsole m when m.login() -> "asked for a login to the console";
      case AlertRequest.AddTarget m -> "added notifications to " + stored(m.target());
      case AlertRequest.ConfigureTarget m -> "configured notifications to " + stored(m.target());
      case AlertRequest.RemoveTarget m -> "removed target " + m.id() + " of the notifications";
      case AlertRequest.NameCluster m -> "named the cluster '" + m.name() + "'";
      case AlertRequest.Acknowledge m ->
          (m.undo() ? "withdrew the acknowledgement of " : "acknowledged ")
              + m.acknowledgement().describe();
      default -> null;
    };
  }

  private String stored(NotifyTarget target) {
    return metadata
        .read(t -> new AlertTables(t).find(target))
        .map(row -> row.target().describe())
        .orElse("a target");
  }

  private @Nullable String describeCommand(Command command) {
    return switch (command) {
      case TreeCommand.SetQuota m ->
          "set the quota of %s to %s and %s"
              .formatted(
                  path(m.directory()), limit(m.maxBytes(), "byte"), limit(m.maxFiles(), "file"));
      case ObjectCommand.CreateAccessKey m -> "created the S3 key " + m.key().id();
      case ObjectCommand.CreateLimitedKey m -> describeCommand(m.key());
      case ObjectCommand.SetLimitedBucketLock m -> describeCommand(m.lock());
      case TreeCommand.SetReplicatedQuota m -> describeCommand(m.quota());
      case ObjectCommand.RemoveAccessKey m -> "removed the S3 key " + m.id();
      case TreeCommand.CreateSnapshot m -> snapshot("created", m.directory(), m.name());
      case TreeCommand.CreateLockedSnapshot m ->
          snapshot("created and locked", m.directory(), m.snapshot().name());
      case TreeCommand.DeleteSnapshot m -> snapshot("removed", m.directory(), m.name());
      case TreeCommand.LockSnapshot m -> snapshot("locked", m.directory(), m.name());
      case TreeCommand.HoldSnapshot m ->
          snapshot("placed the hold " + m.holder() + " on", m.directory(), m.name());
      case TreeCommand.ReleaseSnapshot m ->
          snapshot("released the hold " + m.holder() + " of", m.directory(), m.name());
      case TreeCommand.Demote m ->
          snapshot("made read-only the source of", m.directory(), m.round());
      case TreeCommand.Reinstate m ->
          snapshot("made writable the source of", m.directory(), m.round());
      case TreeCommand.RemoveSiteJob m -> "ended the replication job " + m.name();
      case TreeCommand.SetSchedule m -> schedule(m.directory(), m.volume(), m.everyMs());
      case TreeCommand.ConfigureSchedule m -> schedule(m.directory(), m.volume(), m.everyMs());
      case ObjectCommand.SetVersioning m ->
          (m.enabled() ? "enabled" : "suspended") + " the versioning of " + path(m.bucket());
      case ObjectCommand.SetBucketLock m -> "configured the object lock of " + path(m.bucket());
      case ObjectCommand.SetLifecycle m -> "changed the lifecycle rules of " + path(m.bucket());
      case ObjectCommand.Delete m when !m.version().isEmpty() ->
          "deleted the version "
              + m.version()
              + " of "
              + path(m.bucket())
              + "/"
              + m.key()
              + (m.bypassGovernance() ? BYPASSING : "");
      case ObjectCommand.SetLegalHold m when !m.on() ->
          "lifted the legal hold of " + path(m.inode());
      // Nothing else can weaken a retention.
      case ObjectCommand.SetRetention m when m.bypassGovernance() ->
          "changed the retention of " + path(m.inode()) + BYPASSING;
      case Command.SetXattr m -> setting("set", m.inode(), m.name());
      case Command.RemoveXattr m -> setting("removed", m.inode(), m.name());
      case Command.Unlink m when isOldVersion(m) ->
          "deleted the old version " + path(m.parent()) + "/" + m.name();
      case Command.Unlink m -> volume("removed", m.parent(), m.name());
      case Command.Rename m -> renameOfVolume(m);
      case VolumeCommand m ->
          reply instanceof VolumeReply.Changed changed ? describeChange(m, changed.volume()) : null;
      case AttachmentCommand.FenceVolume m when m.permit() == null ->
          ofVolume("detached by force", m.volume());
      case AttachmentCommand.Unfence m ->
          ofVolume("let " + m.client() + " write again", m.volume());
      case ExtentCommand.Freeze m ->
          volumes(
              "created",
              m.directory(),
              m.files().stream()
                  .limit(ExtentCommand.Freeze.MAX_FILES)
                  .map(ExtentCommand.Freeze.File::name));
      case ExtentCommand.UnlinkStoreFiles m ->
          volumes("removed", m.directory(), m.unlinks().stream().map(Command.Unlink::name));
      case CommitFiles m when !m.isPack() -> {
        CommitFiles.Name name = m.files().getFirst().name();
        yield name == null ? null : volume("created", name.parent(), name.name());
      }
      default -> null;
    };
  }

  /**
   * A volume without a row is a file, which has a temporary name before it appears and while it is
   * removed.
   */
  private @Nullable String renameOfVolume(Command.Rename m) {
    if (m.name().startsWith(VolumeFiles.TEMPORARY_PREFIX)) {
      return volume(
          m.noReplace() ? "created" : "rolled back or replaced", m.newParent(), m.newName());
    }
    if (m.newName().startsWith(VolumeFiles.TEMPORARY_PREFIX)) {
      return volume("removed", m.parent(), m.name());
    }
    String text = volume("renamed", m.parent(), m.name());
    return text == null
        ? null
        : text
            + " to "
            + (m.newParent() == m.parent() ? "" : path(m.newParent()) + "/")
            + m.newName();
  }

  private @Nullable String describeChange(VolumeCommand command, VolumeRow result) {
    if (command instanceof VolumeCommand.RollBackVolume m) {
      VolumeSnapshotRow snapshot = metadata.read(t -> new VolumeTable(t).snapshot(m.snapshot()));
      if (snapshot != null) {
        return "rolled back the volume %s to %s@%s%s"
            .formatted(result.name(), result.name(), snapshot.name(), kept(m.keep(), result));
      }
    }
    VolumeRow.Origin origin = result.origin();
    if (origin != null
        && (command instanceof VolumeCommand.CloneVolume
            || (command instanceof VolumeCommand.PublishDraft m && m.log() == 0))) {
      return "created the volume "
          + result.name()
          + " from "
          + origin.volumeName()
          + "@"
          + origin.snapshot();
    }
    String verb =
        switch (command) {
          case VolumeCommand.CreateVolume _, VolumeCommand.CloneVolume _ -> "created the volume";
          case VolumeCommand.PublishDraft m ->
              m.log() == 0 ? "created the volume" : "rolled back or replaced the volume";
          case VolumeCommand.RollBackVolume _ -> "rolled back or replaced the volume";
          case VolumeCommand.RenameVolume m when m.from() == VolumeRow.State.REMOVED ->
              "brought back the volume";
          case VolumeCommand.RenameVolume m -> "renamed the volume " + m.oldName() + " to";
          case VolumeCommand.RemoveVolume m when m.disposal() != VolumeCommand.Disposal.DISCARD ->
              "removed the volume";
          case VolumeCommand.RemoveVolume _ when result.removal() != null ->
              "freed the removed volume";
          case VolumeCommand.ConfigureVolume m
              when m.settings().sharedWriting() != m.expected().sharedWriting() ->
              (m.settings().sharedWriting() ? "let several clients" : "let only one client")
                  + " write the volume";
          default -> null;
        };
    String suffix = command instanceof VolumeCommand.PublishDraft m ? kept(m.keep(), result) : "";
    return verb == null ? null : verb + " " + result.name() + suffix;
  }

  private static String kept(VolumeCommand.@Nullable Keep keep, VolumeRow volume) {
    return keep == null ? "" : ", and kept its content as " + volume.name() + "@" + keep.name();
  }

  private @Nullable String ofVolume(String verb, long id) {
    VolumeRow volume = metadata.read(t -> new VolumeTable(t).find(id));
    return volume == null ? null : verb + " the volume " + volume.name();
  }

  private @Nullable String volumes(String verb, long directory, Stream<String> names) {
    String text =
        names
            .flatMap(name -> Stream.ofNullable(volume(verb, directory, name)))
            .collect(Collectors.joining(", "));
    return text.isEmpty() ? null : text;
  }

  /** Returns null for other files. */
  private @Nullable String volume(String verb, long directory, String name) {
    EntryRow volumes = metadata.read(t -> t.entry(Attr.ROOT, VolumeFiles.DIRECTORY.substring(1)));
    return volumes == null
            || volumes.inode() != directory
            || name.startsWith(VolumeFiles.TEMPORARY_PREFIX)
        ? null
        : verb + " the " + kind(name) + " " + name;
  }

  private static String kind(String name) {
    if (VolumeFiles.isReserved(name)) {
      return "store file";
    }
    return VolumeFiles.isLive(name) ? "volume" : "snapshot";
  }

  /** For a described command that may come in masses: the format of their count. Else null. */
  @Nullable String summary(Command command) {
    return switch (command) {
      case ObjectCommand.Delete m ->
          "deleted further versions (%d)" + (m.bypassGovernance() ? BYPASSING : "");
      case Command.Unlink m when isOldVersion(m) -> "deleted further versions (%d)";
      case Command.Unlink m when VolumeFiles.isReserved(m.name()) ->
          "removed further store files (%d)";
      case ExtentCommand.UnlinkStoreFiles _ -> "removed further sets of store files (%d)";
      case Command.Rename m when VolumeFiles.isReserved(m.name()) ->
          "renamed further store files (%d)";
      case ObjectCommand.SetLegalHold _ -> "lifted further legal holds (%d)";
      case ObjectCommand.SetRetention _ -> "changed further retentions (%d)" + BYPASSING;
      case Command.SetXattr m when isFile(m.inode()) -> "set further S3 ACLs (%d)";
      case Command.RemoveXattr m when isFile(m.inode()) -> "removed further S3 ACLs (%d)";
      default -> null;
    };
  }

  private static boolean isOldVersion(Command.Unlink m) {
    return m.name().startsWith(ObjectVersion.RESERVED + "-");
  }

  private boolean isFile(long inode) {
    InodeRow row = metadata.read(t -> t.inode(inode));
    return row == null || !row.attr().isDirectory();
  }

  private @Nullable String setting(String verb, long inode, String xattr) {
    String name = SETTINGS.get(xattr);
    return name == null ? null : verb + " the " + name + " of " + path(inode);
  }

  private String snapshot(String verb, long directory, String name) {
    return verb + " the snapshot " + name + " of " + path(directory);
  }

  private String schedule(long directory, String volume, long everyMs) {
    return (everyMs == 0 ? "ended" : "set")
        + " the snapshot schedule of "
        + (volume.isEmpty() ? path(directory) : "volume " + volume);
  }

  private static String limit(long count, String unit) {
    return count == 0 ? "unlimited " + unit + "s" : Plural.of(count, unit);
  }

  private String path(long inode) {
    return metadata.read(t -> Inodes.path(t, inode));
  }
}
