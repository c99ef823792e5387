package dev.ashlar.master.lifecycle;

import dev.ashlar.master.health.LossAnalysis;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.DiskAdvice;
import dev.ashlar.master.placement.FreeSpace;
import dev.ashlar.master.placement.MovePlanner;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Lifecycle;
import dev.ashlar.master.state.table.Lifecycle.DiskMode;
import dev.ashlar.master.state.table.Lifecycle.DiskModeRow;
import dev.ashlar.master.state.table.Lifecycle.ServerModeRow;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.master.state.table.Rows.ServerRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.DiskHold;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Checks an operator's request against one read transaction and turns it into a command. Every
 * action can be repeated safely.
 */
public final class LifecycleActions {
  /** A drain that nobody has asked for must leave room for new data and for rebuilds. */
  private static final double MAX_FILL_BY_EVACUATION = 0.85;

  /** A drain that would leave the cluster fuller than this needs --force. */
  private static final int MAX_PERCENT_AFTER_DRAIN = 95;

  private static final int NEARLY_FULL_PERCENT = 80;

  private static final Duration MAX_MAINTENANCE = Duration.ofDays(30);

  /** A command to propose, and the message for the operator once it is applied. */
  public record Decision(LogCommand.SetModes command, String message) {}

  private final Tables t;
  private final Topology topology;
  private final Lifecycle lifecycle;
  private final ClusterView view;
  private final DrainProgress progress;
  private final boolean force;

  /** Includes removed disks. */
  private final List<DiskRow> allDisks;

  /**
   * @param force whether to skip the safety checks
   */
  public LifecycleActions(Tables t, ClusterView view, boolean force) {
    this.t = t;
    this.view = view;
    this.force = force;
    topology = Topology.load(t);
    lifecycle = topology.lifecycle();
    progress = new DrainProgress(topology, Map.of());
    allDisks = t.rows(DiskRow.class, Table.DISKS.key());
  }

  public Decision drainServer(String name) throws AshlarException {
    ServerModeRow mode = presentServer(name);
    Set<Long> disks = topology.disksOf(name);
    String warning = mode.draining() ? "" : checkDrain("server " + name, disks);
    return decision(
        mode.withDrain(),
        disks.stream().map(d -> drainStart(d, lifecycle.disk(d).mode())).toList(),
        "Draining server " + name + ": " + progress.blocks(disks) + " blocks to move" + warning);
  }

