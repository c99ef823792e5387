package dev.ashlar.block.command;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.CompoundCommand;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.snapshot.LockOptions;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.hosting.Attachments;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.commons.cli.Option;

/** {@code ashlar volume}: manages block volumes and their snapshots. */
public final class VolumeCommand extends CompoundCommand {
  private static final List<VolumeAction> ACTIONS =
      List.of(
          VolumeAction.of(
              "create NAME SIZE",
              "create a thin volume of up to 64 TiB",
              call -> call.volumes().create(call.volume(0), call.size(1), call.policy()),
              VolumeCall.POLICY,
              VolumeCall.MANAGER),
          new VolumeAction(
              "list",
              "list the volumes",
              List.of(
                  VolumeCall.JSON,
                  VolumeAction.option(
                      "prefix", "TEXT", "list only the volumes whose names begin with TEXT"),
                  VolumeAction.flag(
                      "removed", "list the removed volumes that can be brought back")),
              call ->
                  call.has("removed")
                      ? RemovalActions.list(call)
                      : report(call).list(call.invocation().text("prefix", ""))),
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
          RemovalActions.REMOVE,
          RemovalActions.UNDELETE,
          VolumeAction.of(
              "snapshot NAME@SNAP...",
              "take crash-consistent snapshots of volumes at one moment, also while in use",
              SnapshotActions::create,
              LockOptions.lockOption()),
          VolumeAction.of(
              "snapshot list NAME",
              "show a volume with its snapshots, as 'info' does",
              call -> report(call).info(call.volume(0)),
              VolumeCall.JSON),
          VolumeAction.of(
              "snapshot rm NAME@SNAP",
              "remove a snapshot",
              call -> call.volumes().remove(call.snapshot(0))),
          VolumeAction.of(
              "clone NAME@SNAP NEW",
              "create a volume from a snapshot without copying data",
              call ->
                  call.volumes().cloneSnapshot(call.unambiguous(call.snapshot(0)), call.volume(1)),
              VolumeCall.MANAGER,
              VolumeCall.OWN),
          VolumeAction.of(
              "snapshot restore NAME@SNAP",
              "return a detached volume to a snapshot, and keep its present state in a new snapshot",
              call ->
                  call.volumes()
                      .restore(call.unambiguous(call.snapshot(0)))
                      .ifPresent(kept ->
                          call.terminal()
                              .out()
                              .println("The snapshot " + kept + " keeps the previous state.")),
              VolumeCall.OWN),
          VolumeAction.of(
              "rollback NAME@SNAP",
              "return a detached volume to a snapshot, and keep its present state for three days",
              SnapshotActions::rollback,
              VolumeAction.flag(
                  "discard",
                  "keep no snapshot of the present state; needed if the cluster is too full or that state is damaged"),
              VolumeCall.OWN),
          VolumeAction.of(
              "rename NAME NEW",
              "rename a detached volume and its snapshots",
              call -> call.volumes().rename(call.volume(0), call.volume(1))),
          VolumeAction.of(
              "assign NAME MANAGER",
              "record the program that manages a volume, such as a storage of Proxmox; fails if it has another",
              call -> {
                String manager = VolumeCall.manager(call.operand(1));
                VolumeRef name = call.volume(0);
                call.volumes().settings().assign(name, call.volumes().identity(name), manager);
              }),
          VolumeAction.of(
              "unassign NAME",
              "let another program manage a volume",
              call -> call.volumes().settings().unassign(call.volume(0))),
          VolumeAction.of(
              "detach NAME",
              "disconnect a volume from its gateway, its clients and its Kubernetes nodes; needs --force",
              VolumeCommand::detach,
              VolumeAction.flag(
                  "force", "confirm that the volume's clients lose their disk; required")),
          VolumeAction.of(
              "unfence NAME CLIENT",
              "let a client from which a volume was taken write it again; 'volume info' shows its name, which ends in /HOST for a loopback or Unix socket",
              call -> call.volumes().fences().lift(call.volume(0), call.operand(1))),
          VolumeAction.of(
              "share NAME",
              "let several NBD clients write a detached volume, as a cluster file system needs",
              call -> call.volumes().settings().setSharedWriting(call.volume(0), true)),
          VolumeAction.of(
              "unshare NAME",
              "let only one NBD client at a time write a detached volume, which is the default",
              call -> call.volumes().settings().setSharedWriting(call.volume(0), false)),
          ImageImport.ACTION,
          ImageExport.ACTION,
          SalvageAction.ACTION);

