package dev.ashlar.launcher;

import dev.ashlar.block.command.NbdCommand;
import dev.ashlar.block.command.VolumeCommand;
import dev.ashlar.block.mapping.MapAction;
import dev.ashlar.block.mapping.MappedDevices;
import dev.ashlar.block.mapping.MappingMetrics;
import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.ProgramInfo;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.admin.DiskCommand;
import dev.ashlar.cli.command.ClientCommands;
import dev.ashlar.cli.fill.FillCommand;
import dev.ashlar.cli.replication.PromoteCommand;
import dev.ashlar.cli.replication.ReplicateCommand;
import dev.ashlar.host.admin.MetadataCommand;
import dev.ashlar.host.admin.SecurityCommand;
import dev.ashlar.host.server.ChunkServerCommand;
import dev.ashlar.host.server.HttpOption;
import dev.ashlar.host.server.MasterCommand;
import dev.ashlar.host.setup.ClusterCommand;
import dev.ashlar.host.setup.InitCommand;
import dev.ashlar.host.setup.InviteCommand;
import dev.ashlar.host.setup.JoinCommand;
import dev.ashlar.host.setup.LeaveCommand;
import dev.ashlar.host.setup.ReaddressCommand;
import dev.ashlar.host.setup.RecoverCommand;
import dev.ashlar.host.setup.ReplicationCommand;
import dev.ashlar.host.setup.disks.DiskActions;
import dev.ashlar.host.setup.doctor.DoctorCommand;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.launcher.demo.DemoCommand;
import dev.ashlar.launcher.local.DownCommand;
import dev.ashlar.launcher.local.LocalRecovery;
import dev.ashlar.launcher.local.UpCommand;
import dev.ashlar.monitor.console.ConsoleCommand;
import dev.ashlar.mount.cli.MountCommand;
import dev.ashlar.mount.cli.UmountCommand;
import dev.ashlar.s3.cli.S3Command;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/** All commands of the program, grouped by task as on the help page. */
public final class Commands {
  private final Map<String, CliCommand> byName = new HashMap<>();

  private Commands() {
    ClientCommands.sections().forEach(section -> add(section.commands()));
    add(ToolCommand.ALL);
    add(
        List.of(
            new DemoCommand(),
            new UpCommand(),
            new DownCommand(),
            new FillCommand(),
            new ReplicateCommand(HttpOption.INSTANCE),
            new ReplicationCommand(Host.LOCAL, new ReplicateCommand(HttpOption.INSTANCE)),
            new PromoteCommand(),
            new ConsoleCommand(),
            new MountCommand(HttpOption.INSTANCE),
            new UmountCommand(),
            new VolumeCommand(
                List.of(
                    MapAction.ACTION,
                    MappedDevices.UNMAP,
                    MappedDevices.MAPPED,
                    MappedDevices.RESUME,
                    MappingMetrics.action(HttpOption.INSTANCE))),
            new NbdCommand(HttpOption.INSTANCE),
            new S3Command(HttpOption.INSTANCE),
            new InitCommand(Host.LOCAL),
            new InviteCommand(),
            new JoinCommand(Host.LOCAL),
            new LeaveCommand(Host.LOCAL),
            new ReaddressCommand(Host.LOCAL),
            new RecoverCommand(Host.LOCAL, new LocalRecovery()),
            new DoctorCommand(),
            new ClusterCommand(Host.LOCAL),
            new DiskCommand(DiskActions.ALL),
            new MasterCommand(),
            new ChunkServerCommand(),
            new MetadataCommand(new LocalRecovery()),
            new SecurityCommand()));
  }

  public static List<Program.Section> sections() {
    Commands all = new Commands();
    List<Program.Section> sections =
        List.of(
            all.take("Try it on one machine", "demo up down"),
            all.take("Set up hosts", "init invite join leave readdress doctor"),
            all.take(
                "Work with files",
                "put get sync cat ls stat du mkdir cp mv rm chmod chown lock watch"),
            all.take("Serve data to programs", "mount umount volume nbd s3 csi"),
            all.take(
                "Protect data",
                "snapshot policy quota replicate replication promote send receive metadata recover"),
            all.take(
                "Check a cluster",
                "health status acknowledge cluster-name events notify jobs df console risk fsck repair scrub journal wait-healthy"),
            all.take("Change a cluster", "cluster server disk masters security upgrade"),
            all.take("Run the servers", "master chunk-server prepare"),
            all.take("Test Ashlar itself", "fill simulate torture bench"));
    if (!all.byName.isEmpty()) {
      throw new IllegalStateException("These commands have no section: " + all.byName.keySet());
    }
    return sections;
  }

  /**
   * The commands for the documentation. The tools that {@code bin/ashlar} starts from other jars
   * replace their short help entries, so those jars must be on the class path.
   */
  public static List<Program.Section> sectionsWithTools() {
    Map<String, CliCommand> tools =
        Map.of(
            "csi", describeTool("dev.ashlar.csi.CsiCommand"),
            "simulate", describeTool("dev.ashlar.simulation.SimulateCommand"),
            "torture", describeTool("dev.ashlar.torture.TortureCommand"));
    return sections().stream()
        .map(section ->
            new Program.Section(
                section.title(),
                section.commands().stream().map(c -> tools.getOrDefault(c.name(), c)).toList()))
        .toList();
  }

  /** Creates a tool without its collaborators: it can describe itself, but not run. */
  private static CliCommand describeTool(String className) {
    try {
      var constructor = Class.forName(className).getDeclaredConstructors()[0];
      constructor.setAccessible(true);
      return (CliCommand) constructor.newInstance(new Object[constructor.getParameterCount()]);
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException("Cannot load " + className, e);
    }
  }

  private void add(List<CliCommand> commands) {
    commands.forEach(command -> byName.put(command.name(), command));
  }

  private Program.Section take(String title, String names) {
    return new Program.Section(
        title,
        Stream.of(names.split(" ", -1))
            .map(name -> Objects.requireNonNull(byName.remove(name), name))
            .toList());
  }

  /** Returns the dispatcher with all commands. */
  public static Program program(Terminal terminal) {
    return new Program(sections(), terminal, ProgramInfo.VERSION);
  }
}
