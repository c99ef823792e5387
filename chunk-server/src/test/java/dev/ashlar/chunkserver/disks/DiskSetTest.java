package dev.ashlar.chunkserver.disks;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.environment.ChunkServerEnvironment;
import dev.ashlar.chunkserver.environment.OpeningListener;
import dev.ashlar.chunkserver.environment.RealChunkServerEnvironment;
import dev.ashlar.chunkserver.server.ChunkServer;
import dev.ashlar.chunkserver.server.Detour;
import dev.ashlar.chunkserver.server.ServerFixture;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.chunkserver.store.engine.Bytes;
import dev.ashlar.chunkserver.store.engine.DiskStore;
import dev.ashlar.chunkserver.store.engine.Until;
import dev.ashlar.chunkserver.store.index.IndexKeys;
import dev.ashlar.chunkserver.store.index.LmdbStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.EnvironmentException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Opening and closing a server's disks when some are slow, hung or duplicated. */
@Tag("extended")
class DiskSetTest {
  @Test
  @Timeout(120)
  void diskWithADamagedLargeIndexIsOpenedAgain(@TempDir Path dir) throws IOException {
    DiskDir disk = new DiskDir(dir, 0);
    try (BlockStore store = store(disk)) {
      Bytes.put(store, new BlockKey(1, 1, 0), Bytes.random(1, 1_000));
    }
    try (LmdbStore index = LmdbStore.open(dir.resolve("index"))) {
      index.delete(IndexKeys.fence(1));
      index.commit();
    }
    try (var file = new RandomAccessFile(dir.resolve("index/data.mdb").toFile(), "rw")) {
      file.setLength(65 << 20);
    }
    try (DiskSet disks =
        DiskSet.open("s", List.of(disk), _ -> null, (d, _) -> store(d), RealWorld.INSTANCE)) {
      ServedDisk first = disks.all().getFirst();
      Until.holds(() -> {
        disks.reopen(d -> d.store().close());
        assertTrue(disks.reports().stream().noneMatch(r -> r.state() == DiskState.FAILED));
        return !disks.all().isEmpty() && !disks.all().contains(first);
      });
      assertEquals(1, disks.all().getFirst().report().blocks());
    }
  }

  @Test
  void diskKeepsTheClassThatItWasFormattedWith(@TempDir Path dir) throws IOException {
    Path ssd = dir.resolve("ssd");
    Files.createDirectories(ssd.resolve("log"));
    Files.writeString(ssd.resolve("disk.identity"), "format=2\ndisk=7\ncluster=0\ncrc=976bc624\n");
    try (DiskHome home = DiskHome.of(ssd, true)) {
      assertEquals(7, home.disk());
      home.adopt(9);
    }
    assertThrows(EnvironmentException.class, () -> DiskHome.of(ssd, false));
    DiskHome.of(dir.resolve("disk"), false).close();
    assertThrows(EnvironmentException.class, () -> DiskHome.of(dir.resolve("disk"), true));
  }

  @Test
  @Timeout(60)
  void diskThatHangsOnOpenDoesNotBlockOtherDisks(@TempDir Path dir) throws IOException {
    DiskDir good = new DiskDir(dir.resolve("good"), 0);
    DiskDir hangs = new DiskDir(dir.resolve("hangs"), 0);
    CountDownLatch hung = new CountDownLatch(1);
    CountDownLatch closed = new CountDownLatch(1);
    DiskSet.Opener opener =
        (d, listener) -> {
          if (d.equals(hangs)) {
            listener.identified(7);
            await(hung);
            return signalingClose(store(d), closed);
          }
          return store(d);
        };
    try (DiskSet disks =
        DiskSet.open(
            "s",
            List.of(hangs, good),
            _ -> null,
            opener,
            Duration.ofSeconds(3),
            RealWorld.INSTANCE)) {
      assertEquals(1, disks.all().size());
      assertEquals(good.path(), disks.all().getFirst().path());
      assertEquals(
          List.of(DiskState.OPENING, DiskState.UP),
          disks.reports().stream().map(DiskReport::state).toList());
      AshlarException e = assertThrows(AshlarException.class, () -> disks.serving(7));
      assertEquals(ErrorCode.RETRY, e.code());
    } finally {
      hung.countDown();
      await(closed);
    }
  }

  @Test
  @Timeout(60)
  void reconfiguringServesNewDisksAndReleasesOthers(@TempDir Path dir) throws IOException {
    DiskDir kept = new DiskDir(dir.resolve("kept"), 0);
    DiskDir dropped = new DiskDir(dir.resolve("dropped"), 0);
    DiskDir added = new DiskDir(dir.resolve("added"), 0);
    try (DiskSet disks =
        DiskSet.open(
            "s", List.of(kept, dropped), _ -> null, (d, _) -> store(d), RealWorld.INSTANCE)) {
      List<ServedDisk> released = disks.reconfigure(List.of(kept, added));
      assertEquals(List.of(dropped.path()), released.stream().map(ServedDisk::path).toList());
      released.getFirst().store().close();
      while (disks.all().size() < 2) {
        Thread.onSpinWait();
      }
      assertEquals(
          List.of(kept.path(), added.path()), disks.all().stream().map(ServedDisk::path).toList());
      assertEquals(List.of(), disks.reconfigure(List.of(kept, added)));
      assertEquals(2, disks.reports().size());
    }
  }

