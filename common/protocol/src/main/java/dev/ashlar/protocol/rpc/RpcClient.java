package dev.ashlar.protocol.rpc;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.Messages;
import dev.ashlar.protocol.message.ReplicaRequest;
import dev.ashlar.protocol.security.Credentials;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Sends requests to servers of one role. It keeps connections to every address used and reconnects
 * after a loss. While reconnecting fails, requests to that address fail immediately. Thread-safe.
 */
public final class RpcClient implements RpcSender, AutoCloseable {
  private final String name;
  private final Role expectedRole;
  private final EventLoops loops;
  private final RpcOptions options;
  private final @Nullable Credentials credentials;
  private final Map<String, ConnectionSlot[]> slotsByAddress = new ConcurrentHashMap<>();
  private final AtomicBoolean closed = new AtomicBoolean();

  /**
   * Creates a client on the shared {@link EventLoops}.
   *
   * @param name used in error messages
   * @param expectedRole the role that the servers must have
   */
  public RpcClient(String name, Role expectedRole) {
    this(name, expectedRole, EventLoops.shared(), RpcOptions.DEFAULT);
  }

  /** The same, with mutual TLS if there are credentials. */
  public RpcClient(String name, Role expectedRole, @Nullable Credentials credentials) {
    this(name, expectedRole, EventLoops.shared(), RpcOptions.DEFAULT, credentials);
  }

  /**
   * @param loops one reference to them passes to the client
   */
  public RpcClient(String name, Role expectedRole, EventLoops loops, RpcOptions options) {
    this(name, expectedRole, loops, options, null);
  }

  /** The same, with mutual TLS if there are credentials. */
  public RpcClient(
      String name,
      Role expectedRole,
      EventLoops loops,
      RpcOptions options,
      @Nullable Credentials credentials) {
    this.name = name;
    this.credentials = credentials;
    this.expectedRole = expectedRole;
    this.loops = loops;
    this.options = options;
  }

  /**
   * Sends a request. The future fails with an {@link AshlarException}: UNAVAILABLE if nothing was
   * sent (no connection, wrong role), UNSUPPORTED_VERSION if nothing was sent because the peer
   * speaks another version, RETRY if the send queue is full, TIMEOUT if the outcome is unknown
   * (connection lost, no reply in time), INVALID for a bad address or a message that cannot be
   * encoded, and otherwise the server's error code. It completes on an event loop, or before this
   * returns, so its callbacks must not block.
   *
   * @param hostPort as in {@code 10.0.0.1:7420}
   * @param payload ownership always passes; its memory may be read until it is released, which can
   *     be after a timeout
   */
  @Override
  public CompletableFuture<RpcReply> send(
      String hostPort, Message message, @Nullable ByteBuf payload, Duration timeout) {
    ByteBuf bytes = payload == null ? Unpooled.EMPTY_BUFFER : payload;
    try {
      ConnectionSlot slot = slotFor(hostPort, message);
      PendingRequest request = prepare(slot, message, bytes, timeout);
      if (!slot.limit().tryAcquire(request.payloadBytes())) {
        throw new AshlarException(
            ErrorCode.RETRY,
            "Too many requests are queued for " + hostPort + ": send fewer at once, or try again");
      }
      slot.submit(request);
      return request.answer();
    } catch (AshlarException e) {
      bytes.release();
      return CompletableFuture.failedFuture(e);
    }
  }

  @Override
  public CompletableFuture<RpcReply> sendOnNewConnection(
      String hostPort, Message message, Duration timeout) {
    try {
      if (closed.get()) {
        throw new AshlarException(ErrorCode.UNAVAILABLE, "The client " + name + " is closed");
      }
      ConnectionSlot slot =
          new ConnectionSlot(HostPort.parse(hostPort), expectedRole, loops, options, credentials);
      PendingRequest request = prepare(slot, message, Unpooled.EMPTY_BUFFER, timeout);
      var _ = slot.limit().tryAcquire(0); // a new queue has room
      slot.submit(request);
      var _ = request.answer().whenComplete((_, _) -> slot.close());
      return request.answer();
    } catch (AshlarException e) {
      return CompletableFuture.failedFuture(e);
    } catch (IllegalArgumentException e) {
      return CompletableFuture.failedFuture(
          new AshlarException(ErrorCode.INVALID, String.valueOf(e.getMessage()), e));
    }
  }

