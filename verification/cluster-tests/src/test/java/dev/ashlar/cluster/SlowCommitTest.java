package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileLocks;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.LockOwner;
import dev.ashlar.client.OpenFile;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.PosixOptions;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongPredicate;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Calls that wait behind a commit of five minutes. Their waits pass in no real time. */
@Tag("extended")
class SlowCommitTest {
  private static final Owner USER = new Owner(0, 0);
  private static final Duration COMMIT_TIME = Duration.ofMinutes(5);

  @TempDir static Path clusterDir;
  private static InProcessCluster cluster;
  private static int names;

  private final CompletableFuture<Boolean> commitHeld = new CompletableFuture<>();
  private final CompletableFuture<Boolean> commitReleased = new CompletableFuture<>();

  /** Selects the waits that time out at once, given their timeout. */
  private volatile LongPredicate skipped = _ -> false;

  private volatile boolean writesProgress = true;
  private volatile Duration waited = Duration.ZERO;
  private final AtomicInteger touches = new AtomicInteger();
  private InterceptedClient client;
  private FileHandle otherFile;

  @BeforeAll
  static void start() throws IOException {
    cluster = new InProcessCluster(clusterDir, 1, 3);
    cluster.start();
    try (AshlarFileSystem admin = cluster.connect()) {
      admin.quotas().set(Attr.ROOT, 0, 0); // nothing is delegated below a quota
    }
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @BeforeEach
  void connect() throws IOException {
    World world =
        (World)
            Proxy.newProxyInstance(
                World.class.getClassLoader(),
                new Class<?>[] {World.class},
                (_, method, arguments) -> {
                  if (method.getName().equals("await")
                      && !commitReleased.isDone()
                      && !((Future<?>) arguments[0]).isDone()
                      && skipped.test((long) arguments[1])) {
                    skip(Duration.ofNanos((long) arguments[1]));
                  }
                  try {
                    return method.invoke(RealWorld.INSTANCE, arguments);
                  } catch (InvocationTargetException e) {
                    throw e.getCause();
                  }
                });
    client = new InterceptedClient(ClientConfig.of(cluster.address()), null, world);
    otherFile = client.files().create(Attr.ROOT, "other" + ++names, 0644, true, "");
  }

  @AfterEach
  void disconnect() {
    client.close();
  }

  private void skip(Duration timeout) throws Exception {
    commitHeld.get(1, TimeUnit.MINUTES);
    if (writesProgress) {
      client.files().truncate(otherFile, waited.toSeconds());
    }
    waited = waited.plus(timeout);
    if (waited.compareTo(COMMIT_TIME) >= 0) {
      commitReleased.complete(true);
    }
    throw new TimeoutException();
  }

  private void holdCommits() {
    client.intercept((request, forward) -> {
      if (request instanceof CommitFiles commit && commit.inode() != otherFile.inode()) {
        commitHeld.complete(true);
        return commitReleased.thenCompose(_ -> forward.get());
      }
      touches.addAndGet(request instanceof Command.SetAttr ? 1 : 0);
      return forward.get();
    });
  }

  private static boolean isIn(String className) {
    return StackWalker.getInstance()
        .walk(frames -> frames.anyMatch(frame -> frame.getClassName().endsWith("." + className)));
  }

  /** Runs a call whose waits for other threads are skipped. */
  private void runBehindCommit(Executable call) throws Throwable {
    Thread caller = Thread.currentThread();
    skipped =
        _ -> Thread.currentThread().equals(caller) && isIn("Detached") && !isIn("MasterClient");
    try {
      call.execute();
    } finally {
      commitReleased.complete(true);
    }
  }

  private void unlockBehindCommit() throws Throwable {
    try (PosixFileSystem posix = new PosixFileSystem(client.files());
        OpenFile file = posix.create(Attr.ROOT, "f" + names, 0644, USER, true)) {
      LockOwner owner = new LockOwner(file.inode(), LockOwner.Kind.RANGE, 1, 1);
      posix.locks().lock(owner, 0, FileLocks.END, true);
      holdCommits();
      file.append(UTF_8.encode("locked"));
      runBehindCommit(() -> posix.locks().unlock(owner, 0, FileLocks.END));
    }
  }

  @Test
  void unlockWaitsWhileTheClusterAcceptsWrites() throws Throwable {
    unlockBehindCommit();
    assertEquals(COMMIT_TIME, waited);
  }

  @Test
  void unlockFailsIfNoWriteProgresses() {
    writesProgress = false;
    assertEquals(
        ErrorCode.TIMEOUT, assertThrows(AshlarException.class, this::unlockBehindCommit).code());
  }

  @Test
  void syncOfQueuedOperationsWaitsWhileTheClusterAcceptsWrites() throws Throwable {
    try (PosixFileSystem posix =
        new PosixFileSystem(client.files(), PosixOptions.DEFAULT.withWriteBack(true))) {
      long directory = posix.mkdir(Attr.ROOT, "d" + names, 0755, USER).inode();
      holdCommits();
      posix.mkdir(directory, "queued", 0755, USER);
      runBehindCommit(posix::sync);
    }
    assertEquals(COMMIT_TIME, waited);
  }

  @Test
  void smallFileWaitsForAnEarlierPackWhileTheClusterAcceptsWrites() throws Exception {
    holdCommits();
    FutureTask<Attr> first = new FutureTask<>(() -> put("first"));
    Thread.ofVirtual().start(first);
    commitHeld.get(1, TimeUnit.MINUTES);
    Thread caller = Thread.currentThread();
    skipped =
        _ ->
            Thread.currentThread().equals(caller)
                && isIn("SmallFileCommitter")
                && !isIn("MasterClient");
    assertEquals(6, put("second").size());
    assertEquals(5, first.get().size());
    assertTrue(waited.compareTo(COMMIT_TIME) >= 0);
  }

  private Attr put(String name) throws IOException {
    try (FileWriter writer = client.files().stage(Attr.ROOT, name, StageOptions.DEFAULT)) {
      writer.write(UTF_8.encode(name));
      return writer.commit();
    }
  }

  /** PosixFilesTest checks that the waiting writer takes the changes of ctime for progress. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void recalledWriterShowsItsProgress(boolean progresses) throws Exception {
    writesProgress = progresses;
    try (PosixFileSystem holder = new PosixFileSystem(client.files());
        OpenFile held = holder.create(Attr.ROOT, "f" + names, 0644, USER, true);
        AshlarFileSystem fs = cluster.connect();
        PosixFileSystem waiter = new PosixFileSystem(fs);
        OpenFile wanted = waiter.open(held.inode(), OpenMode.WRITE)) {
      holdCommits();
      skipped = _ -> isIn("RecallProgress") && !isIn("MasterClient");
      held.append(UTF_8.encode("first"));
      try {
        assertEquals(11, wanted.append(UTF_8.encode("second")));
      } finally {
        commitReleased.complete(true);
      }
    }
    assertEquals(COMMIT_TIME, waited);
    int count = touches.get();
    assertTrue(progresses ? count >= 19 : count <= 1, count + " changes of ctime");
  }
}