  /** Reading its log may take hours, and it may be the server's only disk. */
  @Test
  @Timeout(60)
  void slowlyOpeningDiskIsReportedAndEntersService(@TempDir Path dir) throws Exception {
    CountDownLatch recovered = new CountDownLatch(1);
    ChunkServerEnvironment real = new RealChunkServerEnvironment(null, false);
    World impatientWorld =
        with(
            World.class,
            real.world(),
            Map.of(
                "await",
                arguments -> {
                  long ns = (long) arguments[1];
                  if (ns > TimeUnit.SECONDS.toNanos(5) && ns < TimeUnit.MINUTES.toNanos(1)) {
                    throw new TimeoutException("simulated: seconds later");
                  }
                  return real.world()
                      .await((CompletableFuture<?>) arguments[0], (long) arguments[1]);
                }));
    ChunkServerEnvironment environment =
        with(
            ChunkServerEnvironment.class,
            real,
            Map.of(
                "world",
                _ -> impatientWorld,
                "open",
                arguments -> {
                  DiskHome home = DiskHome.of(((DiskDir) arguments[0]).path());
                  ((OpeningListener) arguments[1]).identified(home.disk());
                  await(recovered);
                  return DiskStore.open(home, DiskOptions.DEFAULTS, real.world());
                }));
    try (ServerFixture f = new ServerFixture(dir)) {
      DiskHome.of(f.disk("s", 0)).close();
      f.servers.add(ChunkServer.start(f.config("s", 1), environment));
      DiskReport opening = f.master.heartbeat("s", h -> h.disks().size() == 1).disks().getFirst();
      assertEquals(DiskState.OPENING, opening.state());
      recovered.countDown();
      f.master.disk("s", opening.disk(), d -> d.state() == DiskState.UP);
    }
  }

  /** An operator may leave both a dying disk and its copy in the server. They have the same id. */
  @Test
  void copyOfADiskIsNotServedAlongWithTheOriginal(@TempDir Path dir) throws Exception {
    DiskDir original = new DiskDir(dir.resolve("original"), 0);
    DiskDir copy = new DiskDir(dir.resolve("copy"), 0);
    store(original).close();
    store(copy).close();
    Files.copy(
        original.path().resolve("disk.identity"),
        copy.path().resolve("disk.identity"),
        StandardCopyOption.REPLACE_EXISTING);
    try (DiskSet disks =
        DiskSet.open(
            "s", List.of(original, copy), _ -> null, (d, _) -> store(d), RealWorld.INSTANCE)) {
      assertEquals(1, disks.all().size());
      assertEquals(1, disks.reports().size());
      assertEquals(2, disks.allReports().size());
    }
  }

  /** Otherwise, one hung disk would force all disks to scan their logs after a reboot. */
  @Test
  @Timeout(60)
  void otherDisksSyncTheirIndexesWhenOneHangsAtShutdown(@TempDir Path dir) throws Exception {
    DiskDir good = new DiskDir(dir.resolve("good"), 0);
    DiskDir hangs = new DiskDir(dir.resolve("hangs"), 0);
    CountDownLatch hung = new CountDownLatch(1);
    DiskSet.Opener opener =
        (d, _) ->
            d.equals(good)
                ? store(d)
                : Detour.of(
                    store(d),
                    (method, _) -> {
                      if (method.equals("end")) {
                        await(hung);
                      }
                    });
    DiskSet disks = DiskSet.open("s", List.of(hangs, good), _ -> null, opener, RealWorld.INSTANCE);
    Path boot = good.path().resolve("index/boot");
    assertNotEquals("synced", Files.readString(boot));
    Thread ending = Thread.ofPlatform().start(() -> disks.end());
    while (!Files.readString(boot).equals("synced")) {
      Thread.onSpinWait();
    }
    hung.countDown();
    ending.join();
  }

  /** Otherwise, the server would treat the cluster as new forever. */
  @Test
  void clusterIdIsLearnedEvenIfADiskCannotJoin(@TempDir Path dir) throws Exception {
    DiskSet.Opener opener =
        (d, _) ->
            with(
                BlockStore.class,
                store(d),
                Map.of(
                    "adopt",
                    _ -> {
                      throw new IOException("simulated: the identity cannot be written");
                    }));
    DiskDir fresh = new DiskDir(dir.resolve("fresh"), 0);
    try (DiskSet disks = DiskSet.open("s", List.of(fresh), _ -> null, opener, RealWorld.INSTANCE)) {
      disks.join(5);
      assertEquals(5, disks.cluster());
    }
  }

  private interface Answer {
    Object to(Object[] arguments) throws Exception;
  }

  /** Wraps a real object, and overrides the named methods. */
  private static <T> T with(Class<T> type, T real, Map<String, Answer> answers) {
    return type.cast(
        Proxy.newProxyInstance(
            DiskSetTest.class.getClassLoader(),
            new Class<?>[] {type},
            (_, method, arguments) -> {
              Answer answer = answers.get(method.getName());
              return answer == null ? method.invoke(real, arguments) : answer.to(arguments);
            }));
  }

  /** Wraps a store so that closing it opens the latch. */
  private static BlockStore signalingClose(BlockStore store, CountDownLatch closed) {
    return (BlockStore)
        Proxy.newProxyInstance(
            DiskSetTest.class.getClassLoader(),
            new Class<?>[] {BlockStore.class},
            (_, method, arguments) -> {
              Object result = method.invoke(store, arguments);
              if (method.getName().equals("close")) {
                closed.countDown();
              }
              return result;
            });
  }

  private static BlockStore store(DiskDir d) throws IOException {
    return DiskStore.open(d.path(), DiskOptions.DEFAULTS);
  }

  private static void await(CountDownLatch latch) throws IOException {
    try {
      if (!latch.await(50, TimeUnit.SECONDS)) {
        throw new IOException("Nobody ended the test");
      }
    } catch (InterruptedException e) {
      throw new IOException(e);
    }
  }
}
