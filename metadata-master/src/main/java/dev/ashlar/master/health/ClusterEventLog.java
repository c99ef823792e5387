package dev.ashlar.master.health;

import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.table.Rows.ServerRow;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.ClusterStatus.Disk;
import dev.ashlar.protocol.message.ClusterStatus.Server;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.slf4j.event.Level;

/** Writes one line for each change of a server, a disk or the cluster's health. Not thread-safe. */
public final class ClusterEventLog {
  /** Codes whose events have their own line, from this class or the responsible duty. */
  private static final List<HealthCode> LOGGED_AS_EVENTS =
      List.of(
          HealthCode.SERVER_DOWN,
          HealthCode.DISK_FAILED,
          HealthCode.DISK_FULL,
          HealthCode.DISK_HELD_BACK,
          HealthCode.DATA_LOST,
          HealthCode.DATA_UNAVAILABLE,
          HealthCode.REBUILD_STALLED);

  private final BiConsumer<Level, String> log;
  private final BiConsumer<Level, String> healthLog;
  private final Map<String, String> serverStates = new HashMap<>();
  private final Map<Long, DiskState> diskStates = new HashMap<>();
  private Topology previous;
  private Set<String> codes = Set.of();

  /**
   * @param initial the cluster at the start of the leader's term, which is not logged
   * @param history also gets the lines about servers and disks
   */
  public ClusterEventLog(
      Topology initial, BiConsumer<Level, String> log, Consumer<String> history) {
    healthLog = log;
    this.log = log.andThen((_, line) -> history.accept(line));
    previous = initial;
    initial.servers().keySet().forEach(server -> serverStates.put(server, "up"));
    initial.disks().forEach((id, disk) -> diskStates.put(id, disk.state()));
  }

  /**
   * Logs the changes since the last call.
   *
   * @param servers those servers of the topology whose state is known
   */
  public void observe(Topology topology, List<Server> servers, List<Disk> disks) {
    servers.forEach(server -> observeServer(topology, server));
    disks.forEach(this::observeDisk);
    for (long disk : previous.disks().keySet()) {
      if (!topology.disks().containsKey(disk)) {
        diskStates.remove(disk);
        log.accept(Level.INFO, "Disk " + previous.diskName(disk) + " was removed");
      }
    }
    for (String server : previous.servers().keySet()) {
      if (!topology.servers().containsKey(server)) {
        serverStates.remove(server);
        log.accept(Level.INFO, "Server " + server + " was removed");
      }
    }
    previous = topology;
  }

  private void observeServer(Topology topology, Server server) {
    String name = "Server %s (%s)".formatted(server.name(), server.address());
    String before = serverStates.put(server.name(), server.state());
    if (before == null) {
      log.accept(Level.INFO, name + " joined in domain " + server.domain());
    } else if (!before.equals(server.state())) {
      String silence = "no heartbeat for at least " + server.silentMs() / 1000 + " s";
      switch (server.state()) {
        case "up" -> log.accept(Level.INFO, name + " is back");
        case "suspect" -> log.accept(Level.WARN, name + " left: " + silence);
        case "down" -> log.accept(Level.WARN, name + " is down: " + silence);
        default -> log.accept(Level.WARN, name + " is " + server.state());
      }
    } else if (startedMs(previous, server) != startedMs(topology, server)) {
      log.accept(Level.INFO, name + " restarted");
    }
  }

  private static long startedMs(Topology topology, Server server) {
    ServerRow row = topology.servers().get(server.name());
    return row == null ? 0 : row.startedMs();
  }

  private void observeDisk(Disk disk) {
    if (disk.state().equals("suspect") || disk.state().equals("down")) {
      return; // the server's line covers it
    }
    DiskState inService = StatusChecks.isFull(disk) ? DiskState.FULL : DiskState.UP;
    DiskState state = disk.state().equals("failed") ? DiskState.FAILED : inService;
    DiskState before = diskStates.put(disk.id(), state);
    if (state == before) {
      return;
    }
    String name = StatusChecks.name(disk);
    switch (state) {
      case FAILED -> log.accept(Level.ERROR, name + " failed" + StatusChecks.cause(disk));
      case FULL -> log.accept(Level.WARN, name + " is full");
      default ->
          log.accept(Level.INFO, name + (before == null ? " was added" : " is writable again"));
    }
  }

  /** Logs the reasons whose code is new, and the return to health. */
  public void observeHealth(HealthReport report) {
    for (HealthReason reason : report.reasons()) {
      if (!codes.contains(reason.code())
          && LOGGED_AS_EVENTS.stream().noneMatch(code -> code.matches(reason))) {
        healthLog.accept(
            reason.severity() == HealthReason.Severity.ERROR ? Level.ERROR : Level.WARN,
            "Health %s: %s. %s".formatted(reason.code(), reason.message(), reason.remedy()));
      }
    }
    if (report.reasons().isEmpty() && !codes.isEmpty()) {
      healthLog.accept(Level.INFO, "Health is OK again");
    }
    codes = report.reasons().stream().map(HealthReason::code).collect(Collectors.toSet());
  }
}
