package dev.ashlar.master.state;

import dev.ashlar.master.state.access.CommandGuard;
import dev.ashlar.master.state.attribute.Attributes;
import dev.ashlar.master.state.bucket.ArchiveGuard;
import dev.ashlar.master.state.catalog.VolumeFileGuard;
import dev.ashlar.master.state.commit.FileCommits;
import dev.ashlar.master.state.content.ExtentCommands;
import dev.ashlar.master.state.content.Freezing;
import dev.ashlar.master.state.content.JournalCommands;
import dev.ashlar.master.state.content.WriterCommands;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.lease.ChangeLog;
import dev.ashlar.master.state.migration.Level1;
import dev.ashlar.master.state.migration.OldClones;
import dev.ashlar.master.state.migration.OldCommits;
import dev.ashlar.master.state.namespace.Namespace;
import dev.ashlar.master.state.object.ObjectCommands;
import dev.ashlar.master.state.posix.Delegations;
import dev.ashlar.master.state.posix.PosixCommands;
import dev.ashlar.master.state.protection.ProtectionGuard;
import dev.ashlar.master.state.protection.ReplicaGuard;
import dev.ashlar.master.state.protection.StoreGuard;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.volume.AttachmentCommands;
import dev.ashlar.master.state.volume.StoreCommands;
import dev.ashlar.master.state.volume.VolumeCommands;
import dev.ashlar.master.state.volume.VolumeMoves;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.VolumeCommand;
import java.util.Objects;
import java.util.function.Function;

/**
 * Passes a client's command through the guards that bind every sender, and to the class that
 * applies it.
 */
final class ClientCommands {
  private ClientCommands() {}

  /** Applies a client's command that is known not to be a retry. */
  static Message apply(Changes c, long client, Command command) {
    Footprint footprint = Declarations.footprint(command);
    ProtectionGuard.requireAllowed(c, command, footprint.changed());
    new StoreGuard(c).requireAllowed(command);
    new ArchiveGuard(c).requireAllowed(command, footprint.changed());
    ReplicaGuard replicas = new ReplicaGuard(c);
    if (ProtectionGuard.isIgnored(c, command) || replicas.isIgnored(command)) {
      return new MasterReply.Done();
    }
    replicas.requireAllowed(command, footprint.changed());
    new VolumeFileGuard(c).requireAllowed(command);
    DirectoryEntries names = new DirectoryEntries(c);
    Namespace namespace = new Namespace(c, names);
    WriterCommands writers = new WriterCommands(c, names);
    FileCommits commits = new FileCommits(c, names, client, ClientCommands::applyDelegated);
    OldCommits old = new OldCommits(c, names, client, commits);
    Message reply =
        switch (command) {
          case Command.OpenSession _ -> new MasterReply.Done();
          case Command.CloseSession _ -> new MasterReply.Done();
          case Command.Mkdir m -> namespace.mkdirForClient(m);
          case Command.Create m -> writers.create(client, m);
          case Command.Mknod m -> writers.mknod(m);
          case Command.Stage m -> writers.stage(client, m);
          case Command.AcquireLease m -> writers.acquire(client, m.inode());
          case CommitFiles m -> commits.apply(m);
          case Command.Allocate m -> new Level1(c).allocate(client, m);
          case Command.Commit m -> old.commit(m);
          case Command.CommitPack m -> old.commit(m);
          case ExtentCommand.CommitExtents m -> old.commit(m);
          case PosixCommand.CommitSmallFiles m -> old.commit(m);
          case Command.ReleaseLease m -> writers.release(client, m);
          case Command.BreakLease m -> writers.breakLease(m);
          case Command.Truncate m -> writers.truncate(client, m);
          case ExtentCommand.CloneRange m when OldClones.applies(c) ->
              OldClones.apply(c, client, m);
          case ExtentCommand.Freeze m -> new Freezing(c, names).freeze(m);
          case ExtentCommand.ReplaceSnapshot m -> new Freezing(c, names).replace(m);
          case ExtentCommand.UnlinkStoreFiles m -> namespace.unlinkStoreFiles(m);
          case ExtentCommand m -> new ExtentCommands(c).apply(client, m);
          case JournalCommand.OpenJournal m -> new JournalCommands(c).open(client, m);
          case Command.Unlink m ->
              new VolumeMoves(c, names).tryUnlink(m) ? new MasterReply.Done() : namespace.unlink(m);
          case VolumeCommand m -> new VolumeCommands(c, names).apply(m);
          case AttachmentCommand m -> new AttachmentCommands(c, names, client).apply(m);
          case StoreCommand m -> new StoreCommands(c, names).apply(m);
          case Command.Guarded _ -> throw Preconditions.unguardable(command);
          case Command.Detach m -> namespace.detach(m);
          case Command.Rmdir m -> namespace.rmdir(m);
          case Command.Rename m -> namespace.rename(m);
          case Command.Symlink m -> namespace.symlink(m);
          case Command.HardLink m -> namespace.hardLink(m);
          case Command.SetAttr m -> new Attributes(c).set(m);
          case Command.SetXattr m -> new Attributes(c).setXattr(m);
          case Command.RemoveXattr m -> new Attributes(c).removeXattr(m);
          case ObjectCommand m -> new ObjectCommands(c, names).apply(m);
          case TreeCommand.CreateSnapshotSet m ->
              new SnapshotSets(c, part -> apply(c, client, part)).create(m);
          case TreeCommand m -> new TreeCommands(c).apply(m);
          case PosixCommand m -> new PosixCommands(c, writers, namespace).apply(client, m);
        };
    ChangeLog.record(c, client, footprint.event(), names.takeChanges());
    return reply;
  }

  /** Applies a command that the holder of a delegation has queued in a pack. */
  static void applyDelegated(Changes c, long client, CommitFiles.Delegated operation, long timeNs) {
    Command command = Objects.requireNonNull(operation.command());
    CommandGuard guard = CommandGuard.ifRestricted(c, client);
    Function<Command, Message> execute = permitted -> apply(c, client, permitted);
    new Delegations(c)
        .apply(
            client,
            operation,
            timeNs,
            Declarations.delegations(command),
            () -> {
              var _ =
                  guard == null
                      ? execute.apply(command)
                      : guard.apply(
                          command, () -> Declarations.of(command).permit(guard, command), execute);
            });
  }
}
