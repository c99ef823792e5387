package dev.ashlar.protocol.rpc;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Message;
import io.netty.buffer.ByteBuf;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Sends requests. The simulation replaces the network behind this interface. Thread-safe. */
public interface RpcSender {
  /** How much longer than its timeout a blocking call waits before it gives up on the sender. */
  Duration GRACE = Duration.ofSeconds(5);

  /**
   * Sends a request. The future fails with AshlarException: UNAVAILABLE if nothing was sent,
   * TIMEOUT if the outcome is unknown, else what the server said. It is completed within {@code
   * timeout} on a thread that must not block.
   *
   * @param payload ownership passes, also on failure
   */
  CompletableFuture<RpcReply> send(
      String address, Message message, @Nullable ByteBuf payload, Duration timeout);

  /**
   * Like {@link #send}, on a connection that serves only this request. It shows whether a new
   * client could connect, since most firewalls spare the connections that exist.
   */
  default CompletableFuture<RpcReply> sendOnNewConnection(
      String address, Message message, Duration timeout) {
    return send(address, message, null, timeout);
  }

  /** {@link #send} without a payload, waiting for the answer, which the caller closes. */
  default RpcReply call(World world, String address, Message message, Duration timeout)
      throws AshlarException {
    return await(world, send(address, message, null, timeout), message, timeout);
  }

  /** Waits for the answer to a request that was sent with this timeout. The caller closes it. */
  static RpcReply await(
      World world, CompletableFuture<RpcReply> answer, Message message, Duration timeout)
      throws AshlarException {
    String requestName = message.getClass().getSimpleName();
    try {
      return world.await(answer, TimeUnit.NANOSECONDS.convert(timeout.plus(GRACE)));
    } catch (ExecutionException e) {
      if (e.getCause() instanceof AshlarException known) {
        throw new AshlarException(known.code(), String.valueOf(known.getMessage()), known);
      }
      throw new AshlarException(
          ErrorCode.INTERNAL, requestName + " failed unexpectedly: " + e.getCause(), e);
    } catch (TimeoutException e) {
      discard(answer);
      throw new AshlarException(ErrorCode.TIMEOUT, requestName + " was not answered in time", e);
    } catch (InterruptedException e) {
      discard(answer);
      Thread.currentThread().interrupt();
      throw new AshlarException(
          ErrorCode.TIMEOUT, "Interrupted while waiting for the answer to " + requestName, e);
    }
  }

  /** Releases the reply to an abandoned request when it arrives. */
  static void discard(CompletableFuture<RpcReply> answer) {
    var _ = answer.thenAccept(RpcReply::close);
  }
}
