package dev.ashlar.csi;

import dev.ashlar.cli.FailedException;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.protocol.SafeText;
import io.grpc.HandlerRegistry;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerMethodDefinition;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.ServerCalls;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.EpollDomainSocketChannel;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerDomainSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Serves gRPC methods on a Unix socket. */
final class RpcServer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(RpcServer.class);
  private static final int MAX_CALLS_PER_CONNECTION = 256;
  private static final long STOP_SECONDS = 10;

  @FunctionalInterface
  interface Handler<Q, R> {
    R handle(Q request) throws IOException, InterruptedException;
  }

  private final Map<String, ServerMethodDefinition<?, ?>> methods = new HashMap<>();
  private final Set<String> busy = ConcurrentHashMap.newKeySet();
  private final EventLoopGroup loop = newLoop();
  private @Nullable Server server;

  private static EventLoopGroup newLoop() {
    return new MultiThreadIoEventLoopGroup(
        1, new DefaultThreadFactory("csi", true), EpollIoHandler.newFactory());
  }

  /** The channel and its thread last as long as the process. */
  static ManagedChannel connect(Path socket) {
    return NettyChannelBuilder.forAddress(new DomainSocketAddress(socket.toString()))
        .channelType(EpollDomainSocketChannel.class, DomainSocketAddress.class)
        .eventLoopGroup(newLoop())
        .withOption(ChannelOption.SO_KEEPALIVE, null)
        .overrideAuthority("localhost")
        .usePlaintext()
        .build();
  }

  <Q, R> void add(MethodDescriptor<Q, R> method, Handler<Q, R> handler) {
    methods.put(
        method.getFullMethodName(),
        ServerMethodDefinition.create(
            method,
            ServerCalls.asyncUnaryCall((request, observer) -> {
              try {
                observer.onNext(handler.handle(request));
                observer.onCompleted();
              } catch (IOException | InterruptedException | RuntimeException e) {
                Status status = Refusals.statusOf(e);
                boolean bug =
                    e instanceof RuntimeException && !(e instanceof StatusRuntimeException);
                LOG.warn(
                    "{} failed with {}: {}",
                    method.getBareMethodName(),
                    status.getCode(),
                    SafeText.of(String.valueOf(status.getDescription())),
                    bug ? e : null);
                observer.onError(status.asRuntimeException());
              }
            })));
  }

  /** Adds a method whose calls are aborted while another one works on the same subject. */
  <Q, R> void add(
      MethodDescriptor<Q, R> method, Function<Q, String> subject, Handler<Q, R> handler) {
    add(
        method,
        request -> {
          String key = subject.apply(request);
          if (!busy.add(key)) {
            throw Refusals.of(Status.ABORTED, "Another call for " + key + " is in progress");
          }
          try {
            return handler.handle(request);
          } finally {
            busy.remove(key);
          }
        });
  }

  /** Replaces the socket of a process that has died. */
  void start(Path socket) throws IOException {
    Files.createDirectories(socket.resolveSibling(""));
    LocalFiles.deleteStaleSocket(socket);
    if (Files.exists(socket)) {
      throw new FailedException(socket + " is in use or is no socket: choose another --endpoint");
    }
    server =
        NettyServerBuilder.forAddress(new DomainSocketAddress(socket.toString()))
            .channelType(EpollServerDomainSocketChannel.class)
            .bossEventLoopGroup(loop)
            .workerEventLoopGroup(loop)
            .withChildOption(ChannelOption.SO_KEEPALIVE, null)
            .maxConcurrentCallsPerConnection(MAX_CALLS_PER_CONNECTION)
            .fallbackHandlerRegistry(
                new HandlerRegistry() {
                  @Override
                  public @Nullable ServerMethodDefinition<?, ?> lookupMethod(
                      String name, @Nullable String authority) {
                    return methods.get(name);
                  }
                })
            .build()
            .start();
    Files.setPosixFilePermissions(socket, PosixFilePermissions.fromString("rw-------"));
  }

  @Override
  public void close() {
    try {
      if (server != null) {
        server.shutdown().awaitTermination(STOP_SECONDS, TimeUnit.SECONDS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      loop.shutdownGracefully(0, 1, TimeUnit.SECONDS);
    }
  }
}
