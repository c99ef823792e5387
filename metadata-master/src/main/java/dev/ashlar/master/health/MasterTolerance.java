package dev.ashlar.master.health;

import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ClusterStatus.Master;
import dev.ashlar.protocol.message.HealthReport.Tolerance;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Computes how many hosts or failure domains can fail while a majority of the masters runs, and
 * warns if one failure would stop the masters. Masters with the same address share a host. In a
 * trial cluster on loopback addresses, each master counts as a host.
 *
 * @param machines the machine that each chunk server reported, if it did
 */
public record MasterTolerance(ClusterStatus status, Map<String, String> machines) {
  private static final int REDUNDANT_HOSTS = 3;

  private static String hostOf(String address) {
    return address.substring(0, Math.max(0, address.lastIndexOf(':')));
  }

  private static String host(Master master) {
    String host = hostOf(master.clientAddress());
    return host.matches("|localhost|127\\..*|\\[::1]") ? master.name() : host;
  }

  private String domain(Master master) {
    return status.servers().stream()
        .filter(server -> hostOf(server.address()).equals(host(master)))
        .map(ClusterStatus.Server::domain)
        .findFirst()
        .orElse(host(master));
  }

  /** How many units may fail, whichever they are, while these masters keep a majority. */
  private int tolerated(Predicate<Master> running, Function<Master, String> unit) {
    Collection<Long> sizes =
        status.masters().stream()
            .filter(running)
            .collect(Collectors.groupingBy(unit, Collectors.counting()))
            .values();
    long spare =
        sizes.stream().mapToLong(Long::longValue).sum() - (status.masters().size() / 2 + 1);
    int units = 0;
    for (long size : sizes.stream().sorted(Comparator.reverseOrder()).toList()) {
      spare -= size;
      units += spare >= 0 ? 1 : 0;
    }
    return units;
  }

  /** The machines with a chunk server. One that has not reported counts once there are several. */
  private long machineCount() {
    return Set.copyOf(machines.values()).size() < 2
        ? 1
        : status.servers().stream()
            .map(server -> machines.getOrDefault(server.name(), server.name()))
            .distinct()
            .count();
  }

  /** Data that survives the loss of a host is of no use if the masters do not. */
  public Tolerance limit(Tolerance data) {
    return machineCount() == 1
        ? data
        : new Tolerance(
            data.disks(),
            Math.min(data.hosts(), tolerated(Master::reachable, MasterTolerance::host)),
            Math.min(data.domains(), tolerated(Master::reachable, this::domain)),
            data.masters());
  }

  /**
   * Warns if one failure stops the masters even while all run, and other masters would do better.
   */
  public List<Problem> reasons() {
    int masters = status.masters().size();
    boolean enoughHosts = machineCount() >= REDUNDANT_HOSTS;
    if (tolerated(_ -> true, MasterTolerance::host) == 0 && (enoughHosts || masters == 2)) {
      return warn(
          masters < REDUNDANT_HOSTS
              ? "The cluster has " + Plural.of(masters, "master") + ", so it stops if one fails"
              : "Too many masters share a host, so the cluster stops if that host fails",
          enoughHosts
              ? "Run three masters on three hosts: repeat 'ashlar invite NAME | ssh NAME ashlar join -' for each host without one, or see 'ashlar masters add --help'"
              : "Add a third host with 'ashlar invite', or a third master with 'ashlar masters add'");
    }
    long domains = status.servers().stream().map(ClusterStatus.Server::domain).distinct().count();
    if (!enoughHosts || domains < REDUNDANT_HOSTS || tolerated(_ -> true, this::domain) > 0) {
      return List.of();
    }
    Master crowded =
        Collections.max(status.masters(), Comparator.comparingLong(this::mastersInDomainOf));
    return warn(
        "Too many masters share the domain %s, so the cluster stops if that domain fails"
            .formatted(domain(crowded)),
        ("Start a master with --join in a domain without one, and run %s. A host from 'join' runs one already, "
                + "which its /etc/ashlar/master.conf describes. Then repeat 'ashlar invite NAME | ssh NAME ashlar join -' for the host of %s")
            .formatted(
                ShellWords.command(
                    "ashlar masters replace %s NEW RAFT-ADDRESS CLIENT-ADDRESS", crowded.name()),
                crowded.name()));
  }

  private long mastersInDomainOf(Master master) {
    return status.masters().stream().filter(other -> domain(other).equals(domain(master))).count();
  }

  private static List<Problem> warn(String message, String remedy) {
    return List.of(
        Problem.of(
            HealthCode.MASTERS_NOT_REDUNDANT,
            message,
            remedy + ". To accept the risk, run 'ashlar acknowledge MASTERS_NOT_REDUNDANT'"));
  }
}
