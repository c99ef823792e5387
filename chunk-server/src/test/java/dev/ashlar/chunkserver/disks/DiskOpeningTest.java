package dev.ashlar.chunkserver.disks;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.environment.ChunkServerEnvironment;
import dev.ashlar.chunkserver.environment.OpeningListener;
import dev.ashlar.chunkserver.environment.RealChunkServerEnvironment;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.engine.Bytes;
import dev.ashlar.chunkserver.store.engine.Until;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Invariant;
import dev.ashlar.protocol.message.ChunkReply.JournalEnd.LogCondition;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Disks that fail and return. No pause ends by itself: the test ends it with a reload. */
@Timeout(60)
class DiskOpeningTest {
  private static final BlockKey BLOCK = new BlockKey(1, 1, 0);
  private static final byte[] CONTENT = Bytes.random(1, 1_000);

  @TempDir Path root;
  private final ChunkServerEnvironment real = new RealChunkServerEnvironment(null, false);
  private final BlockingQueue<Long> pausesSeconds = new LinkedBlockingQueue<>();
  private final AtomicLong skippedNs = new AtomicLong();
  private volatile CompletableFuture<?> gate = CompletableFuture.completedFuture(true);
  private volatile boolean readable = true;
  private volatile boolean writable = true;
  private volatile boolean closesLate;
  private volatile boolean recoveryHasBug;
  private final SynchronousQueue<Boolean> released = new SynchronousQueue<>();
  private Path path;
  private List<DiskDir> dirs;
  private long id;
  private DiskSet disks;

  private final DiskSet.Opener opener =
      new DiskSet.Opener() {
        @Override
        public BlockStore open(DiskDir dir, OpeningListener listener) throws IOException {
          require(dir, writable);
          Invariant.check(!recoveryHasBug || !dir.path().equals(path), () -> "simulated");
          BlockStore store = real.open(dir, listener);
          return proxy(
              BlockStore.class,
              (_, method, arguments) ->
                  method.getName().equals("awaitRelease")
                      ? !closesLate || released.take()
                      : method.invoke(store, arguments));
        }

        @Override
        public BlockStore openReadOnly(DiskDir dir, OpeningListener listener) throws IOException {
          require(dir, true);
          BlockStore store = real.openReadOnly(dir, listener);
          return proxy(
              BlockStore.class,
              (_, method, arguments) ->
                  method.getName().equals("canWrite") ? writable : method.invoke(store, arguments));
        }

        private void require(DiskDir dir, boolean possible) throws IOException {
          if (dir.path().equals(path)) {
            gate.join();
            if (!readable || !possible) {
              throw new IOException("simulated");
            }
          }
        }
      };