  public Decision maintainServer(String name, Duration duration, long nowMs)
      throws AshlarException {
    ServerModeRow mode = presentServer(name);
    if (!duration.isPositive() || duration.compareTo(MAX_MAINTENANCE) > 0) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "Maintenance must last longer than 0 and at most " + MAX_MAINTENANCE.toDays() + " days");
    }
    Set<Long> disks = topology.disksOf(name);
    checkLoss("put server " + name + " into maintenance", disks, Set.of());
    long untilMs = nowMs + duration.toMillis();
    return decision(
        mode.withMaintenanceUntil(untilMs),
        List.of(),
        "Server "
            + name
            + " is in maintenance until "
            + Instant.ofEpochSecond(untilMs / 1000)
            + "; it can be stopped without a rebuild"
            + writeWarning(disks));
  }

  public Decision resumeServer(String name) throws AshlarException {
    boolean removed = lifecycle.server(name).removed();
    ServerModeRow mode = removed ? lifecycle.server(name) : presentServer(name);
    if (mode.draining() && lifecycle.inMaintenance(name)) {
      return decision(
          mode.withMaintenanceUntil(0),
          List.of(),
          "Server "
              + name
              + " has left maintenance and is still draining; resume it again to end the drain");
    }
    List<DiskModeRow> disks =
        allDisks.stream()
            .filter(d -> d.server().equals(name))
            .filter(d -> removed || lifecycle.disk(d.id()).mode() == DiskMode.ACTIVE)
            .map(d -> new DiskModeRow(d.id(), DiskMode.ACTIVE, 0))
            .toList();
    return decision(
        ServerModeRow.active(name), disks, "Server " + name + " is back in normal service");
  }

  public Decision removeServer(String name) throws AshlarException {
    String message = "Server " + name + " is removed and can be shut down";
    if (lifecycle.server(name).removed() && !topology.servers().containsKey(name)) {
      return decision(lifecycle.server(name), List.of(), message);
    }
    ServerRow server = server(name);
    Set<Long> disks = topology.disksOf(name);
    checkRemoval("server", name, disks);
    return decision(
        new ServerModeRow(name, false, 0, true, server.startedMs()),
        disks.stream().map(d -> new DiskModeRow(d, DiskMode.REMOVED, 0)).toList(),
        message + lossNotes(disks) + fillNote(disks));
  }

  public Decision drainDisk(String text) throws AshlarException {
    DiskRow disk = disk(text);
    if (lifecycle.excluded(disk.id())) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "Disk "
              + name(disk)
              + " is marked as failed or removed, so its blocks are rebuilt without a drain");
    }
    Set<Long> disks = Set.of(disk.id());
    String warning = lifecycle.draining(disk.id()) ? "" : checkDrain("disk " + name(disk), disks);
    return decision(
        drainStart(disk.id(), DiskMode.DRAINING),
        "Draining disk "
            + name(disk)
            + ": "
            + progress.blocks(disks)
            + " blocks to move"
            + warning);
  }

  /** The drain of an ailing disk, if the others have room and survive the same losses after it. */
  public Optional<Decision> evacuateDisk(long disk) {
    if (lifecycle.draining(disk)
        || !MovePlanner.forecastDrain(topology, view, Set.of(disk), MAX_FILL_BY_EVACUATION)
            .equals(MovePlanner.DrainForecast.HARMLESS)) {
      return Optional.empty();
    }
    return Optional.of(
        decision(
            drainStart(disk, DiskMode.EVACUATING),
            "Draining disk " + topology.diskName(disk) + ", which has not recovered"));
  }

  public Decision failDisk(String text) throws AshlarException {
    DiskRow disk = disk(text);
    if (lifecycle.removed(disk.id())) {
      return removeDisk(text);
    }
    checkLoss("fail disk " + name(disk), Set.of(disk.id()), Set.of(disk.id()));
    return decision(
        new DiskModeRow(disk.id(), DiskMode.FAILED, 0),
        "Disk " + name(disk) + " is marked as failed" + lossNotes(Set.of(disk.id())));
  }

  public Decision removeDisk(String text) throws AshlarException {
    DiskRow disk = disk(text);
    checkRemoval("disk", DiskName.id(disk.id()), Set.of(disk.id()));
    return decision(
        new DiskModeRow(disk.id(), DiskMode.REMOVED, 0),
        "Disk "
            + name(disk)
            + " is removed"
            + lossNotes(Set.of(disk.id()))
            + fillNote(Set.of(disk.id())));
  }

  public Decision resumeDisk(String text) throws AshlarException {
    DiskRow disk = disk(text);
    return decision(
        new DiskModeRow(disk.id(), DiskMode.ACTIVE, 0),
        "Disk "
            + name(disk)
            + (lifecycle.serverDraining(disk.server())
                ? " keeps draining until "
                    + ShellWords.command("ashlar server resume %s", disk.server())
                : " may be used again"));
  }

  /**
   * Finds a held-back path, and checks that the data can do without the disk that used to be there.
   */
  public DiskHold acceptable(String text, List<DiskHold> holds) throws AshlarException {
    DiskRow previous = text.contains(":") ? null : disk(text);
    String location =
        previous == null ? withoutTrailingSlash(text) : previous.server() + ":" + previous.path();
    DiskHold hold =
        holds.stream()
            .filter(h -> location.equals(h.server() + ":" + h.path()))
            .findFirst()
            .orElseThrow(() ->
                new AshlarException(
                    ErrorCode.NOT_FOUND,
                    "'" + text + "' is not held back: see 'ashlar disk list'"));
    LossAnalysis.Impact impact =
        new LossAnalysis(t, topology, view).impact(Set.of(hold.disk()), Set.of(hold.disk()));
    if (!impact.safe()) {
      refuse(
          "accept " + location + " as a new disk",
          "without the disk that was there, " + impact.describe(),
          "Mount that disk");
    }
    return hold;
  }

  private static String withoutTrailingSlash(String location) {
    return location.replaceFirst("(?<!:)/$", "");
  }

  /** Finds a disk by its id, a unique prefix of it, or SERVER:PATH. */
  public DiskRow disk(String text) throws AshlarException {
    if (!text.contains(":")) {
      long id = DiskName.resolve(text, allDisks.stream().map(DiskRow::id).toList());
      return allDisks.stream().filter(d -> d.id() == id).findFirst().orElseThrow();
    }
    String location = withoutTrailingSlash(text);
    List<DiskRow> matches =
        allDisks.stream().filter(d -> location.equals(d.server() + ":" + d.path())).toList();
    List<DiskRow> present = matches.stream().filter(d -> !lifecycle.removed(d.id())).toList();
    List<DiskRow> candidates = present.isEmpty() ? matches : present;
    if (candidates.isEmpty()) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND, "No disk is at '" + text + "': see 'ashlar disk list'");
    }
    if (candidates.size() > 1) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "Several disks have been at '" + text + "': give an id from 'ashlar disk list'");
    }
    return candidates.getFirst();
  }

  private ServerRow server(String name) throws AshlarException {
    ServerRow server = topology.servers().get(name);
    if (server == null) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND, "No server is named '" + name + "': see 'ashlar server list'");
    }
    return server;
  }

  /** The mode of a server that is not removed. One that rejoined after a removal starts afresh. */
  private ServerModeRow presentServer(String name) throws AshlarException {
    if (lifecycle.serverRemoved(name, server(name).startedMs())) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "Server "
              + name
              + " is removed: "
              + ShellWords.command("ashlar server resume %s", name)
              + " brings it back");
    }
    return lifecycle.server(name).removed() ? ServerModeRow.active(name) : lifecycle.server(name);
  }

  private DiskModeRow drainStart(long disk, DiskMode mode) {
    return new DiskModeRow(
        disk,
        mode,
        lifecycle.draining(disk)
            ? lifecycle.disk(disk).initialBlocks()
            : progress.blocks(Set.of(disk)));
  }

  /** Refuses a drain that cannot finish. Returns a warning to append to the message, or nothing. */
  private String checkDrain(String subject, Set<Long> disks) throws AshlarException {
    MovePlanner.DrainForecast forecast =
        MovePlanner.forecastDrain(topology, view, disks, Double.MAX_VALUE);
    if (!forecast.obstacle().isEmpty()) {
      refuse(
          "drain " + subject,
          forecast.obstacle(),
          "Add disks first, or resume those that are in maintenance. A default policy that 'init' chose widens with each disk, unless you fix it with 'ashlar policy default POLICY'");
      return "\nWarning: the drain cannot finish yet: " + forecast.obstacle();
    }
    if (!disks.stream().allMatch(disk -> lifecycle.draining(disk) || hasSuccessor(disk, disks))
        && FreeSpace.percentFullWithout(topology, view, disks) > MAX_PERCENT_AFTER_DRAIN) {
      refuse(
          "drain " + subject,
          "the cluster would be full without it",
          DiskAdvice.replace(topology, view, disks) + " first, or delete files");
    }
    return fillNote(disks) + spreadNote(forecast);
  }

  /** Whether a disk that stays in the same server has room for all data of this one. */
  private boolean hasSuccessor(long disk, Set<Long> leaving) {
    return topology.disks().keySet().stream()
        .filter(other -> !leaving.contains(other) && !lifecycle.draining(other))
        .filter(other -> topology.isSsd(other) == topology.isSsd(disk))
        .filter(other -> topology.host(other).equals(topology.host(disk)))
        .map(view::disk)
        .anyMatch(other -> other.writable() && other.freeBytes() >= view.disk(disk).usedBytes());
  }

  private String fillNote(Set<Long> leaving) {
    long percent = FreeSpace.percentFullWithout(topology, view, leaving);
    if (percent >= 100) {
      return "\nWarning: the remaining disks cannot hold all data with its full redundancy";
    }
    return percent < NEARLY_FULL_PERCENT
        ? ""
        : "\nWarning: the remaining disks will be " + percent + "% full once they have all data";
  }

  private static String spreadNote(MovePlanner.DrainForecast forecast) {
    return forecast.lessEvenGroups() == 0
        ? ""
        : "\nWarning: "
            + Plural.of(forecast.lessEvenGroups(), "placement group")
            + " will have more blocks on one host or in one domain; 'ashlar health' shows which losses are survived";
  }

  private void checkRemoval(String kind, String name, Set<Long> disks) throws AshlarException {
    String action = "remove " + kind + " " + name;
    checkLoss(action, disks, disks);
    List<Long> serving =
        disks.stream()
            .filter(d -> !lifecycle.excluded(d) && view.disk(d).health().readable())
            .toList();
    if (serving.stream().anyMatch(progress::inUse)) {
      refuse(
          action,
          "it is still in use and holds " + progress.blocks(serving) + " blocks",
          "Run " + ShellWords.command("ashlar %s drain %s --wait", kind, name) + " first");
    }
  }

  /** Servers in maintenance may stop at any moment, so the data must not depend on them either. */
  private void checkLoss(String action, Set<Long> disks, Set<Long> givenUp) throws AshlarException {
    if (force || disks.stream().allMatch(lifecycle::excluded)) {
      return;
    }
    Set<Long> absent = new HashSet<>(disks);
    boolean others =
        absent.addAll(topology.disks().keySet().stream().filter(topology::inMaintenance).toList());
    LossAnalysis.Impact impact = new LossAnalysis(t, topology, view).impact(absent, givenUp);
    if (!impact.safe() && disks.stream().anyMatch(progress::inUse)) {
      refuse(
          action,
          (others ? "with the servers that are in maintenance, " : "") + impact.describe(),
          "Restore redundancy or drain it first");
    }
  }

  private void refuse(String action, String reason, String remedy) throws AshlarException {
    if (!force) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "Refusing to " + action + ": " + reason + ". " + remedy + ", or use --force");
    }
  }

  private String lossNotes(Set<Long> disks) {
    long blocks = progress.blocks(disks);
    return (blocks == 0 ? "" : "; " + blocks + " blocks need a rebuild") + writeWarning(disks);
  }

  private String writeWarning(Set<Long> disks) {
    Stream<String> onSsds =
        disks.stream().anyMatch(topology::isSsd)
            ? topology.ofClass(true).bytesByPolicy().keySet().stream()
            : Stream.empty();
    return Stream.concat(Stream.of(topology.cluster().policy()), onSsds)
        .map(policy -> writeWarning(disks, Policies.of(policy)))
        .collect(Collectors.joining());
  }

  private String writeWarning(Set<Long> disks, Policy policy) {
    long remaining =
        topology.ofClass(policy.ssd()).disks().keySet().stream()
            .filter(
                d -> !disks.contains(d) && !topology.inMaintenance(d) && view.disk(d).writable())
            .count();
    return remaining >= policy.minimumBlocks()
        ? ""
        : "\nWarning: writes under "
            + policy
            + " need "
            + policy.minimumBlocks()
            + (policy.ssd() ? " SSDs" : " disks")
            + (remaining < 2 ? " and will fail" : " and will use a narrower code")
            + " while only "
            + remaining
            + " are available";
  }

  private static String name(DiskRow disk) {
    return DiskName.of(disk.id(), disk.server(), disk.path());
  }

  private static Decision decision(ServerModeRow server, List<DiskModeRow> disks, String message) {
    return new Decision(new LogCommand.SetModes(List.of(server), disks), message);
  }

  private static Decision decision(DiskModeRow disk, String message) {
    return new Decision(new LogCommand.SetModes(List.of(), List.of(disk)), message);
  }
}
