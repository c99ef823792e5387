package dev.ashlar.monitor.console;

import dev.ashlar.cli.status.SpaceOutlook;
import dev.ashlar.monitor.cluster.ClusterReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.capacity.Absorption;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.RiskPage;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The JSON of {@code /api/risk}: the effect of losing some servers and disks.
 *
 * @param complete false if the scan stopped early; an empty list then proves nothing
 * @param absorption null if nothing is selected, or the leader is older than 0.7.0
 * @param lostMasters masters on the machines of the lost servers
 */
record RiskView(
    int disks,
    List<RiskPage.File> files,
    boolean complete,
    @Nullable Absorption absorption,
    List<String> lostMasters,
    boolean quorum) {
  private static final int MAX_FILES = 200;
  private static final long SCAN_TIME_NS = Duration.ofSeconds(5).toNanos();

  static RiskView read(ClusterReader reader, List<String> servers, List<String> disks)
      throws AshlarException {
    ClusterStatus status = reader.snapshot().status();
    Set<Long> lost = select(status, servers, disks);
    long[] ids = lost.stream().mapToLong(id -> id).toArray();
    Map<String, RiskPage.File> files = new TreeMap<>();
    long startNs = System.nanoTime();
    RiskPage.Cursor cursor = RiskPage.Cursor.START;
    while (cursor != null
        && files.size() <= MAX_FILES
        && System.nanoTime() - startNs < SCAN_TIME_NS) {
      RiskPage page = reader.fs().admin().risk(ids, cursor);
      page.files()
          .forEach(file -> files.merge(file.path(), file, (a, b) -> a.alreadyUnreadable() ? a : b));
      cursor = page.next();
    }
    List<String> masters = mastersLostWith(status.masters(), status.servers(), servers);
    long remaining =
        status.masters().stream()
            .filter(master -> master.reachable() && !masters.contains(master.name()))
            .count();
    return new RiskView(
        lost.size(),
        files.values().stream().limit(MAX_FILES).toList(),
        cursor == null && files.size() <= MAX_FILES,
        ids.length == 0
            ? null
            : SpaceOutlook.absorptions(reader.fs().admin(), ids).stream().findFirst().orElse(null),
        masters,
        remaining > status.masters().size() / 2);
  }

  /** An unknown name is an error, so that an outdated link cannot pass as safe. */
  private static Set<Long> select(ClusterStatus status, List<String> servers, List<String> disks)
      throws AshlarException {
    Set<Long> lost = new HashSet<>();
    for (String name : servers) {
      if (status.servers().stream().noneMatch(server -> server.name().equals(name))) {
        throw new AshlarException(ErrorCode.NOT_FOUND, "There is no server '" + name + "'");
      }
      status.disks().stream()
          .filter(disk -> disk.server().equals(name))
          .forEach(disk -> lost.add(disk.id()));
    }
    List<Long> known = status.disks().stream().map(ClusterStatus.Disk::id).toList();
    for (String id : disks) {
      lost.add(DiskName.resolve(id, known));
    }
    return lost;
  }

  /** Masters report no machine. One counts as lost if all chunk servers at its host address are. */
  static List<String> mastersLostWith(
      List<ClusterStatus.Master> masters, List<ClusterStatus.Server> servers, List<String> lost) {
    Map<String, Boolean> hostLost =
        servers.stream()
            .collect(
                Collectors.toMap(
                    server -> host(server.address()),
                    server -> lost.contains(server.name()),
                    Boolean::logicalAnd));
    return masters.stream()
        .filter(master -> hostLost.getOrDefault(host(master.clientAddress()), false))
        .map(ClusterStatus.Master::name)
        .toList();
  }

  private static String host(String address) {
    return address.replaceFirst(":\\d+$", "");
  }
}
