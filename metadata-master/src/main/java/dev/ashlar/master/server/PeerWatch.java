package dev.ashlar.master.server;

import dev.ashlar.master.config.MasterConfig.Peer;
import dev.ashlar.master.leader.Leader;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.raft.Replicator;
import dev.ashlar.master.state.cluster.Roster;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.protocol.AshlarException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs {@link PeerDiscovery} for a node. The leader registers the addresses that have changed. */
final class PeerWatch {
  private static final Logger LOG = LoggerFactory.getLogger(PeerWatch.class);

  private final String name;
  private final MasterNode node;
  private final PeerDiscovery discovery;
  private @Nullable Leader lastLeader;

  PeerWatch(String name, MasterNode node, PeerDiscovery discovery) {
    this.name = name;
    this.node = node;
    this.discovery = discovery;
  }

  /** Returns the pause before the next round. */
  Duration round() {
    Metadata metadata = node.metadata();
    List<Peer> others = new ArrayList<>();
    for (Replicator.Member member : node.replicator().members()) {
      Roster.MasterRow row = metadata.read(t -> Roster.find(t, member.name()));
      others.add(
          row == null
              ? new Peer(member.name(), member.raftAddress(), "")
              : new Peer(row.name(), row.raftAddress(), row.clientAddress()));
    }
    if (!others.removeIf(peer -> peer.name().equals(name))) {
      return PeerDiscovery.INTERVAL; // a standby
    }
    List<Peer> answered = discovery.round(metadata.topology().cluster().cluster(), others);
    if (node.replicator().isLeader()) { // also before it serves: a migration waits for the others
      answered.stream().filter(peer -> !others.contains(peer)).forEach(this::register);
    }
    Leader leader = node.leadership().leader();
    List<String> running = new ArrayList<>();
    if (leader != null) {
      running.addAll(node.replicator().reachable());
      running.add(name);
      if (!leader.equals(lastLeader)) {
        leader.health().register(_ -> discovery.healthReasons());
      }
    }
    lastLeader = leader;
    discovery.assess(running);
    return PeerDiscovery.INTERVAL;
  }

  private void register(Peer peer) {
    Roster.MasterRow row = node.metadata().read(t -> Roster.find(t, peer.name()));
    try {
      if (row != null && !peer.clientAddress().isEmpty()) {
        node.metadata()
            .proposeAndWait(
                new LogCommand.RegisterMaster(
                    row.name(), row.incarnation(), peer.raftAddress(), peer.clientAddress()));
      }
    } catch (AshlarException e) {
      LOG.debug("Cannot register the address of {}, will retry: {}", peer.name(), e.toString());
    }
  }
}
