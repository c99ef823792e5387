package dev.ashlar.master.leader.liveness;

import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.table.Rows.ServerRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Chunk servers that the leader could not connect to since their last heartbeat. New chunks avoid
 * them at once, so writers need not wait until the silence has lasted long enough. Healing does not
 * use this: a quick restart must not start a rebuild. Thread-safe; never blocks.
 */
public final class StoppedServers {
  private static final long PROBE_INTERVAL_NS = 50_000_000L;

  private final Function<String, CompletableFuture<?>> probe;
  private final LongSupplier clock;
  private final Set<String> probing = new HashSet<>();
  private final Map<String, Long> probedNs = new HashMap<>();
  private final Set<String> stopped = new HashSet<>();

  /**
   * @param probe calls the server at an address, with a timeout
   */
  public StoppedServers(Function<String, CompletableFuture<?>> probe, LongSupplier clock) {
    this.probe = probe;
    this.clock = clock;
  }

  /** Starts a probe, unless one is running or has just ended. */
  public void check(ServerRow server) {
    if (admit(server.server())) {
      var _ =
          probe
              .apply(server.address())
              .whenComplete((_, failure) -> finish(server.server(), failure));
    }
  }

  private synchronized boolean admit(String server) {
    Long last = probedNs.get(server);
    return !stopped.contains(server)
        && (last == null || clock.getAsLong() - last >= PROBE_INTERVAL_NS)
        && probing.add(server);
  }

  private synchronized void finish(String server, @Nullable Throwable failure) {
    probing.remove(server);
    probedNs.put(server, clock.getAsLong());
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    if (cause instanceof AshlarException e && e.code() == ErrorCode.UNAVAILABLE) {
      stopped.add(server);
    }
  }

  public synchronized void recordHeartbeat(String server) {
    stopped.remove(server);
  }

  /**
   * The servers to avoid. If several have stopped outside maintenance, they are not avoided: the
   * whole cluster is probably restarting, and a short wait beats placing chunks on a few disks.
   */
  public synchronized Set<String> toAvoid(Topology topology) {
    stopped.retainAll(topology.servers().keySet());
    Set<String> avoided = new HashSet<>(stopped);
    if (avoided.stream().filter(name -> !topology.lifecycle().inMaintenance(name)).count() > 1) {
      avoided.removeIf(name -> !topology.lifecycle().inMaintenance(name));
    }
    return avoided;
  }
}
