package dev.ashlar.host.notify;

import dev.ashlar.host.notify.Notifier.Memory;
import dev.ashlar.linux.ProcFs;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.internal.notify.NotifyTarget;
import dev.ashlar.protocol.internal.storage.ChecksummedFile;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.AlertRequest.PollDeliveries;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The {@link Notifier} of a server's process, with its thread, connections and file. */
public final class RunningNotifier implements AutoCloseable {
  /** The name of the file, which has the secrets of the webhooks. */
  public static final String FILE = "notifier";

  private static final Logger LOG = LoggerFactory.getLogger(RunningNotifier.class);
  private static final Duration TIMEOUT = Duration.ofSeconds(3);
  private static final int MAX_ATTEMPTS = 16;

  private final RpcClient toMasters;
  private final RpcClient toServers;
  private final Supplier<List<String>> masters;
  private final Transports transports = Transports.of(System.getenv());
  private final WorkerThread thread = new WorkerThread("notifier");
  private final Notifier notifier;
  private String leader = "";

  /**
   * @param masters the addresses that the server knows
   * @param directory for the file; without one, a restart forgets the targets until a leader
   *     answers
   */
  public RunningNotifier(
      boolean master,
      String name,
      Supplier<List<String>> masters,
      @Nullable Credentials credentials,
      @Nullable Path directory) {
    this.masters = masters;
    toMasters = new RpcClient(name + "-notifier", Role.MASTER, credentials);
    toServers = new RpcClient(name + "-notifier", Role.CHUNK_SERVER, credentials);
    ChecksummedFile<Memory> file =
        directory == null ? null : new ChecksummedFile<>(directory.resolve(FILE), Memory.class);
    String host = ProcFs.read(Path.of("/proc/sys/kernel/hostname"));
    notifier =
        new Notifier(
            master,
            name,
            host.isEmpty() ? name : host,
            new Network(),
            RealWorld.INSTANCE,
            load(file),
            memory -> save(file, memory));
    thread.repeat(PollDeliveries.INTERVAL, notifier::round);
  }

  /** See {@link AlertRequest.GetMasterTold}. */
  public AlertReply.Told told(long sinceMs) {
    return notifier.told(sinceMs);
  }

  private static Memory load(@Nullable ChecksummedFile<Memory> file) {
    try {
      return file == null ? Memory.EMPTY : file.read();
    } catch (IOException e) {
      return Memory.EMPTY; // the leader knows it all
    }
  }

  private static void save(@Nullable ChecksummedFile<Memory> file, Memory memory) {
    try {
      if (file != null) {
        Path fresh = file.path().resolveSibling(FILE + ".new");
        Files.deleteIfExists(fresh);
        Files.createFile(
            fresh,
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        file.write(memory);
      }
    } catch (IOException e) {
      LOG.warn("Cannot store the targets of notifications: {}", e.toString());
    }
  }

  private final class Network implements Notifier.Peers {
    @Override
    public AlertReply.Dispatch poll(PollDeliveries request, List<String> known)
        throws AshlarException {
      Deque<String> next = new ArrayDeque<>(List.of(leader));
      next.addAll(known);
      next.addAll(masters.get());
      Set<String> asked = new HashSet<>(Set.of(""));
      while (!next.isEmpty() && asked.size() <= MAX_ATTEMPTS && !thread.isStopped()) {
        String address = next.remove();
        if (asked.add(address)) {
          try (RpcReply reply = toMasters.call(address, request, TIMEOUT)) {
            if (reply.message() instanceof AlertReply.Dispatch dispatch) {
              leader = address;
              return dispatch;
            }
          } catch (AshlarException e) {
            if (e.code() == ErrorCode.NOT_LEADER) {
              next.addFirst(String.valueOf(e.getMessage()));
            }
          }
        }
      }
      throw new AshlarException(ErrorCode.UNAVAILABLE, "No leader answers");
    }

    @Override
    public boolean isRunning(AlertReply.Notifier other) {
      try {
        (other.master()
                ? toMasters.call(other.address(), new MasterRequest.GetStatus(), TIMEOUT)
                : toServers.call(other.address(), new ChunkRequest.GetServerState(), TIMEOUT))
            .close();
        return true;
      } catch (AshlarException e) {
        return e.code() == ErrorCode.NOT_LEADER; // it is starting
      }
    }

    @Override
    public AlertReply.Told told(AlertReply.Notifier other, long sinceMs) {
      try (RpcReply reply =
          other.master()
              ? toMasters.call(other.address(), new AlertRequest.GetMasterTold(sinceMs), TIMEOUT)
              : toServers.call(other.address(), new ChunkRequest.GetServerTold(sinceMs), TIMEOUT)) {
        return reply.message() instanceof AlertReply.Told told ? told : AlertReply.Told.NOBODY;
      } catch (AshlarException e) {
        return AlertReply.Told.NOBODY;
      }
    }

    @Override
    public CompletableFuture<String> send(NotifyTarget target, Notice notice) {
      return thread.isStopped()
          ? CompletableFuture.completedFuture("the server is stopping")
          : transports.send(target, notice);
    }
  }

  @Override
  public void close() {
    thread.stop();
    toMasters.close();
    toServers.close();
    var _ = thread.join(Duration.ofSeconds(1));
  }
}
