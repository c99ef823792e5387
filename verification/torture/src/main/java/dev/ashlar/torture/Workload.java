package dev.ashlar.torture;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Runs the torture clients, one thread each, until one detects a violation or they are stopped. Not
 * thread-safe.
 */
final class Workload implements AutoCloseable {
  private static final int STORM = 3;
  private static final int READERS = 2;
  private static final int HISTORY_CLIENTS = 3;
  private static final int HISTORY_EACH = 25;
  private static final Duration MASTER_DEADLINE = Duration.ofSeconds(20);
  private static final Duration END = Duration.ofMinutes(3);
  private static final Duration ADMIN_TIMEOUT = Duration.ofMinutes(4);

  /** Far longer than any operation may take, under any fault. */
  private static final Duration STUCK = Duration.ofMinutes(10);

  private static final long FULL_NS = 100_000_000;

  private final List<CheckedClient> clients = new ArrayList<>();
  private final List<AshlarFileSystem> connections = new ArrayList<>();
  private final List<Thread> threads = new ArrayList<>();
  private final AtomicLong answered = new AtomicLong();
  private final AtomicInteger histories = new AtomicInteger();
  private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
  private final Map<Thread, Long> operationStartsNs = new ConcurrentHashMap<>();
  private final AtomicLong longestNs = new AtomicLong();
  private volatile boolean actionPending;
  private volatile boolean stopping;

  /** Connects all clients; {@link #start} lets them run. */
  Workload(String masters, Plan plan, Random random) throws AshlarException {
    for (int i = 0; i < STORM; i++) {
      clients.add(new StormWorker(masters, "/storm-" + i, random.nextLong(), answered, true));
    }
    clients.add(new AppendWorker(masters, "/append", random.nextLong(), answered));
    clients.add(new OverwriteWorker(masters, "/overwrite", random.nextLong(), answered));
    ReplacedFile file = new ReplacedFile();
    for (int i = 0; i <= READERS; i++) {
      clients.add(
          new ReplaceWorker(
              masters,
              "/replaced",
              random.nextLong(),
              answered,
              file,
              i == 0,
              plan.replacedPolicy(),
              plan.chunkBytes()));
    }
    ClientConfig config = ClientConfig.of(masters).withMasterDeadline(MASTER_DEADLINE);
    for (int i = 0; i < HISTORY_CLIENTS; i++) {
      connections.add(AshlarFileSystem.connect(config));
    }
    for (CheckedClient client : clients) {
      add("client-" + clients.indexOf(client), () -> timed(client::step));
    }
    Random names = new Random(random.nextLong());
    add("history", () -> history(names));
  }

  /** One iteration of a client's loop. */
  private interface Step {
    void run() throws IOException;
  }

  private void timed(Step operation) throws IOException {
    long startNs = System.nanoTime();
    operationStartsNs.put(Thread.currentThread(), startNs);
    try {
      operation.run();
    } finally {
      longestNs.accumulateAndGet(System.nanoTime() - startNs, Math::max);
      operationStartsNs.remove(Thread.currentThread());
    }
  }

  /** The longest operation that has ended since the last call, or is still running. */
  Duration takeLongestWait() {
    long nowNs = System.nanoTime();
    long runningNs =
        operationStartsNs.values().stream().mapToLong(ns -> nowNs - ns).max().orElse(0);
    return Duration.ofNanos(Math.max(runningNs, longestNs.getAndSet(0)));
  }

  /** Makes all other errors violations. */
  void allowOnly(Set<ErrorCode> errors) {
    clients.forEach(client -> client.allowOnly(errors));
  }

  private void add(String name, Step step) {
    threads.add(
        thread(
            name,
            () -> {
              while (!stopping && failure.get() == null) {
                step.run();
              }
            }));
  }

  /** An unstarted thread whose failure is a violation. */
  private Thread thread(String name, Step task) {
    return Thread.ofPlatform()
        .name("torture-" + name)
        .daemon()
        .unstarted(() -> {
          try {
            task.run();
          } catch (Throwable t) {
            failure.compareAndSet(null, t);
          }
        });
  }

  /** Runs concurrent operations on two names, and checks that their history is linearizable. */
  private void history(Random random) throws AshlarException {
    NameHistory history = newHistory();
    if (history == null) {
      return;
    }
    List<Thread> each = new ArrayList<>();
    for (int i = 0; i < HISTORY_CLIENTS; i++) {
      int client = i;
      Random threadRandom = new Random(random.nextLong());
      Step steps =
          () -> {
            for (int n = 0; n < HISTORY_EACH && !stopping; n++) {
              timed(() -> history.once(client, connections.get(client), threadRandom));
              answered.incrementAndGet();
            }
          };
      each.add(thread("history-" + i, steps));
      each.getLast().start();
    }
    for (Thread t : each) {
      joinFully(t);
    }
    Optional<String> violation = history.violation();
    if (violation.isPresent()) {
      throw new AssertionError("Not linearizable: " + violation.get());
    }
  }

  private static void joinFully(Thread t) {
    try {
      if (!t.join(STUCK)) {
        throw new AssertionError(
            t.getName() + " still waits after " + STUCK.toMinutes() + " min for its operations");
      }
    } catch (InterruptedException e) {
      throw new AssertionError("A client was interrupted unexpectedly", e);
    }
  }

