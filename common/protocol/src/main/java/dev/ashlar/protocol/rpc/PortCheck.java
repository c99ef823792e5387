package dev.ashlar.protocol.rpc;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorRequest;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/** Tells a closed port from a process that answers with an error. */
public final class PortCheck {
  public static final Duration TIMEOUT = Duration.ofSeconds(3);

  private PortCheck() {}

  /** Opens a new connection to a master. The result is why that failed, or empty. Never blocks. */
  public static CompletableFuture<MasterReply.Text> callMaster(RpcSender masters, String address) {
    return masters
        .sendOnNewConnection(address, new MonitorRequest.GetMasterAddresses(), TIMEOUT)
        .handle((reply, failure) -> {
          if (reply != null) {
            reply.close();
          }
          return new MasterReply.Text(silence(failure));
        });
  }

  /** The message of a failure in which no answer arrived. Empty for any answer, also an error. */
  public static String silence(@Nullable Throwable failure) {
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    return cause instanceof AshlarException e
            && (e.code() == ErrorCode.UNAVAILABLE || e.code() == ErrorCode.TIMEOUT)
        ? String.valueOf(e.getMessage())
        : "";
  }

  public static String portOf(String address) {
    return address.substring(address.lastIndexOf(':') + 1);
  }

  /**
   * The remedy for a port that some hosts cannot connect to.
   *
   * @param target the host with the port, as in "the host of master m1"
   * @param sources the hosts that connect, as in "this host"
   */
  public static String remedy(String address, String target, String sources) {
    return "Check the firewalls: allow incoming TCP connections to port %s on %s, and outgoing ones on %s"
        .formatted(portOf(address), target, sources);
  }
}
