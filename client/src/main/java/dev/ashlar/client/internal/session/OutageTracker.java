package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.World;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** Tracks for how long the masters have not served this client. Thread-safe. */
final class OutageTracker {
  /** The first TLS handshake of a new JVM can take this long on a busy machine. */
  private static final long HANDSHAKE_NS = 2_000_000_000;

  private record Outage(long sinceNs, String reason) {}

  private final World world;
  private final AtomicReference<@Nullable Outage> outage = new AtomicReference<>();
  private volatile boolean everAnswered;

  OutageTracker(World world) {
    this.world = world;
  }

  /** Records a request. Before the first reply, silence counts too: the host may be dead. */
  void sending(String master) {
    if (!everAnswered) {
      outage.compareAndSet(
          null, new Outage(world.nanoTime() + HANDSHAKE_NS, "no answer from " + master + " yet"));
    }
  }

  void failed(String reason) {
    long now = world.nanoTime();
    outage.updateAndGet(
        old -> new Outage(old == null || old.sinceNs - now > 0 ? now : old.sinceNs, reason));
  }

  void answered() {
    everAnswered = true;
    outage.set(null);
  }

  Optional<String> lasting(Duration atLeast) {
    Outage current = outage.get();
    return current != null && world.nanoTime() - current.sinceNs >= atLeast.toNanos()
        ? Optional.of(current.reason)
        : Optional.empty();
  }
}
