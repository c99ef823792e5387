package dev.ashlar.monitor;

import dev.ashlar.chunkserver.server.ChunkServer;
import dev.ashlar.master.server.MasterServer;
import dev.ashlar.monitor.cluster.ClusterReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.util.List;
import java.util.Optional;

/**
 * Readiness probes. Each returns why a server is not ready; they are unauthenticated, so the
 * reasons contain no names.
 */
final class Probes {
  private Probes() {}

  static Optional<String> master(MasterServer master) {
    Optional<ClusterStatus> raft = master.raftStatus();
    if (raft.isEmpty()) {
      return Optional.of("the master is starting");
    }
    return raft.get().leader().isEmpty()
        ? Optional.of("the masters have no leader")
        : Optional.empty();
  }

  static Optional<String> chunkServer(ChunkServer server) {
    if (!server.connected()) {
      return Optional.of("no leader accepts the heartbeats");
    }
    List<DiskState> states = server.disks().stream().map(MasterRequest.DiskReport::state).toList();
    if (states.contains(DiskState.OPENING)) {
      return Optional.of("a disk is still opening");
    }
    return states.contains(DiskState.UP) || states.contains(DiskState.FULL)
        ? Optional.empty()
        : Optional.of("no disk is in service");
  }

  static Optional<String> eviction(ChunkServer server) {
    try {
      return Optional.of(server.evictionObstacle()).filter(reason -> !reason.isEmpty());
    } catch (AshlarException e) {
      return Optional.of("no leader has assessed the cluster (" + e.code() + ")");
    }
  }

  static Optional<String> gateway(ClusterReader reader) {
    try {
      var _ = reader.fs().statfs();
      return Optional.empty();
    } catch (AshlarException e) {
      return Optional.of("no leader serves this client (" + e.code() + ")");
    }
  }
}
