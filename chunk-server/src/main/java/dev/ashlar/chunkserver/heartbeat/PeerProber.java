package dev.ashlar.chunkserver.heartbeat;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.Probe;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/**
 * Checks, on the leader's orders, that chunk servers answer at their advertised addresses. Results
 * may get lost, since the leader repeats its orders. Thread-safe; never blocks.
 */
public final class PeerProber {
  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final int MAX_OUTSTANDING = 32;

  private final RpcSender sender;
  private final Set<Probe> running = new HashSet<>();
  private final List<Probe.Result> results = new ArrayList<>();

  /**
   * @param sender closed by the caller; should not carry bulk transfers, which would delay probes
   */
  public PeerProber(RpcSender sender) {
    this.sender = sender;
  }

  /** Starts those of the probes that are not already running. */
  public void start(List<Probe> probes) {
    for (Probe probe : probes) {
      if (admit(probe)) {
        var _ =
            sender
                .sendOnNewConnection(probe.address(), new ChunkRequest.GetServerState(), TIMEOUT)
                .handle(
                    (reply, failure) -> failure == null ? check(probe, reply) : explain(failure))
                .thenAccept(error -> finish(probe, error));
      }
    }
  }

  /** Removes and returns the results collected so far. */
  public synchronized List<Probe.Result> takeResults() {
    List<Probe.Result> taken = List.copyOf(results);
    results.clear();
    return taken;
  }

  private synchronized boolean admit(Probe probe) {
    return running.size() + results.size() < MAX_OUTSTANDING && running.add(probe);
  }

  private synchronized void finish(Probe probe, @Nullable String error) {
    running.remove(probe);
    if (error != null) {
      results.add(new Probe.Result(probe, error));
    }
  }

  private static String check(Probe probe, RpcReply reply) {
    try (reply) {
      if (!(reply.message() instanceof ChunkReply.ServerState state)) {
        return "the process at this address is not a chunk server";
      }
      return state.server().equals(probe.server())
          ? ""
          : "chunk server " + state.server() + " answers at this address";
    }
  }

  /** Returns null if the peer was merely busy, which proves nothing about its identity. */
  private static @Nullable String explain(Throwable failure) {
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    if (cause instanceof AshlarException e) {
      return e.code() == ErrorCode.RETRY ? null : String.valueOf(e.getMessage());
    }
    return String.valueOf(cause);
  }
}
