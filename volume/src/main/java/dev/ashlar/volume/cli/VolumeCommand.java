package dev.ashlar.volume.cli;

import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.internal.LockOptions;
import dev.ashlar.cli.remote.Connection;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;

/** {@code ashlar volume}: manages block volumes and their snapshots. */
public final class VolumeCommand implements CliCommand {
  private static final List<VolumeAction> ACTIONS =
      List.of(
          VolumeAction.of(
              "create NAME SIZE",
              "create a thin volume of up to 64 TiB",
              call -> call.volumes().create(call.volume(0), call.size(1), call.policy()),
              VolumeCall.POLICY),
          new VolumeAction(
              "list", "list the volumes", List.of(VolumeCall.JSON), call -> report(call).list()),
          VolumeAction.of(
              "info NAME[@SNAP]",
              "show size, space used, snapshots, writer and clients",
              call -> report(call).info(call.name(0)),
              VolumeCall.JSON),
          VolumeAction.of(
              "resize NAME SIZE",
              "grow a volume, or shrink a detached one",
              call -> call.volumes().resize(call.volume(0), call.size(1), call.has("force")),
              VolumeAction.flag("force", "allow shrinking, which discards the data at the end")),
          VolumeAction.of(
              "rm NAME[@SNAP]",
              "remove a snapshot, or a detached volume without snapshots",
              call -> call.volumes().remove(call.name(0))),
          VolumeAction.of(
              "snapshot NAME@SNAP",
              "take a crash-consistent snapshot, also while in use",
              call -> {
                Duration lock = LockOptions.lock(call.invocation());
                call.volumes().snapshot(call.snapshot(0), lock);
              },
              LockOptions.lockOption()),
          VolumeAction.of(
              "clone NAME@SNAP NEW",
              "create a volume from a snapshot without copying data",
              call -> call.volumes().cloneSnapshot(call.snapshot(0), call.volume(1))),
          VolumeAction.of(
              "rollback NAME@SNAP",
              "return a detached volume to a snapshot",
              call -> call.volumes().rollback(call.snapshot(0))),
          VolumeAction.of(
              "rename NAME NEW",
              "rename a detached volume and its snapshots",
              call -> call.volumes().rename(call.volume(0), call.volume(1))),
          VolumeAction.of(
              "detach NAME",
              "with --force: take a volume from its writer and its clients",
              VolumeCommand::detach,
              VolumeAction.flag("force", "required, because the clients lose their disk")),
          ImageImport.ACTION,
          ImageExport.ACTION,
          SalvageAction.ACTION);

  private final List<VolumeAction> actions;

  public VolumeCommand() {
    this(List.of());
  }

  /**
   * @param extraActions actions that need other modules
   */
  public VolumeCommand(List<VolumeAction> extraActions) {
    actions =
        Stream.of(ACTIONS, LockActions.ALL, SnapshotActions.ALL, extraActions)
            .flatMap(List::stream)
            .toList();
  }

  private static void detach(VolumeCall call) throws UsageException, IOException {
    if (!call.has("force")) {
      throw new UsageException(
          "A volume is detached when its clients disconnect; to take it from them, add --force");
    }
    call.volumes().detachByForce(call.volume(0));
  }

  private static VolumeReport report(VolumeCall call) throws UsageException, IOException {
    return new VolumeReport(call.volumes(), call.terminal(), call.has("json"));
  }

  @Override
  public String name() {
    return "volume";
  }

  @Override
  public String summary() {
    return "create, snapshot, clone, import, export and map block volumes";
  }

  @Override
  public String arguments() {
    return "ACTION [OPERAND]...";
  }

  @Override
  public String details() {
    return actions.stream()
            .map(action -> "%-24s %s%n".formatted(action.usage(), action.summary()))
            .collect(Collectors.joining())
        + "SIZE is a multiple of 512 bytes, such as 500m or 2t. 'ashlar nbd' serves the volumes.\n";
  }

  @Override
  public Options options() {
    Options options = Connection.options();
    actionOptions().forEach(option -> options.addOption(describe(option)));
    return options;
  }

  /** The options of all actions, each name once. */
  private List<Option> actionOptions() {
    return actions.stream().flatMap(action -> action.options().stream()).distinct().toList();
  }

  /** A copy of an option whose description names the actions that take it. */
  private Option describe(Option option) {
    Map<String, List<String>> words = new LinkedHashMap<>();
    for (VolumeAction action : actions) {
      action.options().stream()
          .filter(option::equals)
          .forEach(own ->
              words
                  .computeIfAbsent(own.getDescription(), _ -> new ArrayList<>())
                  .add(action.word()));
    }
    Option copy = (Option) option.clone();
    copy.setDescription(
        words.entrySet().stream()
            .map(entry -> String.join(", ", entry.getValue()) + ": " + entry.getKey())
            .collect(Collectors.joining(". ")));
    return copy;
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
    VolumeAction action = action(in);
    try (VolumeCall call = new VolumeCall(in)) {
      return action.handler().run(call);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("Interrupted", e);
    }
  }

  private VolumeAction action(Invocation in) throws UsageException {
    String words = actions.stream().map(VolumeAction::word).collect(Collectors.joining(", "));
    String word = in.operands(1, Integer.MAX_VALUE, "one of " + words).getFirst();
    VolumeAction action =
        actions.stream()
            .filter(candidate -> candidate.word().equals(word))
            .findFirst()
            .orElseThrow(
                () -> new UsageException("Unknown action '" + word + "'; use one of " + words));
    int count = action.usage().split(" ", -1).length;
    var _ = in.operands(count, count, "'" + action.usage() + "'");
    for (Option option : actionOptions()) {
      String name = option.getLongOpt();
      if (in.has(name) && !action.accepts(name)) {
        throw new UsageException("--" + name + " does not apply to 'volume " + word + "'");
      }
    }
    return action;
  }
}
