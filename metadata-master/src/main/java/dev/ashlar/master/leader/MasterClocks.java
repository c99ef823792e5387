package dev.ashlar.master.leader;

import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.rpc.RpcSender;
import java.time.Duration;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.NullMarked;

/** Asks the other masters for their clocks, since they send no heartbeats. For the duty thread. */
@NullMarked
final class MasterClocks {
  private static final Duration INTERVAL = Duration.ofSeconds(10);

  private final RpcSender sender;
  private final ClusterClock clock;
  private final LongSupplier nanoTime;
  private long askedNs;

  MasterClocks(RpcSender sender, ClusterClock clock, LongSupplier nanoTime) {
    this.sender = sender;
    this.clock = clock;
    this.nanoTime = nanoTime;
    askedNs = nanoTime.getAsLong() - INTERVAL.toNanos();
  }

  /** Queries each master. Failures are ignored, because health already reports absent masters. */
  void run(List<String> addresses, MasterRequest.Introduce self) {
    if (nanoTime.getAsLong() - askedNs < INTERVAL.toNanos()) {
      return;
    }
    askedNs = nanoTime.getAsLong();
    for (String address : addresses) {
      var _ =
          sender
              .send(address, self, null, INTERVAL)
              .thenAccept(reply -> {
                try (reply) {
                  if (reply.message() instanceof MasterReply.Introduced m) {
                    clock.record("master " + m.name(), "", m.clockMs());
                  }
                }
              });
    }
  }
}
