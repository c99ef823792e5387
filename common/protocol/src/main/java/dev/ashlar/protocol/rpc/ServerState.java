package dev.ashlar.protocol.rpc;

import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.security.RefusalLog;
import io.netty.channel.Channel;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.ChannelGroupFuture;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.util.concurrent.GlobalEventExecutor;
import java.net.InetSocketAddress;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** What the connections of one server share: its settings, and their totals. Thread-safe. */
final class ServerState {
  private final String name;
  private final RpcOptions options;
  private final Role role;
  private final RpcHandler handler;
  private final RefusalLog refusals;
  private final ChannelGroup channels = new DefaultChannelGroup(GlobalEventExecutor.INSTANCE, true);
  private final AtomicInteger connections = new AtomicInteger();
  private final AtomicLong bytes = new AtomicLong();
  private volatile InetSocketAddress address;
  private volatile @Nullable OperationObserver observer;

  ServerState(
      InetSocketAddress bind, String name, Role role, RpcHandler handler, RpcOptions options) {
    this.address = bind;
    this.name = name;
    this.role = role;
    this.handler = handler;
    this.options = options;
    refusals = new RefusalLog(name);
  }

  InetSocketAddress address() {
    return address;
  }

  void listenOn(Channel listener) {
    channels.add(listener);
    address = (InetSocketAddress) listener.localAddress();
  }

  ChannelGroupFuture closeChannels() {
    return channels.close();
  }

  void observe(OperationObserver requests) {
    observer = requests;
  }

  @Nullable OperationObserver observer() {
    return observer;
  }

  RefusalLog refusals() {
    return refusals;
  }

  Role role() {
    return role;
  }

  RpcHandler handler() {
    return handler;
  }

  RpcOptions options() {
    return options;
  }

  /** The server's name and address, for logs and errors. */
  String describe() {
    return name + " at " + address.getHostString() + ":" + address.getPort();
  }

  /**
   * Registers a connection and returns whether it is within the limit. Either way it counts until
   * {@link #forget}.
   */
  boolean admit(Channel channel) {
    channels.add(channel);
    return connections.incrementAndGet() <= options.connections();
  }

  void forget(Channel channel) {
    channels.remove(channel);
    connections.decrementAndGet();
  }

  /**
   * Adds to the bytes that requests hold in memory, over all connections. A negative number
   * releases them.
   */
  void count(long more) {
    bytes.addAndGet(more);
  }

  /**
   * Whether those bytes are below the server's limit. If not, a connection that already holds some
   * is not read.
   */
  boolean hasCapacity() {
    return bytes.get() < options.bytesPerServer();
  }
}
