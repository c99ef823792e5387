package dev.ashlar.block.nbd;

import dev.ashlar.linux.LocalFiles;
import dev.ashlar.linux.ProcFs;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.Exposure;
import dev.ashlar.protocol.security.HandshakeLimit;
import dev.ashlar.protocol.security.RefusalLog;
import dev.ashlar.volume.hosting.Client;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.net.SocketAddress;
import java.net.StandardProtocolFamily;
import java.net.StandardSocketOptions;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import jdk.net.ExtendedSocketOptions;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Accepts NBD connections on a TCP or Unix socket and serves each on its own thread. */
public final class NbdServer implements AutoCloseable {
  /** A client that stops within a message for this long is disconnected. Idle ones never are. */
  public static final Duration STALL_TIMEOUT = Duration.ofMinutes(2);

  private static final Logger LOG = LoggerFactory.getLogger(NbdServer.class);
  private static final int MAX_CONNECTIONS = 1024;
  private static final int MAX_HANDSHAKES = 128;
  private static final Duration HANDSHAKE_TIMEOUT = Duration.ofSeconds(10);
  private static final int KEEPALIVE_SECONDS = 10;
  private static final int UNIX_SEND_BUFFER_BYTES = 2 << 20;
  private static final Duration ACCEPT_RETRY = Duration.ofSeconds(1);
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(60);
  private static final Duration STOP_STALL_TIMEOUT = Duration.ofSeconds(5);

  private final ServerSocketChannel listener;
  private final SocketAddress address;
  private final Exports exports;
  private final @Nullable Credentials credentials;
  private final @Nullable SpaceWaiters spaceWaiters;
  private final HandshakeLimit handshakes = new HandshakeLimit(MAX_HANDSHAKES, HANDSHAKE_TIMEOUT);
  private final RefusalLog refusals = new RefusalLog("The NBD gateway");
  private final ExportBuffers buffers;
  private volatile Function<String, ? extends @Nullable OperationObserver> observers = _ -> null;
  private final Set<Wire> connections = ConcurrentHashMap.newKeySet();
  private final ExecutorService threads = WorkerThread.virtualExecutor("nbd-server");
  private final WorkerThread acceptor = new WorkerThread("nbd-accept");
  private final WorkerThread stallWatcher = new WorkerThread("nbd-stalls");

  private NbdServer(
      ServerSocketChannel listener,
      Exports exports,
      @Nullable Credentials credentials,
      @Nullable SpaceWaiters spaceWaiters)
      throws IOException {
    this.spaceWaiters = spaceWaiters;
    this.credentials = credentials;
    this.listener = listener;
    this.exports = exports;
    buffers = new ExportBuffers(exports.memoryBytes());
    address = listener.getLocalAddress();
  }

  public static NbdServer start(SocketAddress address, Exports exports, Duration stallTimeout)
      throws IOException {
    return start(address, exports, stallTimeout, null);
  }

  /**
   * Starts a server for the kernel's devices. Their writes wait for space instead of failing, and a
   * request that waits holds up no other.
   */
  public static NbdServer startForMappings(
      SocketAddress address, Exports exports, SpaceWaiters spaceWaiters) throws IOException {
    return start(address, exports, STALL_TIMEOUT, null, spaceWaiters);
  }

  /** With credentials, clients must use STARTTLS and present a certificate. */
  public static NbdServer start(
      SocketAddress address,
      Exports exports,
      Duration stallTimeout,
      @Nullable Credentials credentials)
      throws IOException {
    return start(address, exports, stallTimeout, credentials, null);
  }

  private static NbdServer start(
      SocketAddress address,
      Exports exports,
      Duration stallTimeout,
      @Nullable Credentials credentials,
      @Nullable SpaceWaiters spaceWaiters)
      throws IOException {
    ServerSocketChannel listener;
    if (address instanceof UnixDomainSocketAddress unix) {
      LocalFiles.deleteStaleSocket(unix.getPath());
      listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    } else {
      listener = ServerSocketChannel.open();
    }
    try {
      NbdServer server =
          new NbdServer(
              listener.bind(address, MAX_CONNECTIONS), exports, credentials, spaceWaiters);
      Exposure.warnIfOpen("The NBD gateway", server.address, credentials);
      exports.listening(server.address);
      server.acceptor.start(server::acceptConnections);
      server.stallWatcher.every(
          stallTimeout.dividedBy(4), () -> server.disconnectStalled(stallTimeout));
      return server;
    } catch (IOException | RuntimeException e) {
      listener.close();
      throw e;
    }
  }

  public SocketAddress address() {
    return address;
  }

  /** Reports the requests of later connections to the observer of their export. */
  public void observe(Function<String, OperationObserver> byExport) {
    observers = byExport;
  }

