package dev.ashlar.chunkserver.disks;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.config.ChunkServerConfig.Timing;
import dev.ashlar.chunkserver.heartbeat.HeartbeatOutbox;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.BlockWrite;
import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.engine.DiskStore;
import dev.ashlar.chunkserver.store.io.DiskMeter;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.lang.reflect.Field;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Health checks, hang detection and scrub scheduling for one disk. */
class DiskMonitorTest {
  private static final Timing TIMING =
      new Timing(
          Duration.ofSeconds(1),
          Duration.ofMillis(10),
          Duration.ofMinutes(2),
          Duration.ofDays(14),
          Timing.DEFAULT.scrubBytesPerSecond());

  @TempDir Path dir;

  /** Wraps a store, and overrides the results of the named methods. */
  private static BlockStore with(BlockStore store, Map<String, Supplier<Object>> answers) {
    return with(BlockStore.class, store, answers);
  }

  private static <T> T with(Class<T> type, T real, Map<String, Supplier<Object>> answers) {
    return type.cast(
        Proxy.newProxyInstance(
            DiskMonitorTest.class.getClassLoader(),
            new Class<?>[] {type},
            (_, method, arguments) -> {
              Supplier<Object> answer = answers.get(method.getName());
              return answer == null ? method.invoke(real, arguments) : answer.get();
            }));
  }

  private static DiskMonitor monitor(ServedDisk disk) {
    return monitor(disk, TIMING, RealWorld.INSTANCE);
  }

  private static DiskMonitor monitor(ServedDisk disk, Timing timing, World world) {
    return new DiskMonitor(
        "test",
        disk,
        timing,
        timing.scrub(world, () -> false),
        new HeartbeatOutbox(() -> {}),
        () -> {},
        world);
  }

  private ServedDisk served(BlockStore store) {
    return new ServedDisk(
        new DiskDir(dir.resolve("d"), 0), store, new WriteAdmissionQueue(() -> 1 << 20));
  }

  private DiskStore open() throws Exception {
    return DiskStore.open(dir.resolve("d"), DiskOptions.DEFAULTS);
  }

  @Test
  void checksContinueAfterAnExceptionOrOutOfMemory() throws Exception {
    CountDownLatch looks = new CountDownLatch(3);
    try (DiskStore store = open()) {
      Supplier<Object> check =
          () -> {
            looks.countDown();
            if (looks.getCount() == 2) {
              throw new IllegalStateException("a bug");
            }
            throw new OutOfMemoryError("simulated");
          };
      DiskMonitor monitor = monitor(served(with(store, Map.of("check", check))));
      monitor.start();
      assertTrue(looks.await(30, TimeUnit.SECONDS), "The disk is not looked at any more");
      assertTrue(monitor.stop());
    }
  }

  /** A store with a request that never ends, on a clock that the test moves. */
  private final class Stuck implements AutoCloseable {
    final AtomicLong nowNs = new AtomicLong();
    final DiskMeter meter = new DiskMeter(nowNs::get);
    final DiskMeter.Request request = meter.begin();
    final DiskStore store = open();
    final ServedDisk disk = served(with(store, Map.of("meter", () -> meter)));
    final DiskMonitor monitor =
        monitor(
            disk, TIMING, with(World.class, RealWorld.INSTANCE, Map.of("nanoTime", nowNs::get)));

    Stuck() throws Exception {}

    void heartbeats(int count, int secondsApart) {
      for (int i = 0; i < count; i++) {
        nowNs.addAndGet(TimeUnit.SECONDS.toNanos(secondsApart));
        monitor.detectHang();
      }
    }

    @Override
    public void close() {
      store.close();
    }
  }