  /**
   * A blocking {@link #send} that waits for queue capacity and for the reply; suited to virtual
   * threads. The caller closes the reply.
   *
   * @throws IllegalStateException on an event loop, where it would deadlock
   */
  public RpcReply call(
      String hostPort, Message message, @Nullable ByteBuf payload, Duration timeout)
      throws AshlarException {
    ByteBuf bytes = payload == null ? Unpooled.EMPTY_BUFFER : payload;
    if (loops.isCaller()) {
      bytes.release();
      throw new IllegalStateException(
          "A blocking call on an event loop would stop all of its connections: use send, or another thread");
    }
    PendingRequest request;
    try {
      ConnectionSlot slot = slotFor(hostPort, message);
      request = prepare(slot, message, bytes, timeout);
      if (!slot.limit().tryAcquire(request.payloadBytes(), timeout.toNanos())) {
        throw new AshlarException(
            ErrorCode.UNAVAILABLE,
            "Too many requests are queued for "
                + hostPort
                + ": "
                + request.name()
                + " was not sent in time");
      }
      slot.submit(request);
    } catch (AshlarException e) {
      bytes.release();
      throw e;
    } catch (InterruptedException e) {
      bytes.release();
      Thread.currentThread().interrupt();
      throw new AshlarException(
          ErrorCode.UNAVAILABLE,
          "Interrupted before " + message.getClass().getSimpleName() + " was sent to " + hostPort,
          e);
    }
    return RpcSender.await(RealWorld.INSTANCE, request.answer(), message, timeout);
  }

  /** {@link #call} without payload. */
  public RpcReply call(String hostPort, Message message, Duration timeout) throws AshlarException {
    return call(hostPort, message, null, timeout);
  }

  /** Closes all connections and fails the requests in flight. */
  @Override
  public void close() {
    if (closed.compareAndSet(false, true)) {
      slotsByAddress.values().stream().flatMap(Arrays::stream).forEach(ConnectionSlot::close);
      loops.close();
    }
  }

  private PendingRequest prepare(
      ConnectionSlot slot, Message message, ByteBuf payload, Duration timeout)
      throws AshlarException {
    AshlarException reason = slot.closedReason();
    if (reason != null) {
      throw reason;
    }
    String requestName = message.getClass().getSimpleName();
    byte[] header;
    try {
      header = Messages.encode(message);
    } catch (RuntimeException e) {
      throw new AshlarException(
          ErrorCode.INVALID, requestName + " cannot be encoded: " + e.getMessage(), e);
    }
    String excess = Frames.excess(header.length, payload.readableBytes());
    if (excess != null) {
      throw new AshlarException(ErrorCode.TOO_LARGE, requestName + " has " + excess + ": split it");
    }
    return new PendingRequest(requestName, header, payload, System.nanoTime() + timeout.toNanos());
  }

  /** Journal records must not queue behind bulk data, nor renewals behind a burst of requests. */
  private static boolean isUrgent(Message message) {
    return message instanceof ReplicaRequest.AppendJournal
        || message instanceof ExtentRequest.Renew;
  }

  /** The last connection is for urgent requests. */
  private ConnectionSlot slotFor(String hostPort, Message message) throws AshlarException {
    ConnectionSlot[] known = slotsByAddress.get(hostPort);
    if (known == null) {
      if (closed.get()) {
        throw new AshlarException(ErrorCode.UNAVAILABLE, "The client " + name + " is closed");
      }
      try {
        HostPort address = HostPort.parse(hostPort);
        known = slotsByAddress.computeIfAbsent(hostPort, _ -> createSlots(address));
        if (closed.get()) { // a concurrent close may have missed them
          Arrays.stream(known).forEach(ConnectionSlot::close);
        }
      } catch (IllegalArgumentException e) {
        throw new AshlarException(ErrorCode.INVALID, String.valueOf(e.getMessage()), e);
      }
    }
    int shared = known.length - 1;
    return known[isUrgent(message) ? shared : ThreadLocalRandom.current().nextInt(shared)];
  }

  private ConnectionSlot[] createSlots(HostPort address) {
    ConnectionSlot[] slots = new ConnectionSlot[options.connectionsPerAddress() + 1];
    Arrays.setAll(
        slots, _ -> new ConnectionSlot(address, expectedRole, loops, options, credentials));
    return slots;
  }
}
