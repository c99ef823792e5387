package dev.ashlar.master.state;

import dev.ashlar.master.state.LogCommand.ClientCommand;
import dev.ashlar.master.state.access.CommandGuard;
import dev.ashlar.master.state.access.RevocationTable;
import dev.ashlar.master.state.content.BlockCommands;
import dev.ashlar.master.state.content.ExtentCommands;
import dev.ashlar.master.state.content.FileCommits;
import dev.ashlar.master.state.content.Freezing;
import dev.ashlar.master.state.content.JournalCommands;
import dev.ashlar.master.state.content.LossCommands;
import dev.ashlar.master.state.content.Parts;
import dev.ashlar.master.state.content.WriterCommands;
import dev.ashlar.master.state.extent.Reclamation;
import dev.ashlar.master.state.migration.Level1;
import dev.ashlar.master.state.migration.LevelRaise;
import dev.ashlar.master.state.migration.OldClones;
import dev.ashlar.master.state.migration.OldCommits;
import dev.ashlar.master.state.namespace.Attributes;
import dev.ashlar.master.state.namespace.DirectoryEntries;
import dev.ashlar.master.state.namespace.Namespace;
import dev.ashlar.master.state.object.AccessKeyTable;
import dev.ashlar.master.state.object.ArchiveGuard;
import dev.ashlar.master.state.object.ObjectCommands;
import dev.ashlar.master.state.posix.ChangeLog;
import dev.ashlar.master.state.posix.Delegations;
import dev.ashlar.master.state.posix.LeaseGrace;
import dev.ashlar.master.state.posix.PosixCommands;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.master.state.tree.ProtectionCommands;
import dev.ashlar.master.state.tree.ProtectionGuard;
import dev.ashlar.master.state.tree.ReplicaGuard;
import dev.ashlar.master.state.tree.SafetySnapshots;
import dev.ashlar.master.state.tree.SnapshotCommands;
import dev.ashlar.master.state.tree.SnapshotSets;
import dev.ashlar.master.state.tree.StoreGuard;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.TreeCommand;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * The replicated state machine, which applies one log command at a time to the store. It is
 * deterministic: the same log produces the same store, byte for byte. No call depends on an earlier
 * one except through the store. It is used only by the apply thread.
 */
public final class MetadataState {
  private final int budget;
  private final AppliedChanges applied = new AppliedChanges();

  public MetadataState() {
    this(Changes.ENTRY_BUDGET);
  }

  /** All masters of a cluster must have the same {@link Changes#budget}. Tests use a small one. */
  public MetadataState(int budget) {
    this.budget = budget;
  }

  public AppliedChanges applied() {
    return applied;
  }

  /**
   * Applies one command.
   *
   * @param timeNs the time of the log entry; raised to that of the previous command if it is
   *     slightly earlier
   * @return a MasterReply or Failure. Its chunk locations have disks but no addresses or valid
   *     tokens; see {@code ChunkLocator#completeReply}
   * @throws RuntimeException only for a bug or a broken store; the transaction must then not be
   *     committed and the process must stop
   */
  public Message apply(WriteTxn txn, LogCommand command, long timeNs) {
    List<Changes> attempts = new ArrayList<>(2);
    Supplier<Changes> begin =
        () -> {
          Changes changes = begin(txn, timeNs);
          attempts.add(changes);
          changes.owner(Continuations.ownerOf(command));
          if (command instanceof AccessCommand.Authenticated a) {
            changes.caller(a.caller(), a.role());
          }
          return changes;
        };
    Message reply =
        switch (command) {
          case ClientCommand c -> Sessions.apply(new Tables(txn), c, null, begin);
          case AccessCommand.Authenticated a ->
              Sessions.apply(new Tables(txn), a.command(), a.caller(), begin);
          default -> decide(begin, changes -> applyLeaderCommand(changes, command));
        };
    if (!attempts.isEmpty()) {
      applied.record(attempts.getLast());
    }
    return reply;
  }

  /** Starts the changes of one command. */
  public Changes begin(WriteTxn txn, long timeNs) {
    return new Changes(txn, timeNs, budget, Level1::new);
  }

  /** Runs a command. A {@link Refusal} rolls back everything except the advance of time. */
  static Message decide(Supplier<Changes> begin, Function<Changes, Message> decision) {
    return decide(begin, decision, (changes, reply) -> {});
  }

