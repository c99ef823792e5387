package dev.ashlar.host.setup;

import dev.ashlar.cli.UsageException;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.Inventory;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Decides which masters vote. Every host runs a master, but only three are members, and the others
 * wait as spares. Two members would stop at any failure, so the second waits for the third.
 */
record Quorum(Cluster cluster) {
  private static final int MEMBERS = PolicyChoice.REDUNDANT_HOSTS;

  private record Spare(String name, Inventory.Server server) {
    String address(int port) {
      return hostOf(server.address()) + ":" + port;
    }
  }

  /** A master's name is never used twice, so it has a random suffix. */
  static String newName(String host) {
    return host + "-" + HexFormat.of().toHexDigits((short) new SecureRandom().nextInt());
  }

  static String hostOf(String address) {
    return address.substring(0, Math.max(0, address.lastIndexOf(':')));
  }

  /** Replaces the lost masters of reinstalled hosts, and then adds spares if that makes three. */
  void complete() throws UsageException, IOException, InterruptedException {
    List<Spare> unused = new ArrayList<>();
    for (Spare spare : spares()) {
      Optional<ClusterStatus.Master> lost = memberOn(spare.server.name(), spare.server.address());
      if (lost.isPresent()) {
        replace(lost.get(), spare);
      } else {
        unused.add(spare);
      }
    }
    int missing = MEMBERS - cluster.status().masters().size();
    for (int i = 0; i < missing && missing <= unused.size(); i++) {
      Spare spare = unused.get(i);
      cluster.run(
          "masters",
          "add",
          spare.name,
          spare.address(Host.RAFT_PORT),
          spare.address(Host.MASTER_PORT));
    }
  }

  /**
   * @param serverAddress empty if only the name may match
   */
  Optional<ClusterStatus.Master> memberOn(String host, String serverAddress) throws IOException {
    return cluster.status().masters().stream()
        .filter(master ->
            master.name().matches(Pattern.quote(host) + "-\\p{XDigit}{4}")
                || (!serverAddress.isEmpty()
                    && hostOf(master.clientAddress()).equals(hostOf(serverAddress))))
        .findAny();
  }

  /** Hands a member's vote to a spare, or else removes it. */
  void retire(ClusterStatus.Master master)
      throws UsageException, IOException, InterruptedException {
    List<Spare> spares = spares();
    // An earlier attempt may have added a spare already.
    if (spares.isEmpty() || cluster.status().masters().size() == MEMBERS + 1) {
      cluster.run("masters", "remove", master.name());
      if (cluster.status().masters().size() < MEMBERS) {
        cluster.warn("Until another host joins, the cluster stops if any master fails");
      }
    } else {
      replace(master, spares.getFirst());
    }
  }

  private void replace(ClusterStatus.Master old, Spare spare)
      throws UsageException, IOException, InterruptedException {
    cluster.run(
        "masters",
        "replace",
        old.name(),
        spare.name,
        spare.address(Host.RAFT_PORT),
        spare.address(Host.MASTER_PORT));
  }

  private List<Spare> spares() throws IOException {
    List<ClusterStatus.Master> members = cluster.status().masters();
    List<Spare> spares = new ArrayList<>();
    for (Inventory.Server server : cluster.servers()) {
      if (server.state().equals("up") && server.drain() == null) {
        cluster
            .masterAt(hostOf(server.address()) + ":" + Host.MASTER_PORT)
            .filter(name -> members.stream().noneMatch(member -> member.name().equals(name)))
            .ifPresent(name -> spares.add(new Spare(name, server)));
      }
    }
    return spares;
  }
}
