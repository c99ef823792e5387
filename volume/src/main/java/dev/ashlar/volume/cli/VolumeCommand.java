package dev.ashlar.volume.cli;

import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.volume.VolumeName;
import dev.ashlar.volume.Volumes;
import dev.ashlar.volume.engine.Volume;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;

/** {@code ashlar volume}: manages block volumes and their snapshots. */
public final class VolumeCommand implements CliCommand {
  private static final int SECTOR_BYTES = 512;
  private static final Duration IO_TIMEOUT = Duration.ofSeconds(30);

  private record Action(String word, String operands, String option, String summary) {}

  private static final List<Action> ACTIONS =
      List.of(
          new Action("create", "NAME SIZE", "policy", "create a thin volume of up to 64 TiB"),
          new Action("list", "", "json", "list the volumes"),
          new Action("info", "NAME[@SNAP]", "json", "show size, space used, snapshots and gateway"),
          new Action("resize", "NAME SIZE", "force", "grow a volume, or shrink a detached one"),
          new Action(
              "rm", "NAME[@SNAP]", "", "remove a snapshot, or a detached volume without snapshots"),
          new Action(
              "snapshot", "NAME@SNAP", "", "take a crash-consistent snapshot, also while in use"),
          new Action(
              "clone", "NAME@SNAP NEW", "", "create a volume from a snapshot without copying data"),
          new Action("rollback", "NAME@SNAP", "", "return a detached volume to a snapshot"),
          new Action(
              "import",
              "FILE NAME",
              "policy",
              "create a volume from a raw image; '-' is standard input"),
          new Action(
              "export",
              "NAME[@SNAP] FILE",
              "",
              "write a sparse raw image; '-' is standard output"));

  @Override
  public String name() {
    return "volume";
  }

  @Override
  public String summary() {
    return "create, snapshot, clone, import and export block volumes";
  }

  @Override
  public String arguments() {
    return "ACTION [OPERAND]...";
  }

  @Override
  public String details() {
    return ACTIONS.stream()
            .map(action ->
                "%-24s %s%n".formatted(action.word + " " + action.operands, action.summary))
            .collect(Collectors.joining())
        + "SIZE is a multiple of 512 bytes, such as 500m or 2t. 'ashlar nbd' serves the volumes.\n";
  }

  @Override
  public Options options() {
    return Connection.options()
        .addOption(
            Option.builder()
                .longOpt("policy")
                .hasArg()
                .argName("POLICY")
                .desc("create, import: redundancy, such as rs-4-2; default: the cluster's")
                .get())
        .addOption(null, "json", false, "list, info: print JSON")
        .addOption(
            null, "force", false, "resize: allow shrinking, which discards the data at the end");
  }

  @Override
  public List<String> examples() {
    return List.of(
        "bin/ashlar volume create vm1 100g",
        "bin/ashlar volume snapshot vm1@monday",
        "bin/ashlar volume export vm1@monday - | gzip > vm1.raw.gz");
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    String action = action(in).word;
    List<String> operands = in.operands();
    try (Connection connection = Connection.open(in)) {
      String process = "ashlar volume " + action + " (pid " + ProcessHandle.current().pid() + ")";
      Volumes volumes = new Volumes(connection.fs(), RealWorld.INSTANCE, process, IO_TIMEOUT);
      VolumeReport report = new VolumeReport(volumes, in.terminal(), in.has("json"));
      ImageTransfer images = new ImageTransfer(volumes, in.terminal());
      switch (action) {
        case "create" ->
            volumes.create(parseName(operands.get(1), false), size(operands.get(2)), policy(in));
        case "info" -> report.info(parseName(operands.get(1)));
        case "resize" ->
            volumes.resize(
                parseName(operands.get(1), false), size(operands.get(2)), in.has("force"));
        case "rm" -> volumes.remove(parseName(operands.get(1)));
        case "snapshot" -> volumes.snapshot(parseName(operands.get(1), true));
        case "clone" ->
            volumes.cloneSnapshot(
                parseName(operands.get(1), true), parseName(operands.get(2), false));
        case "rollback" -> volumes.rollback(parseName(operands.get(1), true));
        case "import" ->
            images.importImage(operands.get(1), parseName(operands.get(2), false), policy(in));
        case "export" -> {
          return images.exportImage(parseName(operands.get(1)), operands.get(2));
        }
        case "list" -> {
          return report.list();
        }
        default -> throw new IllegalStateException(action);
      }
      return ExitCode.GOOD;
    }
  }

  private static Action action(Invocation in) throws UsageException {
    String words = ACTIONS.stream().map(Action::word).collect(Collectors.joining(", "));
    String word = in.operands(1, Integer.MAX_VALUE, "one of " + words).getFirst();
    Action action =
        ACTIONS.stream()
            .filter(candidate -> candidate.word.equals(word))
            .findFirst()
            .orElseThrow(
                () -> new UsageException("Unknown action '" + word + "'; use one of " + words));
    String usage = (word + " " + action.operands).strip();
    int count = usage.split(" ", -1).length;
    var _ = in.operands(count, count, "'" + usage + "'");
    for (String option : List.of("policy", "json", "force")) {
      if (in.has(option) && !option.equals(action.option)) {
        throw new UsageException("--" + option + " does not apply to 'volume " + word + "'");
      }
    }
    return action;
  }

  private static VolumeName parseName(String text) throws UsageException {
    return parseName(text, text.contains("@"));
  }

  private static VolumeName parseName(String text, boolean snapshot) throws UsageException {
    try {
      VolumeName name = VolumeName.parse(text);
      Volumes.requireKind(name, snapshot);
      return name;
    } catch (AshlarException e) {
      throw new UsageException(e.getMessage(), e);
    }
  }

  private static long size(String text) throws UsageException {
    try {
      long size = Sizes.parse(text);
      Volume.checkSize(size);
      if (size % SECTOR_BYTES != 0) {
        throw new UsageException(
            "The size "
                + text
                + " is not a multiple of 512 bytes; the next one is "
                + Math.ceilDiv(size, SECTOR_BYTES) * SECTOR_BYTES);
      }
      return size;
    } catch (IllegalArgumentException | AshlarException e) {
      throw new UsageException(String.valueOf(e.getMessage()), e);
    }
  }

  private static String policy(Invocation in) throws UsageException {
    String text = in.text("policy");
    try {
      return text == null ? "" : Policy.parse(text).toString();
    } catch (IllegalArgumentException e) {
      throw new UsageException("--policy: " + e.getMessage(), e);
    }
  }
}
