package dev.ashlar.cli.admin;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.status.DiskDetailsQuery;
import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.internal.disk.DiskDetails;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.message.MonitorReply.Ssds;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** disk: lists disks and takes them into and out of service. */
public final class DiskCommand extends LifecycleCommand {
  private final List<Action> hostActions;

  /**
   * @param hostActions those that change this host, and not only the cluster
   */
  public DiskCommand(List<Action> hostActions) {
    super(
        "disk",
        "list, add, replace, drain or remove disks",
        """
        DISK is any of these, as 'ashlar disk list' shows them:
          7c6a8272            the id; four or more leading digits are enough
          ZC11AB2X            the drive's serial number
          host1:/dev/sdb      the server and the device; a cluster with one server needs only the device
          host1:/data/2       the server and the path
        An action that would make data unreadable is refused unless --force is given.
        """,
        "ashlar disk list",
        "ashlar disk add /dev/sdd",
        "ashlar disk add --ssd /dev/nvme0n1",
        "ashlar disk replace 7c6a8272 /dev/sde",
        "ashlar disk drain 7c6a8272 --wait",
        "ashlar disk drain ZC11AB2X",
        "ashlar disk accept server-3:/data/2",
        "ashlar disk fail host1:/dev/sdb",
        "ashlar disk clear 7c6a8272",
        "ashlar disk resume 7c6a8272",
        "ashlar disk remove server-3:/data/2",
        "ashlar disk erase /dev/sdb");
    this.hostActions = hostActions;
  }

  @Override
  public List<Action> subcommands() {
    return Stream.concat(
            Stream.of(
                listAction(),
                drainAction("DISK"),
                change(
                    "fail DISK",
                    "stop using a disk at once, and rebuild its blocks on other disks",
                    FORCE),
                change(
                    "accept DISK",
                    "confirm that an empty directory, where a disk used to be, is a new disk",
                    FORCE),
                change(
                    "clear DISK|SERVER",
                    "reset the error and repair counters, which ends the warnings about them"),
                change("resume DISK", "undo drain, fail or remove"),
                change("remove DISK", "forget a drained or failed disk", FORCE)),
            hostActions.stream())
        .toList();
  }

  @Override
  String resolve(String operand, ClusterAdmin admin) throws AshlarException {
    return DiskOperand.resolve(operand, admin);
  }

  @Override
  List<?> entries(Inventory inventory, ClusterAdmin admin) throws AshlarException {
    Ssds ssds = admin.ssds();
    Map<String, DiskDetails> details = DiskDetailsQuery.fetch(admin);
    return inventory.disks().stream()
        .map(disk -> {
          var fields = Json.fields(disk);
          fields.put("ssd", ssds.contains(disk.id()));
          Optional.ofNullable(details.get(disk.id())).map(Json::fields).ifPresent(fields::putAll);
          return fields;
        })
        .toList();
  }

  @Override
  void printTables(Invocation in, Inventory inventory, ClusterAdmin admin) throws AshlarException {
    List<Inventory.Disk> disks = ReplacedDisks.forTable(inventory.disks());
    Ssds ssds = admin.ssds();
    Map<String, DiskDetails> details = DiskDetailsQuery.fetch(admin);
    printTable(
        in,
        List.of("disk", "server", "path", "state", "mode", "used", "size", "blocks", "notes"),
        disks.stream().map(disk -> row(disk, ssds.contains(disk.id()))));
    if (!details.isEmpty()) {
      in.terminal().out().println();
      printTable(
          in,
          DriveTable.COLUMNS,
          disks.stream()
              .flatMap(disk -> Stream.ofNullable(details.get(disk.id())))
              .flatMap(disk -> DriveTable.rows(disk).stream()));
    }
    List<List<String>> errors =
        disks.stream()
            .flatMap(disk -> Stream.ofNullable(details.get(disk.id())))
            .flatMap(disk -> DriveTable.errorRow(disk).stream())
            .toList();
    if (!errors.isEmpty()) {
      in.terminal().out().println();
      printTable(in, DriveTable.ERROR_COLUMNS, errors.stream());
    }
  }

  private static List<String> row(Inventory.Disk d, boolean ssd) {
    return List.of(
        d.id().isEmpty() ? "-" : d.id(),
        d.server(),
        d.path(),
        d.state(),
        d.mode(),
        Sizes.human(d.usedBytes()),
        Sizes.human(d.capacityBytes()),
        Long.toString(d.blocks()),
        notes(ssd ? "ssd" : "", Drains.progress(d.drain()), d.note()));
  }

  @Override
  Optional<Inventory.Drain> drainOf(Inventory inventory, String target) throws AshlarException {
    List<Inventory.Disk> disks = inventory.disks().stream().filter(d -> !d.id().isEmpty()).toList();
    String id =
        target.contains(":")
            ? ""
            : DiskName.id(
                DiskName.resolve(
                    target, disks.stream().map(d -> Long.parseUnsignedLong(d.id(), 16)).toList()));
    return disks.stream()
        .filter(d -> d.drain() != null && (d.id().equals(id) || isAt(d, target)))
        .findFirst()
        .map(Inventory.Disk::drain);
  }

  private static boolean isAt(Inventory.Disk disk, String target) {
    String location = disk.server() + ":" + disk.path();
    return target.equals(location) || target.equals(location + "/");
  }

  @Override
  AdminRequest request(String change, String disk, Invocation in, ClusterAdmin admin) {
    return new AdminRequest.ChangeDisk(
        AdminRequest.DiskChange.valueOf(change), disk, in.has("force"));
  }
}
