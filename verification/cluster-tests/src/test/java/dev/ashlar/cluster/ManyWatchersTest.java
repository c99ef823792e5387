package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ChangeWatcher;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileChange;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.PosixRequest;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcSender;
import dev.ashlar.testing.Seed;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Measures the leader's work for many idle watchers while another client makes changes. */
@Tag("slow")
class ManyWatchersTest {
  private static final int CLIENTS = Seed.rounds(125);
  private static final int CHANGES = Seed.rounds(250);

  @TempDir static Path dir;
  private static InProcessCluster cluster;

  private final AtomicLong requests = new AtomicLong();
  private final List<AutoCloseable> resources = new ArrayList<>();
  private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
  private AshlarFileSystem fs;
  private long shared;

  private interface Watch {
    ChangeWatcher on(PosixFileSystem client) throws IOException;
  }

  @BeforeAll
  static void start() throws IOException {
    cluster = new InProcessCluster(dir, 1, 3);
    cluster.start();
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @BeforeEach
  void createFile() throws IOException {
    fs = cluster.connect();
    shared = FixtureFiles.put(fs, "shared", new byte[1], "").inode();
  }

  @AfterEach
  void disconnect() throws Exception {
    threads.shutdownNow();
    for (AutoCloseable resource : resources.reversed()) {
      resource.close();
    }
    fs.close();
  }

  /** Clients with their own sessions and leases; 50 share a connection. */
  private List<PosixFileSystem> connect(int count) throws IOException {
    List<PosixFileSystem> clients = new ArrayList<>();
    while (clients.size() < count) {
      RpcClient rpc = new RpcClient("test-to-master", Role.MASTER);
      resources.add(rpc);
      RpcSender counting =
          (address, message, payload, timeout) -> {
            requests.addAndGet(message instanceof PosixRequest.ReadChanges ? 1 : 0);
            return rpc.send(address, message, payload, timeout);
          };
      for (int i = 0; i < 50 && clients.size() < count; i++) {
        AshlarFileSystem files =
            AshlarFileSystem.connect(
                ClientConfig.of(cluster.address()), RealWorld.INSTANCE, counting, counting);
        resources.add(files);
        clients.add(new PosixFileSystem(files));
      }
    }
    return clients;
  }

  /**
   * Makes many changes and then changes the shared file. Returns the distinct counts of events that
   * the clients got.
   */
  private List<Integer> changeAndCount(String name, Watch watch) throws Exception {
    long busy = fs.mkdirs("/" + name, 0755).inode();
    List<ChangeWatcher> watchers = new ArrayList<>();
    for (PosixFileSystem client : connect(CLIENTS)) {
      watchers.add(watch.on(client));
    }
    requests.set(0);
    long startNs = System.nanoTime();
    List<Future<Integer>> counts =
        watchers.stream().map(watcher -> threads.submit(() -> countUntilShared(watcher))).toList();
    for (int i = 0; i < CHANGES; i++) {
      fs.mkdir(busy, "d" + i, 0755);
    }
    fs.truncate(shared, 0);
    List<Integer> events = new ArrayList<>();
    for (Future<Integer> count : counts) {
      events.add(count.get(2, TimeUnit.MINUTES));
    }
    double seconds = (System.nanoTime() - startNs) / 1e9;
    System.out.printf(
        "%s: %d requests for %d changes in %.1f s%n", name, requests.get(), CHANGES, seconds);
    return events.stream().distinct().toList();
  }

  private int countUntilShared(ChangeWatcher watcher) throws IOException {
    for (int count = 0; ; ) {
      for (FileChange change : watcher.poll(Duration.ofSeconds(10))) {
        // The busy cluster attaches its volume again if a stall has cost it the lease.
        count += change.path().startsWith("/.volumes/") ? 0 : 1;
        if (change.inode() == shared) {
          return count;
        }
      }
    }
  }

  @Test
  void mountsGetEventsOnlyForTheirOpenFiles() throws Exception {
    assertEquals(
        List.of(1),
        changeAndCount(
            "mounts",
            client -> {
              client.open(shared, OpenMode.READ);
              return client.watchOpenFiles(Attr.ROOT);
            }));
  }

  @Test
  void watchersOfTheWholeTreeGetEveryChange() throws Exception {
    assertEquals(
        List.of(CHANGES + 1),
        changeAndCount(
            "watchers", client -> client.watch(Attr.ROOT, ChangeWatcher.Scope.TREE, false)));
  }

  @Test
  void changeOfAFileOpenedAfterTheLastRequestIsReported() throws IOException {
    PosixFileSystem client = connect(1).getFirst();
    ChangeWatcher watcher = client.watchOpenFiles(Attr.ROOT);
    // The file changes before a poll that does not yet list it as open.
    fs.truncate(shared, 0);
    assertEquals(List.of(), watcher.poll(Duration.ZERO));
    client.open(shared, OpenMode.READ);
    assertEquals(
        List.of(shared), watcher.poll(Duration.ZERO).stream().map(FileChange::inode).toList());
  }
}
