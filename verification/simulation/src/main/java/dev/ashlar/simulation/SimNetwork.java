package dev.ashlar.simulation;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.Messages;
import dev.ashlar.protocol.rpc.RpcHandler;
import dev.ashlar.protocol.rpc.RpcReply;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Carries encoded requests between machines. Without faults, all messages from one machine to
 * another arrive in order. A request to a closed port fails at once, and one whose server dies ends
 * with an unknown outcome.
 */
final class SimNetwork {
  private static final long BASE_NS = 100_000;
  private static final long JITTER_NS = 150_000;
  private static final long CONNECT_TIMEOUT_NS = 3_000_000_000L;
  private static final int REMEMBERED = 400;

  private final Scheduler scheduler;
  private final Random random;
  private final Map<String, Endpoint> endpoints = new HashMap<>();
  private final Map<String, Long> lastArrivalByLink = new HashMap<>();
  private final Set<String> blocked = new LinkedHashSet<>();
  private final Set<String> closedPorts = new HashSet<>();

  /** By machine and address: whether a firewall spares the connections that exist. */
  private final Map<String, Boolean> firewalls = new HashMap<>();

  private final List<Packet> replayable = new ArrayList<>();
  private final Consumer<String> arrivals;
  private NetworkFaults faults = NetworkFaults.NONE;

  private record Endpoint(SimProcess process, RpcHandler handler, Set<Call> calls) {}

  private record Packet(String from, String to, byte[] message, byte[] payload) {}

  /**
   * @param arrivals called with the machine's name for each delivered message
   */
  SimNetwork(Scheduler scheduler, Random random, Consumer<String> arrivals) {
    this.scheduler = scheduler;
    this.random = random;
    this.arrivals = arrivals;
  }

  void faults(NetworkFaults now) {
    faults = now;
  }

  /** Drops all messages from one machine to the other, until {@link #heal}. */
  void block(String from, String to) {
    blocked.add(from + ">" + to);
  }

  void unblock(String from, String to) {
    blocked.remove(from + ">" + to);
  }

  /** Refuses or accepts connections to an address; its machine can still open its own. */
  void portClosed(String address, boolean closed) {
    if (closed) {
      closedPorts.add(address);
    } else {
      closedPorts.remove(address);
    }
  }

  /** Drops a machine's requests to an address, but not its replies to requests from there. */
  void firewall(String from, String address, boolean sparesOldConnections) {
    firewalls.put(from + ">" + address, sparesOldConnections);
  }

  boolean admits(String from, String address, boolean newConnection) {
    Boolean sparesOld = firewalls.get(from + ">" + address);
    return sparesOld == null || (sparesOld && !newConnection);
  }

  void heal() {
    firewalls.clear();
    closedPorts.clear();
    blocked.clear();
    faults = NetworkFaults.NONE;
  }

  private static String machine(String address) {
    int colon = address.lastIndexOf(':');
    return colon < 0 ? address : address.substring(0, colon);
  }

  void listen(String address, SimProcess process, RpcHandler handler) {
    Endpoint e = new Endpoint(process, handler, new LinkedHashSet<>());
    endpoints.put(address, e);
    process.onExit(() -> close(address, e));
  }

  /** Closes an endpoint. Its pending requests end with an unknown outcome. */
  private void close(String address, Endpoint e) {
    endpoints.remove(address, e);
    for (Call c : List.copyOf(e.calls)) {
      c.lost("The connection to " + address + " was lost");
    }
    e.calls.clear();
  }

  void close(String address) {
    Endpoint e = endpoints.get(address);
    if (e != null) {
      close(address, e);
    }
  }

