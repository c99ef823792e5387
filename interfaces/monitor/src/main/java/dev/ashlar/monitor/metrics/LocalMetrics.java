package dev.ashlar.monitor.metrics;

import dev.ashlar.chunkserver.server.ChunkServer;
import dev.ashlar.client.ClientStats;
import dev.ashlar.master.server.MasterServer;
import dev.ashlar.protocol.internal.storage.WriteTuning;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.security.Credentials;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The metrics that each process exports about itself. */
public final class LocalMetrics {
  private LocalMetrics() {}

  public static void process(Samples out, String version, @Nullable Credentials credentials) {
    out.with("version", version).gauge("build_info", "The version of this process.", 1);
    for (WriteTuning tuning : WriteTuning.values()) {
      Samples each = out.with("mechanism", tuning.toString());
      each.gauge("tuning_enabled", "1 unless this optimization is turned off.", tuning.isOn());
      each.counter("tuning_bytes", "The bytes that this optimization has handled.", tuning.bytes());
    }
    if (credentials != null) {
      out.gauge(
          "certificate_expiry_timestamp_seconds",
          "When the certificate of this process expires.",
          credentials.identity().expires().getEpochSecond());
    }
  }

  public static void master(Samples out, MasterServer master) {
    Optional<ClusterStatus> raft = master.raftStatus();
    out.gauge("raft_leader", "1 if this master leads.", master.leads());
    out.gauge(
        "raft_has_leader",
        "1 if this master knows a leader.",
        raft.isPresent() && !raft.get().leader().isEmpty());
    raft.ifPresent(status -> {
      out.gauge("raft_term", "The current term; it grows with each election.", status.term());
      out.gauge("raft_members", "Voting masters.", status.masters().size());
      out.gauge("raft_applied_index", "The last log entry applied here.", master.appliedIndex());
    });
  }

  public static void chunkServer(Samples out, ChunkServer server) {
    out.gauge(
        "chunk_server_connected", "1 if a leader answered the last heartbeat.", server.connected());
    List<MasterRequest.DiskReport> disks = server.disks();
    for (MasterRequest.DiskState state : MasterRequest.DiskState.values()) {
      out.with("state", state.name().toLowerCase(Locale.ROOT))
          .gauge(
              "chunk_server_disks",
              "Disks of this server by state.",
              disks.stream().filter(disk -> disk.state() == state).count());
    }
    out.gauge(
        "chunk_server_used_bytes",
        "Space used on the disks of this server.",
        disks.stream().mapToLong(MasterRequest.DiskReport::usedBytes).sum());
  }

  public static void client(Samples out, ClientStats stats) {
    out.counter("client_block_reads", "Reads sent to chunk servers.", stats.blockReads());
    out.counter(
        "client_hedged_reads", "Extra reads because a server was late.", stats.hedgedReads());
    out.counter("client_decoded_ranges", "Ranges computed from parity.", stats.decodedRanges());
    out.counter(
        "client_corrupt_blocks", "Blocks received with a wrong checksum.", stats.corruptBlocks());
    out.counter(
        "client_skipped_blocks",
        "Blocks left out of a write because their server failed.",
        stats.givenUpBlocks());
  }

  public static void replication(Samples out, long copiedMs, long sentBytes, long failures) {
    out.gauge(
        "replication_snapshot_timestamp_seconds",
        "When the newest snapshot that the copy has was taken.",
        copiedMs / 1e3);
    out.counter("replication_sent_bytes", "Data sent to the copy.", sentBytes);
    out.counter("replication_failures", "Rounds that failed.", failures);
  }
}
