package dev.ashlar.chunkserver.server;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.disks.DiskSet;
import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.chunkserver.store.engine.Bytes;
import dev.ashlar.chunkserver.store.engine.DiskStore;
import dev.ashlar.chunkserver.store.io.DiskIo;
import dev.ashlar.chunkserver.store.io.SegmentFile;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.EnvironmentException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.job.ProgressMeter;
import dev.ashlar.protocol.message.DiskHold;
import dev.ashlar.protocol.message.MasterRequest.DiskHistory;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** How a starting server treats its disk paths, and reports them to the leader. */
class DiskStartTest {
  @TempDir Path dir;

  @Test
  void heldPathsStayUntouchedUntilMountedOrReleased() throws Exception {
    try (ServerFixture f = new ServerFixture(dir)) {
      Path mounted = f.disk("s", 0);
      Path released = Files.createDirectories(f.disk("s", 1));
      f.master.held =
          Stream.of(mounted, released)
              .map(p -> new DiskHold("s", p.toString(), 1, "test", true))
              .toList();
      f.servers.add(ChunkServer.start(f.config("s", 2)));
      f.master.heartbeat("s", h -> h.beat() > 5 && h.blank().size() == 2);
      assertFalse(Files.exists(mounted));

      long disk = format(dir.resolve("real"));
      Files.move(dir.resolve("real"), mounted);
      f.master.disk("s", disk, d -> d.state() == DiskState.UP);
      assertEquals(0, released.toFile().list().length);

      f.master.held = List.of();
      f.master.heartbeat("s", h -> h.disks().size() == 2 && h.blank().isEmpty());
    }
  }

  @Test
  void historySurvivesARestartAndAnIndexRebuild() throws Exception {
    try (ServerFixture f = new ServerFixture(dir)) {
      ChunkServer server = f.start("s");
      long disk = ServerFixture.disk(server);
      f.client.put(
          server, disk, new BlockKey(42, 1, 0), f.master.token(42, 1, 1, 3), f.bytes(100), 1 << 20);
      f.master.stamp = new byte[] {1, 2, 3};
      f.master.disk("s", disk, d -> d.history().stamp().length == 3);
      f.stop(server);
      f.master.stamp = new byte[0];
      Files.delete(f.disk("s", 0).resolve("index/data.mdb"));

      DiskHistory history = ServerFixture.report(f.start("s")).history();
      assertEquals(42, history.highestChunk());
      assertArrayEquals(new byte[] {1, 2, 3}, history.stamp());
    }
  }

  @Test
  void listenNameIsAdvertisedAsAName() throws Exception {
    try (ServerFixture f = new ServerFixture(dir)) {
      InetAddress named = InetAddress.getByAddress("localhost", new byte[] {127, 0, 0, 1});
      ChunkServer server =
          f.start(
              ChunkServerConfig.of(
                  "s", new InetSocketAddress(named, 0), List.of(f.master.address()), List.of(dir)));
      assertEquals("localhost:" + server.address().getPort(), f.master.heartbeat("s").address());
    }
  }

  @Test
  void diskBlockedByTheEnvironmentIsAwayAndNotLost() throws Exception {
    DiskDir blocked = new DiskDir(dir.resolve("a"), 0);
    DiskSet.Opener opener =
        (d, listener) -> {
          if (d.equals(blocked)) {
            listener.identified(7);
            throw new EnvironmentException("No address space", "raise the limit", null);
          }
          return DiskStore.open(d.path(), DiskOptions.DEFAULTS);
        };
    try (DiskSet disks =
        DiskSet.open(
            "s",
            List.of(blocked, new DiskDir(dir.resolve("b"), 0)),
            _ -> null,
            opener,
            RealWorld.INSTANCE)) {
      assertEquals(DiskState.OPENING, disks.reports().getFirst().state());
      assertTrue(disks.reports().getFirst().error().endsWith("raise the limit"));
    }
  }

  @Test
  void indexRebuildShowsItsProgress() throws Exception {
    Path path = dir.resolve("a");
    DiskOptions options = DiskOptions.DEFAULTS.withSegment(2 << 20);
    try (DiskStore store = DiskStore.open(path, options)) {
      for (int chunk = 1; chunk <= 4; chunk++) {
        Bytes.put(store, new BlockKey(chunk, 1, 0), new byte[1 << 20]);
      }
    }
    DiskHome home = DiskHome.of(path, false);
    home.resetIndex();
    Set<String> shown = Collections.synchronizedSet(new LinkedHashSet<>());
    ProgressMeter meter = new ProgressMeter("a", () -> 0);
    DiskStore.open(
            observed(DiskHome.class, home, () -> shown.add(meter.describe())),
            options,
            RealWorld.INSTANCE,
            meter)
        .close();
    shown.remove("");
    assertEquals("a is indexing its log: 0 of 4 MiB", shown.iterator().next());
    assertTrue(shown.size() > 1, shown::toString);
  }

  /** Runs {@code observer} before each call of the target, and of the log files that it opens. */
  private static <T> T observed(Class<T> type, Object target, Runnable observer) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (_, method, arguments) -> {
              observer.run();
              Object result = method.invoke(target, arguments);
              Class<?> returned = method.getReturnType();
              return returned == DiskIo.class || returned == SegmentFile.class
                  ? observed(returned, result, observer)
                  : result;
            }));
  }

  private static long format(Path path) throws IOException {
    try (DiskStore store = DiskStore.open(path, DiskOptions.DEFAULTS)) {
      return store.diskId();
    }
  }
}