  private @Nullable NameHistory newHistory() throws AshlarException {
    AshlarFileSystem files = connections.getFirst();
    while (!stopping) {
      try {
        return new NameHistory(
            files.mkdirs("/history-" + histories.incrementAndGet(), 0755).inode());
      } catch (AshlarException e) {
        if (e.code() == ErrorCode.NO_SPACE) { // the leader's disk is full
          LockSupport.parkNanos(FULL_NS);
        } else if (!CheckedClient.CRASH_ERRORS.contains(e.code())) {
          throw e;
        } // the masters are unavailable, so retry
      }
    }
    return null;
  }

  void start() {
    threads.forEach(Thread::start);
  }

  /** While set, the cluster is healthy, and errors due to missing disks are violations. */
  void setFaultFree(boolean now) {
    clients.forEach(c -> c.faultFree(now));
  }

  /**
   * Like {@link #administer}, but retries until the action succeeds, and fails the run otherwise.
   */
  void administerUntilDone(AdminRequest request) {
    actionPending = true;
    Await.Condition done = () -> !adminClient().admin().administer(request).isEmpty();
    Step retry =
        () -> {
          Await.until(request.commandLine(), ADMIN_TIMEOUT, done);
          actionPending = false;
        };
    thread("admin", retry).start();
  }

  /** Whether an action of {@link #administerUntilDone} is still pending. */
  boolean hasPendingAction() {
    return actionPending;
  }

  /** Sends an admin request in the background, because a master that it needs may be down. */
  void administer(AdminRequest request) {
    Thread.ofPlatform()
        .name("torture-admin")
        .daemon()
        .start(() -> {
          try {
            var _ = adminClient().admin().administer(request);
          } catch (AshlarException e) {
            // The target of a transfer may have been replaced or be behind, and must then not lead.
            boolean invalidTarget =
                e.code() == ErrorCode.NOT_FOUND || e.code() == ErrorCode.INVALID;
            if (!invalidTarget && !CheckedClient.CRASH_ERRORS.contains(e.code())) {
              failure.compareAndSet(null, new AssertionError(request.commandLine() + ": " + e, e));
            }
          }
        });
  }

  /** Returns a client for status and admin requests. */
  AshlarFileSystem adminClient() {
    return connections.getFirst();
  }

  long answered() {
    return answered.get();
  }

  int histories() {
    return histories.get();
  }

  long unknown() {
    return clients.stream().mapToLong(CheckedClient::unknown).sum();
  }

  /** Fails if a client has detected a violation. */
  void requireNoViolation() {
    Throwable t = failure.get();
    if (t != null) {
      throw new AssertionError("A client detected a violation: " + t.getMessage(), t);
    }
  }

  /** Stops all threads after their current operation. */
  void stop() throws InterruptedException {
    stopping = true;
    long deadline = System.nanoTime() + END.toNanos();
    for (Thread t : threads) {
      t.join(Math.max(1, TimeUnit.NANOSECONDS.toMillis(deadline - System.nanoTime())));
      if (t.isAlive()) {
        throw new AssertionError(t.getName() + " is stuck in an operation");
      }
    }
    requireNoViolation();
  }

  /** Checks that all acknowledged data exists. Call it after {@link #stop}. */
  void verify() throws IOException {
    for (CheckedClient client : clients) {
      client.verifyAll();
    }
  }

  /** As {@link #verify}, but reading may fail. */
  void verify(CheckedClient.Unreadable unreadable) throws IOException {
    for (CheckedClient client : clients) {
      client.verifyAll(unreadable);
    }
  }

  /**
   * Whether a file uses only a part of a chunk that has lost too many blocks. Such a file cannot be
   * healed and is reported as lost, yet it is readable if its bytes lie in the surviving data
   * blocks.
   */
  boolean usesPartOfLostChunk(String path) throws AshlarException {
    long inode = adminClient().resolve(path).attr().inode();
    ExtentReply.Extents map =
        adminClient()
            .internal()
            .extents(
                new ExtentRequest.GetExtents(
                    inode, ExtentCommand.LATEST, 0, Long.MAX_VALUE, 1_000, 0));
    for (ExtentReply.Extent extent : map.extents()) {
      Policy policy = Policy.parse(map.chunks().get(extent.chunk()).policy());
      ChunkPlace listed = map.chunks().get(extent.chunk()).place();
      ChunkPlace chunk = adminClient().admin().inspectChunk(listed.group(), listed.chunk()).place();
      long missing =
          IntStream.range(0, policy.width())
              .filter(i -> BlockLayout.blockLength(policy, chunk.storedLength(), i) > 0)
              .filter(i -> !chunk.blocks().get(i).reachable())
              .count();
      if (missing > policy.m() && extent.length() < chunk.storedLength()) {
        return true;
      }
    }
    return false;
  }

  /** Whether the whole file can be read. The content is not checked. */
  boolean canRead(String path) throws IOException {
    try {
      var _ = CheckedClient.readAll(adminClient(), adminClient().resolve(path).attr().inode());
      return true;
    } catch (AshlarException e) {
      return false; // expected for a lost file
    }
  }

  @Override
  public void close() {
    stopping = true;
    clients.forEach(CheckedClient::close);
    connections.forEach(AshlarFileSystem::close);
  }
}