  private static <T> T proxy(Class<T> type, InvocationHandler handler) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }

  private World world() {
    World base = RealWorld.INSTANCE;
    return proxy(
        World.class,
        (_, method, arguments) ->
            switch (method.getName()) {
              case "nanoTime" -> base.nanoTime() + skippedNs.get();
              case "signal" -> recording(base.signal());
              default -> {
                try {
                  yield method.invoke(base, arguments);
                } catch (InvocationTargetException e) {
                  throw e.getCause();
                }
              }
            });
  }

  private World.Signal recording(World.Signal signal) {
    return proxy(
        World.Signal.class,
        (_, method, arguments) -> {
          if (!method.getName().equals("await")) {
            return method.invoke(signal, arguments);
          }
          pausesSeconds.add(TimeUnit.NANOSECONDS.toSeconds((long) arguments[0]));
          return signal.await(TimeUnit.MINUTES.toNanos(1));
        });
  }

  @BeforeEach
  void format() throws IOException {
    path = root.resolve("a");
    dirs = List.of(new DiskDir(path, 0), new DiskDir(root.resolve("b"), 0));
    real.open(dirs.getLast(), _ -> {}).close();
    try (BlockStore store = real.open(dirs.getFirst(), _ -> {})) {
      Bytes.put(store, BLOCK, CONTENT);
      id = store.diskId();
    }
  }

  private void start() throws IOException {
    disks = DiskSet.open("s", dirs, real::inspect, opener, world());
  }

  @AfterEach
  void stop() {
    gate.complete(null);
    disks.close();
  }

  private DiskReport heartbeat() {
    disks.reopen(disk -> disk.store().close());
    return disks.reports().stream().filter(r -> r.disk() == id).findFirst().orElseThrow();
  }

  private void awaitService(boolean readOnly) throws IOException {
    Until.holds(() -> {
      DiskReport report = heartbeat();
      return report.state() == DiskState.UP && report.measured().readOnly() == readOnly;
    });
    assertArrayEquals(CONTENT, Bytes.read(disks.serving(id), BLOCK));
  }

  private void failOnce() throws IOException {
    Files.move(path, root.resolve("away"));
    disks.serving(id).check();
    Files.move(root.resolve("away"), path);
  }

  private void assertRefused(DiskState state, ErrorCode code) {
    assertTrue(disks.reports().stream().anyMatch(r -> r.disk() == id && r.state() == state));
    assertEquals(code, assertThrows(AshlarException.class, () -> disks.serving(id)).code());
  }

  @Test
  void diskThatFailsOnceIsOnlyAwayAndDistrustsItsJournals() throws IOException {
    start();
    assertEquals(LogCondition.CLEAN, Bytes.get(disks.serving(id).journals().fence(7)).log());
    gate = new CompletableFuture<>();
    failOnce();
    assertRefused(DiskState.OPENING, ErrorCode.RETRY);
    heartbeat();
    assertRefused(DiskState.OPENING, ErrorCode.RETRY);
    assertEquals(
        ErrorCode.DATA_AWAY,
        assertThrows(AshlarException.class, () -> disks.responsive(id)).code());
    assertTrue(heartbeat().error().contains("failed"), "the report keeps the cause");
    gate.complete(null);
    awaitService(false);
    assertEquals(LogCondition.TAIL_DROPPED, Bytes.get(disks.serving(id).journals().fence(7)).log());
    assertEquals(List.of(), List.copyOf(pausesSeconds));
  }

  @Test
  void diskThatClosesLateIsAwayUntilItsLockIsReleased() throws Exception {
    start();
    closesLate = true;
    failOnce();
    heartbeat();
    released.put(false);
    released.put(false);
    assertRefused(DiskState.OPENING, ErrorCode.RETRY);
    released.put(true);
    awaitService(false);
  }

  @Test
  void deadDiskIsTriedWithGrowingPauses() throws Exception {
    start();
    readable = false;
    failOnce();
    heartbeat();
    List<Long> pauses = new ArrayList<>();
    while (pauses.size() < 8) {
      pauses.add(pausesSeconds.take());
      assertRefused(DiskState.FAILED, ErrorCode.DISK_FAILED);
      readable = pauses.size() == 8;
      disks.reconfigure(dirs);
    }
    assertEquals(List.of(5L, 10L, 20L, 40L, 80L, 160L, 300L, 300L), pauses);
    awaitService(false);
  }

  @Test
  void vanishedDirectoryIsNeverFormattedAndMayReturn() throws Exception {
    start();
    Files.move(path, root.resolve("away"));
    disks.serving(id).check();
    heartbeat();
    pausesSeconds.take();
    disks.reconfigure(dirs);
    pausesSeconds.take();
    assertRefused(DiskState.FAILED, ErrorCode.DISK_FAILED);
    assertEquals(List.of(), disks.blank());
    assertFalse(Files.exists(path));
    Files.move(root.resolve("away"), path);
    disks.reconfigure(dirs);
    awaitService(false);
  }

  @Test
  void diskThatFailedAtTheStartIsTriedAgain() throws Exception {
    readable = false;
    start();
    assertEquals(5, pausesSeconds.take());
    readable = true;
    disks.reconfigure(dirs);
    Until.holds(() -> disks.all().size() == 2);
    awaitService(false);
  }

  @Test
  void unwritableDiskServesReadsUntilItCanBeWritten() throws Exception {
    writable = false;
    start();
    awaitService(true);
    pausesSeconds.take();
    disks.reconfigure(dirs);
    assertEquals(10, pausesSeconds.take());
    assertTrue(heartbeat().measured().readOnly());
    writable = true;
    disks.reconfigure(dirs);
    awaitService(false);
    writable = false;
    failOnce();
    awaitService(true);
  }

  @Test
  void diskWhoseRecoveryBreaksAnInvariantServesReads() throws Exception {
    recoveryHasBug = true;
    start();
    assertEquals(2, disks.all().size());
    awaitService(true);
  }

  @Test
  void diskThatKeepsFailingServesOnlyReadsDuringItsPauses() throws Exception {
    start();
    failOnce();
    awaitService(false);
    for (long pause : new long[] {5, 10}) {
      failOnce();
      awaitService(true);
      assertEquals(pause, pausesSeconds.take());
      disks.reconfigure(dirs);
      awaitService(false);
    }
    skippedNs.set(TimeUnit.HOURS.toNanos(1));
    failOnce();
    awaitService(false);
    failOnce();
    awaitService(true);
    assertEquals(5, pausesSeconds.take());
    failOnce();
    heartbeat();
    assertEquals(10, pausesSeconds.take());
    assertRefused(DiskState.FAILED, ErrorCode.DISK_FAILED);
  }

  @Test
  void diskThatHangsBeforeItsIdIsReadIsReportedByItsPath() throws IOException {
    gate = new CompletableFuture<>();
    disks = DiskSet.open("s", dirs, real::inspect, opener, Duration.ofMillis(1), world());
    DiskReport report = disks.reports().getFirst();
    assertEquals(0, report.disk());
    assertEquals(path.toString(), report.path());
    assertEquals(DiskState.OPENING, report.state());
    gate.complete(null);
    Until.holds(() -> disks.all().size() == 2);
  }
}
