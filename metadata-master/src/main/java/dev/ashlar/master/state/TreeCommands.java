package dev.ashlar.master.state;

import dev.ashlar.master.state.posix.ClientLeases;
import dev.ashlar.master.state.protection.ReplicaRoles;
import dev.ashlar.master.state.protection.SiteJobTable;
import dev.ashlar.master.state.quota.Overdrafts;
import dev.ashlar.master.state.quota.Quotas;
import dev.ashlar.master.state.snapshot.FrozenSettings;
import dev.ashlar.master.state.snapshot.ProtectionCommands;
import dev.ashlar.master.state.snapshot.SafetySnapshotCommands;
import dev.ashlar.master.state.snapshot.Schedules;
import dev.ashlar.master.state.snapshot.SnapshotCommands;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.ProtectionRow.Target;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;

/** Passes each command on a whole tree to the class that applies it. */
public record TreeCommands(Changes c) {
  public Message apply(TreeCommand command) {
    ProtectionCommands protections = new ProtectionCommands(c);
    return switch (command) {
      case TreeCommand.CreateSnapshot m -> new SnapshotCommands(c).create(m);
      case TreeCommand.CreateLockedSnapshot m -> {
        Message reply = new SnapshotCommands(c).create(m.snapshot());
        if (reply instanceof TreeReply.SnapshotPage) {
          protections.lock(new Target(m.directory(), m.snapshot().name()), m.termMs(), m.now());
        }
        yield reply;
      }
      case TreeCommand.CreateSafetySnapshot m -> new SafetySnapshotCommands(c).create(m);
      case TreeCommand.LockSnapshot m ->
          done(() -> protections.lock(new Target(m.directory(), m.name()), m.termMs(), m.now()));
      case TreeCommand.HoldSnapshot m ->
          done(() ->
              protections.hold(new Target(m.directory(), m.name()), m.holder(), m.note(), m.job()));
      case TreeCommand.HoldSnapshotForSend m -> {
        ClientLeases.require(c, m.clientLease(), c.owner().client());
        yield done(
            () -> protections.holdForSend(new Target(m.directory(), m.name()), m.clientLease()));
      }
      case TreeCommand.ReleaseSnapshot m ->
          done(() -> protections.release(new Target(m.directory(), m.name()), m.holder()));
      case TreeCommand.DeleteSnapshot m -> {
        new SnapshotCommands(c).delete(Inodes.snapshot(c, m.directory(), m.name()));
        yield new MasterReply.Done();
      }
      case TreeCommand.SetSchedule m -> done(() -> Schedules.set(c, m));
      case TreeCommand.ConfigureSchedule m -> done(() -> Schedules.set(c, m));
      case TreeCommand.SetQuota m -> new Quotas(c).set(m, false);
      case TreeCommand.SetReplicatedQuota m -> new Quotas(c).set(m.quota(), true);
      case TreeCommand.LiftReplicatedQuota m ->
          done(() -> new Quotas(c).liftReplicated(m.directory()));
      case TreeCommand.Overdraw m -> Overdrafts.set(c, m);
      case TreeCommand.RestoreSchedule m -> FrozenSettings.restoreSchedule(c, m);
      case TreeCommand.CreateSnapshotSet _ ->
          throw new IllegalArgumentException("SnapshotSets applies this command");
      case TreeCommand.PutSiteJob m -> done(() -> SiteJobTable.put(c, m.job()));
      case TreeCommand.RemoveSiteJob m -> done(() -> SiteJobTable.remove(c, m.name()));
      case TreeCommand.Demote m -> done(() -> new ReplicaRoles(c).demote(m));
      case TreeCommand.Reinstate m -> done(() -> new ReplicaRoles(c).reinstate(m));
    };
  }

  private static Message done(Runnable change) {
    change.run();
    return new MasterReply.Done();
  }
}