  /**
   * @param decision writes the changes of the command and returns its reply
   * @param after writes the changes that apply whether or not the command was refused
   */
  static Message decide(
      Supplier<Changes> begin,
      Function<Changes, Message> decision,
      BiConsumer<Changes, Message> after) {
    Changes changes = begin.get();
    Message reply;
    try {
      reply = decision.apply(changes);
    } catch (Refusal refusal) {
      changes.rollBack();
      changes = begin.get();
      reply = changes.reply(refusal);
    }
    changes.accept();
    after.accept(changes, reply);
    changes.flush();
    return changes.isUnfinished() ? Continuations.UNFINISHED : reply;
  }

  /** Applies a client's command that is known not to be a retry. */
  static Message applyClientCommand(Changes c, long client, Command command) {
    Footprint footprint = Declarations.footprint(command);
    ProtectionGuard.requireAllowed(c, command, footprint.changed());
    new StoreGuard(c).requireAllowed(command);
    new ArchiveGuard(c).requireAllowed(command, footprint.changed());
    ReplicaGuard replicas = new ReplicaGuard(c);
    if (ProtectionGuard.isIgnored(c, command) || replicas.isIgnored(command)) {
      return new MasterReply.Done();
    }
    replicas.requireAllowed(command, footprint.changed());
    DirectoryEntries names = new DirectoryEntries(c);
    Namespace namespace = new Namespace(c, names);
    WriterCommands writers = new WriterCommands(c, names);
    FileCommits commits = new FileCommits(c, names, client, MetadataState::applyDelegated);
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
          case Command.Unlink m -> namespace.unlink(m);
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
              new SnapshotSets(c, part -> applyClientCommand(c, client, part)).create(m);
          case TreeCommand m -> new SnapshotCommands(c).apply(m);
          case PosixCommand m -> new PosixCommands(c, writers, namespace).apply(client, m);
        };
    ChangeLog.record(c, client, footprint.event(), names.takeChanges());
    return reply;
  }

  /** Applies a command that the holder of a delegation has queued in a pack. */
  static void applyDelegated(Changes c, long client, CommitFiles.Delegated operation, long timeNs) {
    Command command = Objects.requireNonNull(operation.command());
    CommandGuard guard = CommandGuard.ifRestricted(c, client);
    Function<Command, Message> execute = permitted -> applyClientCommand(c, client, permitted);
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

  private static Message applyLeaderCommand(Changes c, LogCommand command) {
    ClusterCommands cluster = new ClusterCommands(c);
    GroupCommands groups = new GroupCommands(c);
    switch (command) {
      case ClientCommand _, AccessCommand.Authenticated _ ->
          throw new IllegalArgumentException("A client's command is not one of the leader's own");
      case LogCommand.InitCluster m -> cluster.init(m);
      case ContentLogCommand.InitAtLevel m -> cluster.init(m);
      case ContentLogCommand.RaiseLevel m -> LevelRaise.apply(c, m.level());
      case ContentLogCommand.Migrate m -> new Level1(c).migrateStep(m.rows());
      case ContentLogCommand.ReclaimExtents m -> m.batches().forEach(new Reclamation(c)::reclaim);
      case ContentLogCommand.PurgeFiles m -> new Reclamation(c).purge(m.inodes());
      case ContentLogCommand.CountUsage _ -> UsageLedger.countMore(c);
      case ContentLogCommand.RetainFiles m -> m.files().forEach(new SnapshotCommands(c)::retain);
      case ContentLogCommand.RetireDeleted m -> new Reclamation(c).retire(m.inodes());
      case ContentLogCommand.KeepOrigins m -> new Reclamation(c).keepOrigins(m.frozenFiles());
      case ContentLogCommand.EndLocks m -> new ProtectionCommands(c).endLocks(m.now(), m.due());
      case ContentLogCommand.DropParts m -> Arrays.stream(m.inodes()).forEach(new Parts(c)::drop);
      case ContentLogCommand.DropSafetySnapshots m ->
          Arrays.stream(m.ids()).forEach(new SafetySnapshots(c)::drop);
      case ContentLogCommand.SetMaxLock m -> m.max().store(c);
      case BackupLogCommand m -> new BackupCommands(c).apply(m);
      case ContentLogCommand.Continue _ -> {
        return Continuations.step(c);
      }
      case JournalLogCommand m -> {
        return new JournalCommands(c).apply(m);
      }
      case PosixLogCommand.Lapse m -> new LeaseGrace(c).setLapsed(m.clientLease(), true);
      case PosixLogCommand.DropLapsedHolds m -> new LeaseGrace(c).dropHolds(m);
      case PosixLogCommand.RecallDelegation m -> new Delegations(c).recall(m.end());
      case PosixLogCommand.RevokeDelegation m -> new Delegations(c).revokeIfStuck(m);
      case LogCommand.RegisterServer m -> cluster.registerServer(m);
      case LogCommand.RegisterDisk m -> cluster.registerDisk(m);
      case LogCommand.SetDiskState m -> cluster.setDiskState(m);
      case LogCommand.SetDiskSite m -> c.put(m.site().key(), m.site());
      case LogCommand.UpdateLedger m -> cluster.updateLedger(m);
      case DiskRecordCommand m -> new DiskRecordCommands(c).apply(m);
      case LogCommand.AddTokenKey m -> cluster.addTokenKey(m);
      case AccessCommand.Revoke m -> {
        return RevocationTable.revoke(c, m.name(), m.issuedUntilMs());
      }
      case AccessCommand.RevokeHost m -> {
        LifecycleCommands.requireSameHost(c, m.host());
        return RevocationTable.revoke(c, m.host().name(), m.issuedUntilMs());
      }
      case AccessCommand.NoteCredentials m -> {
        m.dropped().forEach(name -> c.delete(Table.SEEN_CREDENTIALS.key(name)));
        m.seen().forEach(seen -> c.put(Table.SEEN_CREDENTIALS.key(seen.name()), seen));
      }
      case AccessCommand.RemoveRestoredKey m -> AccessKeyTable.remove(c, m.id());
      case AccessCommand.RestoreLocks m ->
          m.commands().forEach(lock -> LockReplay.apply(c, lock, m.now()));
      case LogCommand.SetPolicy m -> cluster.setPolicy(m);
      case LogCommand.SetPeakCapacity m -> cluster.setPeakCapacity(m);
      case LogCommand.SetModes m -> LifecycleCommands.setModes(c, m);
      case LogCommand.SetHostModes m -> {
        LifecycleCommands.requireSameHost(c, m.host());
        LifecycleCommands.setModes(c, m.modes());
      }
      case LogCommand.EndMaintenance m -> LifecycleCommands.endMaintenance(c, m);
      case LogCommand.CreateGroup m -> groups.create(m);
      case LogCommand.ComputeDigests m -> {
        return GroupDigests.compute(c, m);
      }
      case LogCommand.StartReplacement m -> groups.start(m);
      case LogCommand.CancelReplacement m -> groups.cancel(m);
      case LogCommand.DropReplacement m -> groups.drop(m);
      case LogCommand.FinishReplacement m -> groups.finish(m);
      case LogCommand.BlocksRebuilt m -> new BlockCommands(c).rebuilt(m);
      case LogCommand.BlocksMissing m -> new BlockCommands(c).missing(m);
      case ContentLogCommand.CorrectParity m -> new BlockCommands(c).correctParity(m.correction());
      case ContentLogCommand.BlockSalvaged m -> new LossCommands(c).salvaged(m.result());
      case ContentLogCommand.AcceptLosses m -> new LossCommands(c).accept(m);
      case LogCommand.DeletionsDone m -> new BlockCommands(c).deleted(m);
      case LogCommand.CloseLeases m -> Sessions.closeLeases(c, m.epochs());
      case LogCommand.ExpireSessions m -> Sessions.expire(c, m.clients());
      case LogCommand.RegisterMaster m -> Roster.register(c, m);
      case HistoryCommand m -> HistoryTable.apply(c, m);
      case AlertCommand m -> AlertTables.apply(c, m);
      case LogCommand.AppendTimeSeries m -> TimeSeriesTable.append(c, m.points());
      case LogCommand.RetireMaster m -> Roster.retire(c, m);
      case LogCommand.DropOrphan m -> new Level1(c).dropOrphan(m.inode());
      case LogCommand.Tick _ -> {}
    }
    return new MasterReply.Done();
  }
}