  /** Returns the delay of a message sent now, or -1 if it is lost. */
  private long delayNs(String from, String to) {
    if (blocked.contains(from + ">" + to) || random.nextDouble() < faults.loss()) {
      return -1;
    }
    long ns = BASE_NS + (long) (random.nextDouble() * JITTER_NS);
    if (faults.delayNs() > 0) {
      ns += (long) (random.nextDouble() * random.nextDouble() * faults.delayNs());
    }
    String link = from + ">" + to;
    long at = scheduler.nowNs() + ns;
    if (random.nextDouble() >= faults.reorder()) {
      at = Math.max(at, lastArrivalByLink.getOrDefault(link, 0L) + 1);
      lastArrivalByLink.put(link, at);
    }
    return at - scheduler.nowNs();
  }

  /** Sends a one-way message, which may be lost or duplicated. {@code arrival} runs on delivery. */
  void datagram(String from, String to, Runnable arrival) {
    for (int copies = random.nextDouble() < faults.duplicate() ? 2 : 1; copies > 0; copies--) {
      long ns = delayNs(from, to);
      if (ns >= 0) {
        scheduler.after(ns, arrival);
      }
    }
  }

  CompletableFuture<RpcReply> send(
      SimWorld sender,
      boolean newConnection,
      String from,
      String address,
      Message message,
      @Nullable ByteBuf payload,
      Duration timeout) {
    byte[] bytes = new byte[payload == null ? 0 : payload.readableBytes()];
    if (payload != null) {
      payload.readBytes(bytes);
      payload.release();
    }
    if (sender.process().dead()) {
      return new CompletableFuture<>();
    }
    Packet packet = new Packet(from, address, Messages.encode(message), bytes);
    Call call = new Call(sender.process(), packet, message.getClass().getSimpleName());
    if (!admits(from, address, newConnection)) {
      scheduler.after(
          Math.min(timeout.toNanos(), CONNECT_TIMEOUT_NS),
          () -> call.refused("No connection to " + address + ": timed out"));
      return call.answer;
    }
    scheduler.after(
        timeout.toNanos(),
        () -> call.lost(call.requestName + " to " + address + " was not answered"));
    if (bytes.length > 0 || random.nextInt(8) == 0) {
      remember(packet);
    }
    for (int copies = random.nextDouble() < faults.duplicate() ? 2 : 1; copies > 0; copies--) {
      long ns = delayNs(from, machine(address));
      if (ns >= 0) {
        Call delivery = copies == 1 ? call : new Call(null, packet, call.requestName);
        scheduler.after(ns, () -> arrive(delivery));
      }
    }
    return call.answer;
  }

  private void remember(Packet p) {
    if (replayable.size() < REMEMBERED) {
      replayable.add(p);
    } else {
      replayable.set(random.nextInt(REMEMBERED), p);
    }
  }

  /** Delivers some old requests again. */
  void replay(int count) {
    for (int i = 0; i < count && !replayable.isEmpty(); i++) {
      Packet p = replayable.get(random.nextInt(replayable.size()));
      scheduler.after(
          random.nextInt(2_000_000_000), () -> arrive(new Call(null, p, "replayed packet")));
    }
  }

  /** Returns the payload as delivered, possibly with a flipped bit. */
  private byte[] maybeCorrupt(byte[] payload) {
    if (payload.length == 0 || random.nextDouble() >= faults.damage()) {
      return payload;
    }
    byte[] damaged = payload.clone();
    damaged[random.nextInt(damaged.length)] ^= (byte) (1 << random.nextInt(8));
    return damaged;
  }

  private void arrive(Call call) {
    String address = call.packet.to();
    Endpoint e = endpoints.get(address);
    if (e == null || closedPorts.contains(address)) {
      call.refused("Nobody listens at " + address);
      return;
    }
    if (e.process.pausedUntilNs() > scheduler.nowNs()) {
      scheduler.after(e.process.pausedUntilNs() - scheduler.nowNs(), () -> arrive(call));
      return;
    }
    Trace trace = scheduler.trace();
    trace.note(scheduler.nowNs());
    trace.note(address.hashCode() * 31L + call.packet.message().length);
    if (trace.verbose()) {
      trace.print(scheduler.nowNs(), call.packet.from() + " > " + address + " " + call.requestName);
    }
    arrivals.accept(machine(address));
    if (e.process.dead()) {
      call.lost("The connection to " + address + " was lost");
      return;
    }
    e.calls.add(call);
    call.at = e;
    Message message = decode(call.packet.message());
    SimRequest request =
        new SimRequest(
            message,
            Unpooled.wrappedBuffer(maybeCorrupt(call.packet.payload())),
            call.packet.from(),
            scheduler,
            call);
    try {
      e.handler.handle(request);
    } catch (ProcessKilled h) {
      return;
    }
  }

