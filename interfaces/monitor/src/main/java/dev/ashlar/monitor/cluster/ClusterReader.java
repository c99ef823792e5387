package dev.ashlar.monitor.cluster;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.security.Credentials;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Fetches cluster state for metrics and the console, with short timeouts. Thread-safe. */
public final class ClusterReader implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofSeconds(3);
  private static final long MEMORY_BYTES = 16 << 20;

  /** Bounds the load on the leader, however many browsers are open. */
  private static final long SNAPSHOT_LIFETIME_NS = Duration.ofSeconds(1).toNanos();

  private final List<String> addresses;
  private final @Nullable Credentials credentials;
  private final Object fetching = new Object();
  private @Nullable AshlarFileSystem fs;
  private boolean closed;

  // Guarded by fetching.
  private @Nullable ClusterSnapshot snapshot;
  private String failure = "";
  private long expiresNs = System.nanoTime();

  public ClusterReader(List<String> addresses, @Nullable Credentials credentials) {
    this.addresses = addresses;
    this.credentials = credentials;
  }

  public synchronized AshlarFileSystem fs() throws AshlarException {
    if (closed) {
      throw new AshlarException(ErrorCode.UNAVAILABLE, "The server is stopping");
    }
    if (fs == null) {
      fs =
          AshlarFileSystem.connect(
              ClientConfig.of(addresses)
                  .withMasterDeadline(TIMEOUT)
                  .withBlockTimeout(TIMEOUT)
                  .withMemoryBytes(MEMORY_BYTES),
              credentials);
    }
    return fs;
  }

  /** Returns a recent snapshot. Concurrent callers share one attempt and its outcome. */
  public ClusterSnapshot snapshot() throws AshlarException {
    synchronized (fetching) {
      if (System.nanoTime() - expiresNs >= 0) {
        try {
          snapshot = ClusterSnapshot.fetch(fs());
        } catch (AshlarException e) {
          snapshot = null;
          failure = e.getMessage();
        }
        expiresNs = System.nanoTime() + SNAPSHOT_LIFETIME_NS;
      }
      if (snapshot == null) {
        throw new AshlarException(ErrorCode.UNAVAILABLE, failure);
      }
      return snapshot;
    }
  }

  /** Asks each master for its own state, which works without a leader. */
  public List<ClusterStatus.Master> probe(List<ClusterStatus.Master> masters) {
    try (MasterPoll poll = new MasterPoll(credentials)) {
      Map<String, MasterReply.StatusReply> replies =
          poll.ask(
              masters.stream().map(ClusterStatus.Master::clientAddress).toList(),
              new MasterRequest.GetStatus(),
              MasterReply.StatusReply.class,
              TIMEOUT);
      return masters.stream()
          .map(master -> ownRow(master, replies.get(master.clientAddress())))
          .toList();
    }
  }

  private static ClusterStatus.Master ownRow(
      ClusterStatus.Master master, MasterReply.@Nullable StatusReply reply) {
    List<ClusterStatus.Master> rows = reply == null ? List.of() : reply.status().masters();
    return rows.stream()
        .filter(row -> row.name().equals(master.name()))
        .findFirst()
        .orElse(
            new ClusterStatus.Master(
                master.name(), master.clientAddress(), master.raftAddress(), false, false, -1));
  }

  @Override
  public synchronized void close() {
    closed = true;
    if (fs != null) {
      fs.close();
    }
  }
}