  /** The names under which the actions on snapshots match those of {@code ashlar snapshot}. */
  private static final Map<String, List<String>> ALIASES =
      Map.of(
          "snapshot",
          List.of("snapshot create"),
          "snapshot restore",
          List.of("restore"),
          "diff",
          List.of("snapshot diff"),
          "lock",
          List.of("snapshot lock"),
          "hold",
          List.of("snapshot hold"),
          "release",
          List.of("snapshot release"),
          "schedule",
          List.of("snapshot schedule"));

  private final List<VolumeAction> extraActions;

  public VolumeCommand() {
    this(List.of());
  }

  /**
   * @param extraActions further actions, such as those that map volumes
   */
  public VolumeCommand(List<VolumeAction> extraActions) {
    super(
        "volume",
        "create, snapshot, clone, import, export and map block volumes",
        """
        SIZE is a multiple of 512 bytes, such as 500MiB or 2TiB (500m and 2t mean the same). 'ashlar nbd' serves the volumes.
        """,
        "ashlar volume create vm1 100g",
        "ashlar volume snapshot create vm1@monday",
        "ashlar volume map vm1",
        "ashlar volume list",
        "ashlar volume info vm1",
        "ashlar volume resize vm1 200g",
        "ashlar volume rm vm1",
        "ashlar volume undelete vm1",
        "ashlar volume snapshot list vm1",
        "ashlar volume snapshot rm vm1@monday",
        "ashlar volume clone vm1@monday vm2",
        "ashlar volume snapshot restore vm1@monday",
        "ashlar volume rollback vm1@monday",
        "ashlar volume rename vm1 web",
        "ashlar volume assign vm1 backup-tool",
        "ashlar volume unassign vm1",
        "ashlar volume detach vm1 --force",
        "ashlar volume unfence vm1 host2@10.0.0.12",
        "ashlar volume share vm1",
        "ashlar volume unshare vm1",
        "ashlar volume import debian.qcow2 vm1",
        "ashlar volume export vm1@monday - | gzip > vm1.raw.gz",
        "ashlar volume salvage vm1",
        "ashlar volume lock vm1@monday --for 30d",
        "ashlar volume hold vm1@monday audit",
        "ashlar volume release vm1@monday audit",
        "ashlar volume schedule vm1 --retain 24h,30d",
        "ashlar volume diff vm1@monday vm1@tuesday",
        "ashlar volume send vm1@tuesday --since monday > vm1.stream",
        "ashlar volume receive vm1 < vm1.stream",
        "ashlar volume unmap vm1",
        "ashlar volume mapped",
        "ashlar volume resume",
        "ashlar volume metrics --http 127.0.0.1:7449");
    this.extraActions = List.copyOf(extraActions);
  }

  @Override
  public List<Action> subcommands() {
    return Stream.of(ACTIONS, LockActions.ALL, SnapshotActions.ALL, extraActions)
        .flatMap(List::stream)
        .map(VolumeCommand::adapt)
        .toList();
  }

  private static Action adapt(VolumeAction volumeAction) {
    List<Option> options = new ArrayList<>(volumeAction.options());
    if (!options.contains(VolumeCall.JSON)) {
      options.add(VolumeAction.flag("json", "report an error as JSON"));
    }
    Action action =
        Action.withExitCode(
            volumeAction.usage(),
            volumeAction.summary(),
            in -> run(volumeAction, in),
            options.toArray(Option[]::new));
    return action.withAliases(
        ALIASES.getOrDefault(action.name(), List.of()).toArray(String[]::new));
  }

  /** Runs an action. {@link VolumeCall} expects the action's word before the operands. */
  private static int run(VolumeAction action, Invocation in)
      throws UsageException, IOException, InterruptedException {
    List<String> operands =
        Stream.concat(Stream.of(action.word()), in.operands().stream()).toList();
    try (VolumeCall call = new VolumeCall(Action.withOperands(in, operands))) {
      return action.handler().run(call);
    }
  }

  /** As released, it does not declare InterruptedException. */
  @Override
  public int run(Invocation in) throws UsageException, IOException {
    try {
      return super.run(in);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("Interrupted", e);
    }
  }

  private static void detach(VolumeCall call) throws UsageException, IOException {
    if (!call.has("force")) {
      throw new UsageException(
          "A volume is detached when its clients disconnect; to take it from them, add --force");
    }
    VolumeRef name = call.volume(0);
    for (String client : new Attachments(call.fs(), call.volumes(), name).detachByForce()) {
      call.terminal()
          .err()
          .println(
              call.terminal()
                  .printable(
                      "The client "
                          + client
                          + " can no longer write the volume. Once its guest is stopped, "
                          + ShellWords.command("ashlar volume unfence %s %s", name, client)
                          + " admits it again."));
    }
  }

  private static VolumeReport report(VolumeCall call) throws UsageException, IOException {
    return new VolumeReport(call.volumes(), call.terminal(), call.has("json"));
  }
}