  static Message decode(byte[] bytes) {
    try {
      return Messages.decode(ByteBuffer.wrap(bytes));
    } catch (DecodeException e) {
      throw new Violation("A message cannot be read: " + e.getMessage(), e);
    }
  }

  /** A request in flight. */
  private final class Call implements SimRequest.Connection {
    private final CompletableFuture<RpcReply> answer = new CompletableFuture<>();
    private final @Nullable SimProcess sender;
    private final Packet packet;
    private final String requestName;
    private @Nullable Endpoint at;

    /**
     * @param sender null for a duplicate, whose reply is discarded
     */
    private Call(@Nullable SimProcess sender, Packet packet, String requestName) {
      this.sender = sender;
      this.packet = packet;
      this.requestName = requestName;
    }

    @Override
    public boolean serverDead() {
      Endpoint e = at;
      return e == null || e.process.dead();
    }

    private void unregister() {
      Endpoint e = at;
      if (e != null) {
        e.calls.remove(this);
      }
    }

    private void refused(String reason) {
      fail(ErrorCode.UNAVAILABLE, reason);
    }

    @Override
    public void lost(String reason) {
      unregister();
      fail(ErrorCode.TIMEOUT, reason);
    }

    private void fail(ErrorCode code, String reason) {
      if (sender != null && !sender.dead() && !answer.isDone()) {
        scheduler.after(0, () -> deliver(() -> error(code, reason)));
      }
    }

    private void error(ErrorCode code, String reason) {
      answer.completeExceptionally(new AshlarException(code, reason));
    }

    private void deliver(Runnable completion) {
      if (sender == null || sender.dead()) {
        return;
      }
      if (sender.pausedUntilNs() > scheduler.nowNs()) {
        scheduler.after(sender.pausedUntilNs() - scheduler.nowNs(), () -> deliver(completion));
      } else {
        completion.run();
      }
    }

    @Override
    public void answered(Message message, byte[] payload) {
      unregister();
      if (message instanceof ErrorReply e && e.code() == ErrorCode.INTERNAL) {
        scheduler.fail(
            new Violation(packet.to() + " answers " + requestName + " with a bug: " + e.detail()));
      }
      if (message instanceof ExtentReply.VersionLeased leased && leased.version() >= 0) {
        scheduler.trace().count(Coverage.VERSION_LEASE);
      }
      if (sender == null) {
        return;
      }
      byte[] bytes = Messages.encode(message);
      long ns = delayNs(machine(packet.to()), packet.from());
      if (ns >= 0) {
        scheduler.after(ns, () -> deliver(() -> complete(bytes, maybeCorrupt(payload))));
      }
    }

    private void complete(byte[] bytes, byte[] payload) {
      if (answer.isDone()) {
        return;
      }
      arrivals.accept(packet.from());
      scheduler.trace().note(scheduler.nowNs());
      scheduler.trace().note(bytes.length * 31L + payload.length);
      Message message = decode(bytes);
      if (message instanceof ErrorReply e) {
        answer.completeExceptionally(e.exception());
        return;
      }
      ByteBuf memory = Unpooled.EMPTY_BUFFER;
      if (payload.length > 0) {
        memory =
            Unpooled.wrappedBuffer(ByteBuffer.allocateDirect(payload.length).put(payload).flip());
      }
      answer.complete(new RpcReply(message, memory));
    }
  }
}
