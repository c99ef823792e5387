package dev.ashlar.chunkserver.scheduling;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.config.ChunkServerConfig.RebuildLimits;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** How client load limits the time in which background I/O may run. */
class BackgroundWindowTest {
  private static final int MIB = 1 << 20;

  private long nowMs = 10_200;
  private final ClientLoad load = new ClientLoad(() -> nowMs * 1_000_000);
  private final BackgroundWindow window =
      new BackgroundWindow(RebuildLimits.DEFAULT, load, () -> nowMs);

  @ParameterizedTest
  @CsvSource({
    "4096, 10, 256, 1000", // light load
    "1048576, 200, 256, 1000",
    "4096, 2, 256, 150", // many requests
    "1048576, 50, 256, 150", // many bytes
    "1048576, 50, 1, 150", // the minimum share
    "1048576, 50, 512, 400",
    "1048576, 50, 2048, 1000"
  })
  void openTimeFollowsTheLoadAndTheBusyRate(
      int bytes, int everyMs, long busyMib, int openPerSecond) {
    RebuildLimits limits =
        new RebuildLimits(2, 1024L * MIB, busyMib * MIB, MIB, Duration.ofSeconds(5));
    BackgroundWindow limited = new BackgroundWindow(limits, load, () -> nowMs);
    int open = 0;
    for (int ms = -1000; ms < 1000; ms++, nowMs++) {
      if (ms % everyMs == 0) {
        load.recordRequest(bytes);
      }
      if (ms >= 0 && limited.delayNs(0) == 0) {
        open++;
      }
    }
    assertEquals(openPerSecond, open);
  }

  @ParameterizedTest
  @CsvSource({"1, false", "8, true"})
  void aFewRequestsAreHeavyLoadIfTheyWaitForTheDisk(int waitMs, boolean heavy) {
    for (int request = 0; request < 50; request++) {
      load.recordRequest(4096);
      Runnable endWait = load.beginWait();
      nowMs += waitMs;
      endWait.run();
      nowMs += 10 - waitMs;
    }
    assertEquals(heavy, window.delayNs(0) > 0);
    nowMs = 11_399;
    assertEquals(0, window.delayNs(0), "Slow disks rebuild for half of the time");
  }

  @Test
  void opensAgainWhenTheLoadEnds() {
    load.recordRequest(8 * MIB);
    assertEquals(800_000_000, window.delayNs(0));
    nowMs += 1_000;
    assertEquals(0, window.delayNs(0));
  }

  @Test
  void aReadIsNotDelayedIntoItsTimeout() {
    load.recordRequest(8 * MIB);
    assertEquals(800_000_000, window.delayNs(1_000_000_000));
    assertEquals(0, window.delayNs(2_000_000_000));
  }

  @Test
  void aBackgroundReadStartsWithTheNextPeriod() throws Exception {
    World manualTime =
        (World)
            Proxy.newProxyInstance(
                World.class.getClassLoader(),
                new Class<?>[] {World.class},
                (_, method, arguments) ->
                    switch (method.getName()) {
                      case "nanoTime" -> nowMs * 1_000_000;
                      case "sleep" -> nowMs += (long) arguments[0] / 1_000_000;
                      default -> method.invoke(RealWorld.INSTANCE, arguments);
                    });
    BackgroundReads reads = new BackgroundReads("test", window, manualTime);
    CompletableFuture<Long> startedMs = new CompletableFuture<>();
    load.recordRequest(8 * MIB);
    assertTrue(reads.offer(1, () -> startedMs.complete(nowMs)));
    assertEquals(11_000, startedMs.get(30, TimeUnit.SECONDS));
    assertTrue(reads.stop());
  }
}
