package dev.ashlar.host.setup.membership;

import dev.ashlar.cli.UsageException;
import dev.ashlar.host.setup.machine.Host;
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
 * wait as standbys. Two members would stop at any failure, so the second waits for the third.
 */
public record Quorum(Cluster cluster) {
  private static final int MEMBERS = PolicyChoice.REDUNDANT_HOSTS;

  private record Standby(String name, Inventory.Server server) {
    String address(int port) {
      return hostOf(server.address()) + ":" + port;
    }
  }

  /** A master's name is never used twice, so it has a random suffix. */
  public static String newName(String host) {
    return host + "-" + HexFormat.of().toHexDigits((short) new SecureRandom().nextInt());
  }

  public static String hostOf(String address) {
    return address.substring(0, Math.max(0, address.lastIndexOf(':')));
  }

  /** Replaces the lost masters of reinstalled hosts, and then adds standbys if that makes three. */
  public void complete() throws UsageException, IOException, InterruptedException {
    List<Standby> unused = new ArrayList<>();
    for (Standby standby : standbys()) {
      Optional<ClusterStatus.Master> lost =
          memberOn(standby.server.name(), standby.server.address());
      if (lost.isPresent()) {
        replace(lost.get(), standby);
      } else {
        unused.add(standby);
      }
    }
    int missing = MEMBERS - cluster.status().masters().size();
    for (int i = 0; i < missing && missing <= unused.size(); i++) {
      Standby standby = unused.get(i);
      cluster.run(
          "masters",
          "add",
          standby.name,
          standby.address(Host.RAFT_PORT),
          standby.address(Host.MASTER_PORT));
    }
  }

  /**
   * @param serverAddress empty if only the name may match
   */
  public Optional<ClusterStatus.Master> memberOn(String host, String serverAddress)
      throws IOException {
    return cluster.status().masters().stream()
        .filter(master ->
            master.name().matches(Pattern.quote(host) + "-\\p{XDigit}{4}")
                || (!serverAddress.isEmpty()
                    && hostOf(master.clientAddress()).equals(hostOf(serverAddress))))
        .findAny();
  }

  /** Hands a member's vote to a standby, or else removes it. */
  public void retire(ClusterStatus.Master master)
      throws UsageException, IOException, InterruptedException {
    List<Standby> standbys = standbys();
    // An earlier attempt may have added a standby already.
    if (standbys.isEmpty() || cluster.status().masters().size() == MEMBERS + 1) {
      cluster.run("masters", "remove", master.name());
      if (cluster.status().masters().size() < MEMBERS) {
        cluster.warn("Until another host joins, the cluster stops if any master fails");
      }
    } else {
      replace(master, standbys.getFirst());
    }
  }

  private void replace(ClusterStatus.Master old, Standby standby)
      throws UsageException, IOException, InterruptedException {
    cluster.run(
        "masters",
        "replace",
        old.name(),
        standby.name,
        standby.address(Host.RAFT_PORT),
        standby.address(Host.MASTER_PORT));
  }

  private List<Standby> standbys() throws IOException {
    List<ClusterStatus.Master> members = cluster.status().masters();
    List<Standby> standbys = new ArrayList<>();
    for (Inventory.Server server : cluster.servers()) {
      if (server.state().equals("up") && server.drain() == null) {
        cluster
            .masterAt(hostOf(server.address()) + ":" + Host.MASTER_PORT)
            .filter(name -> members.stream().noneMatch(member -> member.name().equals(name)))
            .ifPresent(name -> standbys.add(new Standby(name, server)));
      }
    }
    return standbys;
  }
}