  @Test
  void aDiskThatHangsIsAwayButNeverFailed() throws Exception {
    try (Stuck stuck = new Stuck()) {
      stuck.heartbeats(120, 1);
      assertEquals(DiskState.UP, stuck.disk.report().state());
      assertEquals(120_000, stuck.disk.report().measured().stalledMs());

      stuck.heartbeats(1, 1);
      assertEquals(DiskState.OPENING, stuck.disk.report().state());
      assertTrue(stuck.disk.report().measured().overdue());
      assertThrows(AshlarException.class, stuck.disk.hang()::requireResponsive);

      stuck.request.close();
      stuck.heartbeats(1, 1);
      assertEquals(DiskState.UP, stuck.disk.report().state());
      stuck.disk.hang().requireResponsive();
    }
  }

  @Test
  void aWaitThatTimesOutIsForgotten() throws Exception {
    try (Stuck stuck = new Stuck()) {
      HangGuard guard = stuck.disk.hang();
      guard.untilHung(new CompletableFuture<>()).completeExceptionally(new TimeoutException());
      Field waiting = HangGuard.class.getDeclaredField("waiting");
      waiting.setAccessible(true);
      assertEquals(0, ((Collection<?>) waiting.get(guard)).size());
    }
  }

  @Test
  void theLeadersVerdictReleasesWaitingWriters() throws Exception {
    try (Stuck stuck = new Stuck()) {
      CompletableFuture<Long> write = stuck.disk.hang().untilHung(new CompletableFuture<>());
      stuck.heartbeats(6, 1);
      assertFalse(write.isDone());

      stuck.disk.hang().judged(true);
      assertEquals(ErrorCode.DATA_AWAY, ((AshlarException) write.exceptionNow()).code());
      stuck.heartbeats(1, 1);
      assertTrue(stuck.disk.hang().isHung());

      stuck.request.close();
      stuck.heartbeats(1, 1);
      assertFalse(stuck.disk.hang().isHung(), "The end of a hang needs no leader");
    }
  }

  /** After a pause or a VM migration, the hang check may run before the disk's thread resumes. */
  @Test
  void processPauseExtendsTheDiskTimeout() throws Exception {
    try (Stuck stuck = new Stuck()) {
      stuck.heartbeats(1, 180);
      assertEquals(0, stuck.disk.report().measured().stalledMs());
      stuck.heartbeats(120, 1);
      assertEquals(DiskState.UP, stuck.disk.report().state());
      stuck.heartbeats(1, 1);
      assertEquals(DiskState.OPENING, stuck.disk.report().state(), "It had its time");
      stuck.heartbeats(1, 180);
      assertEquals(DiskState.OPENING, stuck.disk.report().state(), "It has not answered since");
    }
  }

  @Test
  void aClockThatIsSetBackDoesNotStopTheScrub() throws Exception {
    AtomicLong backMs = new AtomicLong();
    World world =
        with(
            World.class,
            RealWorld.INSTANCE,
            Map.of("wallMs", () -> System.currentTimeMillis() - backMs.get()));
    Semaphore checks = new Semaphore(0);
    try (DiskStore store = open()) {
      ByteBuffer bytes = ByteBuffer.allocateDirect(100);
      store
          .writeAndSeal(
              new BlockWrite(new BlockKey(1, 1, 0), 1, 1, 0, 0, 0, Checksums.slices(bytes)), bytes)
          .get(30, TimeUnit.SECONDS);
      Supplier<Object> verify =
          () -> {
            checks.release();
            return List.of();
          };
      DiskMonitor monitor =
          monitor(
              served(with(store, Map.of("verify", verify))),
              new Timing(
                  TIMING.heartbeat(),
                  TIMING.diskCheck(),
                  TIMING.diskHang(),
                  Duration.ofMillis(100),
                  TIMING.scrubBytesPerSecond()),
              world);
      monitor.start();
      assertTrue(checks.tryAcquire(30, TimeUnit.SECONDS));
      backMs.set(TimeUnit.DAYS.toMillis(1));
      checks.drainPermits();
      // One check may have started before the clock changed.
      assertTrue(checks.tryAcquire(3, 30, TimeUnit.SECONDS), "The scrub stands still");
      assertTrue(monitor.stop());
    }
  }
}
