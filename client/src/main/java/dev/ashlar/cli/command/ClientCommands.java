package dev.ashlar.cli.command;

import dev.ashlar.cli.Program;
import java.util.List;

/** All commands of this package, as the help page shows them. */
public final class ClientCommands {
  private ClientCommands() {}

  public static List<Program.Section> sections() {
    return List.of(
        new Program.Section(
            "Files",
            List.of(
                new PutCommand(),
                new GetCommand(),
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
                new DfCommand())),
        new Program.Section(
            "State of a cluster",
            List.of(
                new StatusCommand(),
                new HealthCommand(),
                new RiskCommand(),
                new FsckCommand(),
                new UpgradeCommand(),
                new ScrubCommand(),
                new JournalsCommand(),
                new WaitHealthyCommand(),
                new ServerCommand(),
                new DiskCommand(),
                new MastersCommand())));
  }
}