  private void acceptConnections() throws InterruptedException {
    while (listener.isOpen()) {
      try {
        admit(listener.accept());
      } catch (IOException e) {
        if (acceptor.pause(ACCEPT_RETRY.toNanos())) {
          LOG.warn("Cannot accept a connection: {}", e.getMessage());
        }
      }
    }
  }

  private synchronized void admit(SocketChannel channel) throws IOException {
    if (threads.isShutdown()) {
      channel.close();
    } else if (connections.size() >= MAX_CONNECTIONS) {
      channel.close();
      throw new IOException("the limit of " + MAX_CONNECTIONS + " connections is reached");
    } else {
      Wire wire = new Wire(channel);
      connections.add(wire);
      threads.execute(() -> serve(channel, wire));
    }
  }

  /** The export is released first, so a client that waits for the close finds it detached. */
  private void serve(SocketChannel channel, Wire wire) {
    try (wire;
        TlsSession tls = tlsSession(channel, wire);
        Handshake handshake = new Handshake(wire, describeClient(channel), exports, tls)) {
      configure(channel);
      Optional<Handshake.Session> session = handshake.negotiate();
      if (session.isPresent()) {
        new Transmission(
                wire, session.get(), buffers, spaceWaiters, observers.apply(session.get().name()))
            .serve();
      }
    } catch (ProtocolException e) {
      LOG.warn("Disconnected a client that violated the NBD protocol: {}", e.getMessage());
    } catch (IOException e) {
      LOG.debug("A connection ended: {}", e.getMessage());
    } finally {
      connections.remove(wire);
    }
  }

  private static Client describeClient(SocketChannel channel) throws IOException {
    if (channel.getRemoteAddress() instanceof InetSocketAddress inet) {
      String host = inet.getHostString();
      // Each host has loopback addresses of its own.
      return new Client(
          inet.getAddress().isLoopbackAddress() ? host + "/" + hostName() : host,
          (host.contains(":") ? "[" + host + "]" : host) + ":" + inet.getPort());
    }
    if (!channel.supportedOptions().contains(ExtendedSocketOptions.SO_PEERCRED)) {
      return new Client("local", "a local user");
    }

    String user = channel.getOption(ExtendedSocketOptions.SO_PEERCRED).user().getName();
    return new Client(user + "/" + hostName(), "local user " + user);
  }

  private static String hostName() {
    return ProcFs.read(Path.of("/proc/sys/kernel/hostname"));
  }

  private @Nullable TlsSession tlsSession(SocketChannel channel, Wire wire) throws IOException {
    if (credentials == null) {
      return null;
    }
    String client =
        channel.getRemoteAddress() instanceof InetSocketAddress inet
            ? inet.getHostString()
            : "the Unix socket";
    return new TlsSession(
        wire, credentials, handshakes, reason -> refusals.refused(client, reason));
  }

  private void configure(SocketChannel channel) throws IOException {
    if (address instanceof UnixDomainSocketAddress) {
      channel.setOption(StandardSocketOptions.SO_SNDBUF, UNIX_SEND_BUFFER_BYTES);
      return;
    }
    channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
    // Without keep-alive, a client that lost power would keep its volume attached forever.
    channel.setOption(StandardSocketOptions.SO_KEEPALIVE, true);
    channel.setOption(ExtendedSocketOptions.TCP_KEEPIDLE, KEEPALIVE_SECONDS);
    channel.setOption(ExtendedSocketOptions.TCP_KEEPINTERVAL, KEEPALIVE_SECONDS);
  }

  private void disconnectStalled(Duration timeout) {
    for (Wire wire : connections) {
      if (wire.isStalled(timeout)) {
        LOG.warn("Disconnecting a client that has stalled for {} s", timeout.toSeconds());
        wire.close();
      }
    }
  }

  /** Answers the requests in flight, disconnects all clients and releases their exports. */
  @Override
  public void close() throws IOException {
    stallWatcher.stop();
    acceptor.stop();
    listener.close();
    var _ = acceptor.join(STOP_TIMEOUT); // until then, the address is in use
    synchronized (this) {
      threads.shutdown();
    }
    connections.forEach(Wire::drain);
    if (address instanceof UnixDomainSocketAddress unix) {
      Files.deleteIfExists(unix.getPath());
    }
    try {
      for (int seconds = 1; !threads.awaitTermination(1, TimeUnit.SECONDS); seconds++) {
        disconnectStalled(STOP_STALL_TIMEOUT);
        if (seconds >= STOP_TIMEOUT.toSeconds()) {
          throw new IOException(
              "The cluster did not answer within "
                  + seconds
                  + " s; unanswered writes, and unflushed ones with --cache writeback, may be lost");
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("Interrupted while detaching volumes", e);
    } finally {
      connections.forEach(Wire::close);
    }
  }
}
