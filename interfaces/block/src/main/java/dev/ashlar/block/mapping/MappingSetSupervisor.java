package dev.ashlar.block.mapping;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.process.GarbageLimit;
import dev.ashlar.cli.process.ShutdownHook;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a {@link MappingSupervisor} for each mapping of a set, all in this process. Thread-safe. */
final class MappingSetSupervisor {
  private static final Logger LOG = LoggerFactory.getLogger(MappingSetSupervisor.class);
  private static final Duration REQUEST_TIMEOUT = Duration.ofMinutes(1);
  private static final Duration ACCEPT_RETRY = Duration.ofSeconds(1);

  /** More than a mapping set has mappings. Further requests wait in the socket's backlog. */
  private static final int MAX_REQUESTS = 256;

  private final MappingSet set;
  private final Duration ioTimeout;
  private final MappingGateway gateway;
  private final Map<String, MappingSupervisor> byLabel = new ConcurrentHashMap<>();
  private final Semaphore requests = new Semaphore(MAX_REQUESTS);
  private final CountDownLatch ended = new CountDownLatch(1);

  MappingSetSupervisor(MappingSet set, MappingSettings settings) throws IOException {
    if (!IoFlusher.mark()) {
      LOG.warn(
          "Without CAP_SYS_RESOURCE, mapped devices can stall when this host is short of memory");
    }
    this.set = set;
    ioTimeout = settings.ioTimeout();
    gateway = new MappingGateway(set, settings);
    set.supervisor().claim();
    ShutdownHook.onStop(this::terminate);
    ShutdownHook.install();
    GarbageLimit.start(0);
  }

  /** Takes requests, and resumes the NBD devices of a supervisor that has died. */
  void listen() throws IOException, InterruptedException {
    Files.deleteIfExists(set.supervisorSocket().getPath());
    ServerSocketChannel listener =
        ServerSocketChannel.open(StandardProtocolFamily.UNIX).bind(set.supervisorSocket());
    for (Mapping mapping : Mapping.allOf(set)) {
      if (mapping.hasNbdDevice() && !byLabel.containsKey(mapping.label())) {

        serve(mapping);
      }
    }
    RealWorld.INSTANCE.startLight("mapping-requests", () -> accept(listener));
  }

  private void accept(ServerSocketChannel listener) {
    while (listener.isOpen()) {
      try {
        SocketChannel socket = listener.accept();
        requests.acquireUninterruptibly();
        new WorkerThread("mapping-request").start(() -> answer(socket));
      } catch (IOException e) {
        LOG.warn("Cannot accept a request: {}", e.getMessage());
        LockSupport.parkNanos(ACCEPT_RETRY.toNanos());
      }
    }
  }

  private void answer(SocketChannel socket) {
    try (socket) {
      String error = "";
      try {
        String[] words = MappingSet.readLine(socket, REQUEST_TIMEOUT).split(" ", 2);
        perform(MappingSet.Request.valueOf(words[0]), words[1]);
      } catch (IOException | InterruptedException | TimeoutException | RuntimeException e) {
        error = Program.explain(e).replace('\n', ' ');
      }
      socket.write(UTF_8.encode(error + "\n"));
    } catch (IOException e) {
      LOG.debug("The sender of a request has gone: {}", e.getMessage());
    } finally {
      requests.release();
    }
  }

  private void perform(MappingSet.Request request, String label)
      throws IOException, InterruptedException {
    MappingSupervisor running = byLabel.get(label);
    if (request == MappingSet.Request.SERVE && running == null) {
      serve(
          Mapping.find(set, label)
              .orElseThrow(() -> new FailedException("The mapping has been removed")));
    } else if (request == MappingSet.Request.STOP && running != null) {
      running.disconnect();
    }
  }

  /** Creates the device of a mapping, or resumes its NBD device. */
  void serve(Mapping mapping) throws IOException, InterruptedException {
    MappingSupervisor supervisor =
        new MappingSupervisor(mapping, gateway, ioTimeout, () -> forget(mapping));
    byLabel.put(mapping.label(), supervisor);
    try {
      mapping.supervisor().claim();
      supervisor.start();
    } catch (IOException | RuntimeException e) {
      byLabel.remove(mapping.label());
      supervisor.disconnect();
      throw e;
    }
  }

  private void forget(Mapping mapping) {
    byLabel.remove(mapping.label());
    try {
      if (mapping.hasOwnProcesses()
          || !set.supervisor().process().equals(Optional.of(ProcessHandle.current()))) {
        ended.countDown();
      }
    } catch (IOException e) {
      LOG.warn("Cannot tell whether mappings are left: {}", Program.explain(e));
    }
  }

  /**
   * Waits until the mapping set has been removed, or its only mapping cannot be served any longer.
   */
  void awaitEnd() throws InterruptedException {
    ended.await();
  }

  private void terminate() throws InterruptedException, ExecutionException {
    try (ExecutorService threads =
        Executors.newCachedThreadPool(WorkerThread.factory("mapping-stop"))) {
      List<Callable<Boolean>> tasks = new ArrayList<>();
      for (MappingSupervisor supervisor : byLabel.values()) {
        tasks.add(() -> {
          supervisor.terminate();
          return true;
        });
      }
      for (Future<Boolean> result : threads.invokeAll(tasks)) {
        result.get();
      }
    }
  }
}
