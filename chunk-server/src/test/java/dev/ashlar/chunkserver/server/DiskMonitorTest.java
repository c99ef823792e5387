package dev.ashlar.chunkserver.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.server.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.server.ChunkServerConfig.Timing;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.BlockWrite;
import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.engine.DiskStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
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
    return new DiskMonitor("test", disk, timing, new HeartbeatOutbox(() -> {}), () -> {}, world);
  }

  private ServedDisk served(BlockStore store) {
    return new ServedDisk(
        new DiskDir(dir.resolve("d"), 0), store, new WriteAdmissionQueue(1 << 20));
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

  @Test
  void blockedDiskThreadIsReportedAsHanging() throws Exception {
    AtomicLong busy = new AtomicLong();
    DiskDir path = new DiskDir(dir.resolve("d"), 0);
    DiskSet.Opener opener = (d, _) -> with(store(d), Map.of("busyNs", busy::get));
    try (DiskSet disks =
        DiskSet.open("test", List.of(path), _ -> null, opener, RealWorld.INSTANCE)) {
      ServedDisk disk = disks.all().getFirst();
      DiskMonitor monitor = monitor(disk);
      busy.set(TIMING.diskHang().toNanos());
      monitor.detectHang();
      assertEquals(DiskState.UP, disk.report().state());
      assertSame(disk, disks.inService(disk.id()));
      busy.set(TIMING.diskHang().toNanos() + 1);
      monitor.detectHang();
      assertEquals(DiskState.FAILED, disk.report().state());
      AshlarException e = assertThrows(AshlarException.class, () -> disks.inService(disk.id()));
      assertEquals(ErrorCode.DISK_FAILED, e.code());
      busy.set(0);
      monitor.detectHang();
      assertEquals(DiskState.UP, disk.report().state());
      assertSame(disk, disks.inService(disk.id()));
    }
  }

  /** After a pause or a VM migration, the hang check may run before the disk's thread resumes. */
  @Test
  void processPauseExtendsTheDiskTimeout() throws Exception {
    AtomicLong passedNs = new AtomicLong();
    World world = with(World.class, RealWorld.INSTANCE, Map.of("nanoTime", passedNs::get));
    long second = TimeUnit.SECONDS.toNanos(1);
    try (DiskStore store = open()) {
      ServedDisk disk = served(with(store, Map.of("busyNs", passedNs::get)));
      DiskMonitor monitor = monitor(disk, TIMING, world);
      monitor.detectHang();
      passedNs.addAndGet(180 * second);
      for (int i = 0; i < 120; i++) {
        monitor.detectHang();
        assertEquals(DiskState.UP, disk.report().state());
        passedNs.addAndGet(second);
      }
      monitor.detectHang();
      assertEquals(DiskState.FAILED, disk.report().state(), "It had its time");
      passedNs.addAndGet(180 * second);
      monitor.detectHang();
      assertEquals(DiskState.FAILED, disk.report().state(), "It has not answered since");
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

  private static BlockStore store(DiskDir d) throws IOException {
    return DiskStore.open(d.path(), DiskOptions.DEFAULTS);
  }
}
