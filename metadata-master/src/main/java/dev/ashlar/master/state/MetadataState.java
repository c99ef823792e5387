package dev.ashlar.master.state;

import dev.ashlar.master.state.access.RevocationTable;
import dev.ashlar.master.state.cluster.AlertTables;
import dev.ashlar.master.state.cluster.BackupCommands;
import dev.ashlar.master.state.cluster.ClusterCommands;
import dev.ashlar.master.state.cluster.DiskRecordCommands;
import dev.ashlar.master.state.cluster.GroupCommands;
import dev.ashlar.master.state.cluster.GroupDigests;
import dev.ashlar.master.state.cluster.HistoryTable;
import dev.ashlar.master.state.cluster.LifecycleCommands;
import dev.ashlar.master.state.cluster.Roster;
import dev.ashlar.master.state.cluster.TimeSeriesTable;
import dev.ashlar.master.state.content.BlockCommands;
import dev.ashlar.master.state.content.JournalCommands;
import dev.ashlar.master.state.content.LossCommands;
import dev.ashlar.master.state.content.Parts;
import dev.ashlar.master.state.extent.Reclamation;
import dev.ashlar.master.state.log.AccessCommand;
import dev.ashlar.master.state.log.AlertCommand;
import dev.ashlar.master.state.log.BackupLogCommand;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.DiskRecordCommand;
import dev.ashlar.master.state.log.HistoryCommand;
import dev.ashlar.master.state.log.JournalLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.log.LogCommand.ClientCommand;
import dev.ashlar.master.state.log.PosixLogCommand;
import dev.ashlar.master.state.migration.Level1;
import dev.ashlar.master.state.migration.LevelRaise;
import dev.ashlar.master.state.object.AccessKeyTable;
import dev.ashlar.master.state.posix.Delegations;
import dev.ashlar.master.state.posix.LeaseGrace;
import dev.ashlar.master.state.snapshot.ProtectionCommands;
import dev.ashlar.master.state.snapshot.SafetySnapshotCommands;
import dev.ashlar.master.state.snapshot.SnapshotCommands;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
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
          case ClientCommand c -> Sessions.apply(SnapshotView.tables(txn), c, null, begin);
          case AccessCommand.Authenticated a ->
              Sessions.apply(SnapshotView.tables(txn), a.command(), a.caller(), begin);
          default -> Decisions.decide(begin, changes -> applyLeaderCommand(changes, command));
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
      case ContentLogCommand.CountUsage _ -> UsageLedger.countMore(c, c.fileMaps()::put);
      case ContentLogCommand.RetainFiles m -> m.files().forEach(new SnapshotCommands(c)::retain);
      case ContentLogCommand.RetireDeleted m -> new Reclamation(c).retire(m.inodes());
      case ContentLogCommand.KeepOrigins m -> new Reclamation(c).keepOrigins(m.frozenFiles());
      case ContentLogCommand.EndLocks m -> new ProtectionCommands(c).endLocks(m.now(), m.due());
      case ContentLogCommand.DropParts m -> Arrays.stream(m.inodes()).forEach(new Parts(c)::drop);
      case ContentLogCommand.DropSafetySnapshots m ->
          Arrays.stream(m.ids()).forEach(new SafetySnapshotCommands(c)::drop);
      case ContentLogCommand.SetMaxLock m -> m.max().store(c);
      case BackupLogCommand m -> new BackupCommands(c).apply(m);
      case ContentLogCommand.Continue _ -> {
        return ContinuationSteps.step(c);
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

  /**
   * Prepares the rows of a backup for new masters: read-only, and without the old roster and pins.
   */
  public static void markRestored(WriteTxn txn, long backupTimeMs, long index) {
    Changes c = new MetadataState().begin(txn, SnapshotView.tables(txn).cluster().timeNs());
    c.keys(Table.MASTERS.key(), Integer.MAX_VALUE).forEach(c::delete);
    new BackupCommands(c).dropAll();
    c.put(
        Table.RESTORED_FROM.key(),
        new HistoryTable.Position(new HistoryTable(c).recovery().firstChunk(), index));
    c.put(
        Table.RECOVERY.key(),
        new HistoryTable.RecoveryRow(
            true, backupTimeMs, new HistoryTable(c).recovery().firstChunk(), true));
    c.flush();
  }
}
