package dev.ashlar.master.leader;

import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.rpc.RpcSender;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** Asks the other masters for their state, since they send no heartbeats. For the duty thread. */
public final class MasterProbes {
  public static final Duration INTERVAL = Duration.ofSeconds(3);

  private final RpcSender sender;
  private final Consumer<MasterReply.Introduced> answers;
  private final LongSupplier nanoTime;
  private long askedNs;

  MasterProbes(RpcSender sender, Consumer<MasterReply.Introduced> answers, LongSupplier nanoTime) {
    this.sender = sender;
    this.answers = answers;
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
                    answers.accept(m);
                  }
                }
              });
    }
  }
}
