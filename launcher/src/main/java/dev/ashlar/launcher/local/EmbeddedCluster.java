package dev.ashlar.launcher.local;

import dev.ashlar.chunkserver.server.ChunkServer;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.process.PidFile;
import dev.ashlar.host.server.ChunkServerCommand;
import dev.ashlar.host.server.HttpOption;
import dev.ashlar.host.server.MasterCommand;
import dev.ashlar.host.server.RunningMaster;
import dev.ashlar.host.server.ServerArguments;
import dev.ashlar.host.server.ServerRunner;
import dev.ashlar.monitor.Monitor;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.security.IdentityRole;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs all servers of a local cluster in this process. Closing stops the chunk servers first. */
public final class EmbeddedCluster implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(EmbeddedCluster.class);

  private final Deque<AutoCloseable> servers = new ArrayDeque<>();
  private final PidFile pid;
  private @Nullable Monitor monitor;

  private EmbeddedCluster(PidFile pid) {
    this.pid = pid;
  }

  /**
   * Starts the servers, which connect to each other in the background.
   *
   * @param formed whether the cluster has run before; if so, a server that cannot start is reported
   *     and the others continue
   * @param http the address of their shared HTTP endpoint, or "off"
   */
  public static EmbeddedCluster start(
      ClusterDirectory directory,
      List<LocalServers.Member> members,
      boolean formed,
      String http,
      Terminal terminal)
      throws IOException, InterruptedException {
    return start(directory, members, formed, http, Readiness.STALL_LIMIT, terminal);
  }

  /** Like the other {@code start}, with a limit for the start of each master. */
  static EmbeddedCluster start(
      ClusterDirectory directory,
      List<LocalServers.Member> members,
      boolean formed,
      String http,
      Duration timeout,
      Terminal terminal)
      throws IOException, InterruptedException {
    EmbeddedCluster cluster =
        new EmbeddedCluster(new PidFile(directory.pid(LocalCluster.EMBEDDED)));
    try {
      cluster.pid
          .claim(); // first: opening a disk may take minutes, and 'down' must find this process
      cluster.startAll(
          members.stream().filter(LocalServers.Member::master).toList(), formed, timeout, terminal);
      if (!cluster.servers.isEmpty()) {
        cluster.serveHttp(http, members.size());
      }
      cluster.startAll(
          members.stream().filter(m -> !m.master()).toList(), formed, timeout, terminal);
      return cluster;
    } catch (Throwable e) {
      cluster.close();
      throw e;
    }
  }

  /** Opens the endpoint with the credentials of the first running master. */
  private void serveHttp(String address, int members) throws IOException {
    List<RunningMaster> masters =
        servers.reversed().stream().map(RunningMaster.class::cast).toList();
    try {
      monitor =
          HttpOption.open(
              HttpOption.parse(address), masters.getFirst().config().credentials(), members);
    } catch (UsageException e) {
      throw new FailedException(Program.explain(e), e);
    }
    if (monitor != null) {
      for (RunningMaster master : masters) {
        monitor.addMaster(master.config(), master.server());
      }
    }
  }

  /** Starts the servers concurrently, because a master waits for its peers. */
  private void startAll(
      List<LocalServers.Member> members, boolean formed, Duration timeout, Terminal terminal)
      throws IOException, InterruptedException {
    Map<String, Future<AutoCloseable>> starts = new LinkedHashMap<>();
    try (ExecutorService threads =
        Executors.newThreadPerTaskExecutor(WorkerThread.factory("start"))) {
      members.forEach(m ->
          starts.put(
              m.name(),
              threads.submit(() -> start(m, formed, members.size() == 1, timeout, terminal))));
    }
    Map<String, Throwable> failed = new LinkedHashMap<>();
    for (Map.Entry<String, Future<AutoCloseable>> s : starts.entrySet()) {
      try {
        servers.push(s.getValue().get());
        if (monitor != null && servers.peek() instanceof ChunkServer server) {
          monitor.addChunkServer(s.getKey(), server);
        }
      } catch (ExecutionException e) {
        failed.put(s.getKey(), Objects.requireNonNullElse(e.getCause(), e));
      }
    }
    if (!failed.isEmpty() && (!formed || failed.size() == members.size())) {
      Throwable first = failed.values().iterator().next();
      throw first instanceof IOException e
          ? e
          : new IOException("A server did not start: " + first, first);
    }
    failed.forEach((name, e) -> {
      LOG.error("{} did not start", name, e);
      terminal.err().println("ashlar up: " + name + " did not start: " + e.getMessage());
    });
  }

  private static AutoCloseable start(
      LocalServers.Member m,
      boolean formed,
      boolean onlyMaster,
      Duration timeout,
      Terminal terminal)
      throws IOException {
    List<String> arguments = m.arguments().subList(1, m.arguments().size());
    try {
      if (m.master()) {
        ServerArguments a = arguments(new MasterCommand(), arguments, terminal);
        return started(
            MasterCommand.prepare(a, MasterCommand.config(a), RunningMaster.Jobs.THIS_PROCESS)
                .start(),
            timeout,
            formed,
            onlyMaster);
      }
      ServerArguments a = arguments(new ChunkServerCommand(), arguments, terminal);
      return ChunkServer.start(
          ChunkServerCommand.config(a), a.credentials(IdentityRole.CHUNK_SERVER), false);
    } catch (UsageException e) {
      throw new IllegalStateException("Generated invalid arguments for " + m.name(), e);
    }
  }

  /**
   * Waits for a master to start.
   *
   * @param formed whether the start may continue in the background after the timeout; checking a
   *     large store takes minutes
   * @param onlyMaster whether it is the only master, so that its failure ends the process
   */
  static RunningMaster started(
      RunningMaster master, Duration timeout, boolean formed, boolean onlyMaster)
      throws IOException {
    try {
      master.server().awaitStarted(timeout);
    } catch (Throwable e) {
      if (!formed || !(e instanceof AshlarException known && known.code() == ErrorCode.TIMEOUT)) {
        master.close();
        throw e;
      }
      LOG.warn("{}; start-up continues in the background", e.getMessage());
      var _ =
          master
              .server()
              .started()
              .whenComplete((_, failure) -> {
                if (onlyMaster) {
                  ServerRunner.haltIfFailed("The master", failure);
                } else if (failure != null) {
                  LOG.error("A master did not start", failure);
                }
              });
    }
    return master;
  }

  private static ServerArguments arguments(
      dev.ashlar.cli.CliCommand command, List<String> arguments, Terminal terminal)
      throws UsageException, IOException {
    return ServerArguments.of(
        new Invocation(Program.parse(command, arguments), terminal), command.options());
  }

  @Override
  public void close() throws IOException {
    if (monitor != null) {
      monitor.close();
    }
    while (!servers.isEmpty()) {
      AutoCloseable server = servers.pop();
      try {
        server.close();
      } catch (Exception e) {
        LOG.error("{} did not stop cleanly", server.getClass().getSimpleName(), e);
      }
    }
    pid.release();
  }
}
