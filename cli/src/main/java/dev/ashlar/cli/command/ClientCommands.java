package dev.ashlar.cli.command;

import dev.ashlar.cli.Program;
import dev.ashlar.cli.admin.AcknowledgeCommand;
import dev.ashlar.cli.admin.ClusterNameCommand;
import dev.ashlar.cli.admin.DiskCommand;
import dev.ashlar.cli.admin.JournalsCommand;
import dev.ashlar.cli.admin.MastersCommand;
import dev.ashlar.cli.admin.RiskCommand;
import dev.ashlar.cli.admin.ScrubCommand;
import dev.ashlar.cli.admin.ServerCommand;
import dev.ashlar.cli.admin.UpgradeCommand;
import dev.ashlar.cli.files.AttributeCommand;
import dev.ashlar.cli.files.CatCommand;
import dev.ashlar.cli.files.CpCommand;
import dev.ashlar.cli.files.DuCommand;
import dev.ashlar.cli.files.GetCommand;
import dev.ashlar.cli.files.LsCommand;
import dev.ashlar.cli.files.MkdirCommand;
import dev.ashlar.cli.files.MvCommand;
import dev.ashlar.cli.files.PolicyCommand;
import dev.ashlar.cli.files.PutCommand;
import dev.ashlar.cli.files.QuotaCommand;
import dev.ashlar.cli.files.RmCommand;
import dev.ashlar.cli.files.StatCommand;
import dev.ashlar.cli.files.WatchCommand;
import dev.ashlar.cli.fsck.FsckCommand;
import dev.ashlar.cli.lock.LockCommand;
import dev.ashlar.cli.notify.NotifyCommand;
import dev.ashlar.cli.repair.RepairCommand;
import dev.ashlar.cli.snapshot.ReceiveCommand;
import dev.ashlar.cli.snapshot.SendCommand;
import dev.ashlar.cli.snapshot.SnapshotCommand;
import dev.ashlar.cli.status.DfCommand;
import dev.ashlar.cli.status.EventsCommand;
import dev.ashlar.cli.status.HealthCommand;
import dev.ashlar.cli.status.JobsCommand;
import dev.ashlar.cli.status.StatusCommand;
import dev.ashlar.cli.status.WaitHealthyCommand;
import dev.ashlar.cli.sync.SyncCommand;
import java.util.List;

/** Lists the commands of this module, grouped as on the help page. */
public final class ClientCommands {
  private ClientCommands() {}

  public static List<Program.Section> sections() {
    return List.of(
        new Program.Section(
            "Files",
            List.of(
                new PutCommand(),
                new GetCommand(),
                new SyncCommand(),
                new CatCommand(),
                new LsCommand(),
                new StatCommand(),
                new MkdirCommand(),
                new CpCommand(),
                new MvCommand(),
                new RmCommand(),
                new AttributeCommand.Chmod(),
                new AttributeCommand.Chown(),
                new PolicyCommand(),
                new LockCommand(),
                new WatchCommand(),
                new DuCommand(),
                new DfCommand(),
                new QuotaCommand())),
        new Program.Section(
            "Snapshots", List.of(new SnapshotCommand(), new SendCommand(), new ReceiveCommand())),
        new Program.Section(
            "State of a cluster",
            List.of(
                new StatusCommand(),
                new HealthCommand(),
                new AcknowledgeCommand(),
                new ClusterNameCommand(),
                new EventsCommand(),
                new NotifyCommand(),
                new JobsCommand(),
                new RiskCommand(),
                new FsckCommand(),
                new RepairCommand(),
                new UpgradeCommand(),
                new ScrubCommand(),
                new JournalsCommand(),
                new WaitHealthyCommand(),
                new ServerCommand(),
                new DiskCommand(List.of()),
                new MastersCommand())));
  }
}
