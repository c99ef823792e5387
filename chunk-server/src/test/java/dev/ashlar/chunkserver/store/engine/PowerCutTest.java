package dev.ashlar.chunkserver.store.engine;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.io.DiskIo;
import dev.ashlar.chunkserver.store.io.RealDiskIo;
import dev.ashlar.chunkserver.store.io.SegmentFile;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.chunkserver.store.log.LogAddress;
import dev.ashlar.linux.Libc;
import dev.ashlar.linux.Programs;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.testing.Seed;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Cuts the power of a store on a real file system, each time just before a sync. The device loses
 * some of its unflushed sectors, and the kernel recovers the file system from the rest.
 */
@Tag("slow")
@Timeout(600)
class PowerCutTest {
  private static final int SEGMENT = 2 << 20;
  private static final DiskOptions OPTIONS =
      DiskOptions.DEFAULTS.withSegment(SEGMENT).withReserve(0);
  private static final int CUTS = 6;
  private static final Logger SERVER = Logger.getLogger("dev.ashlar.chunkserver");

  private record Cut(Path image, Map<BlockKey, byte[]> acknowledged, Set<BlockKey> deleted) {}

  @TempDir Path dir;
  private final Random random = new Random(Seed.value());
  private final Random sectors = new Random(Seed.value());
  private final Map<BlockKey, byte[]> written = new ConcurrentHashMap<>();
  private final ConcurrentSkipListMap<BlockKey, byte[]> acknowledged =
      new ConcurrentSkipListMap<>();
  private final Set<BlockKey> deleted = ConcurrentHashMap.newKeySet();
  private final List<Cut> cuts = new CopyOnWriteArrayList<>();
  private final List<String> complaints = new CopyOnWriteArrayList<>();
  private volatile boolean cutDue;

  private final Handler watcher =
      new Handler() {
        @Override
        public void publish(LogRecord record) {
          if (record.getLevel().intValue() >= Level.WARNING.intValue()) {
            complaints.add(record.getMessage());
          }
        }

        @Override
        public void flush() {}

        @Override
        public void close() {}
      };

  @BeforeEach
  void watchLog() {
    SERVER.addHandler(watcher);
  }

  @AfterEach
  void restore() {
    SERVER.removeHandler(watcher);
    System.clearProperty("ashlar.hardDisks");
  }

  /** A spare is overwritten in place, so there a cut can lose a sector and keep later ones. */
  @ParameterizedTest
  @CsvSource({"ext4,true", "ext4,false", "xfs,true", "xfs,false"})
  void losesNothingAndLeavesNoDamage(String type, boolean spares) throws Exception {
    assumeTrue(
        "true".equals(System.getenv("CI"))
            || Libc.isRoot()
                && Files.exists(Path.of("/dev/loop-control"))
                && Files.exists(Path.of("/sbin/mkfs." + type)),
        "needs root, loop devices and mkfs." + type);
    System.setProperty("ashlar.hardDisks", Boolean.toString(spares));
    Path image = dir.resolve("image");
    Programs.output("truncate", "--size=320M", image.toString());
    Programs.output("mkfs." + type, "-q", image.toString());
    Path mount = Files.createDirectory(dir.resolve("mount"));
    try (VolatileDevice device = new VolatileDevice(image)) {
      Programs.output("mount", device.path(), mount.toString());
      try {
        work(mount.resolve("disk"), device);
      } finally {
        Programs.output("umount", mount.toString());
      }
      assertTrue(device.lostSectors() > 0);
    }
    assertEquals(CUTS, cuts.size());
    for (Cut cut : cuts) {
      Programs.output("mount", "-o", "loop", cut.image.toString(), mount.toString());
      try {
        check(mount.resolve("disk"), cut);
      } finally {
        Programs.output("umount", mount.toString());
      }
      assertEquals(List.of(), complaints, cut.image::toString);
    }
  }

  private void work(Path disk, VolatileDevice device) throws IOException {
    try (DiskStore store = DiskStore.open(disk, OPTIONS)) {
      put(store, 1); // an index without a checkpoint would be rebuilt
    }
    try (DiskStore store = DiskStore.open(disk, OPTIONS, log -> cutting(log, device))) {
      for (int step = 2; step <= 10 * CUTS; step++) {
        if (random.nextInt(3) == 0 && !acknowledged.isEmpty()) {
          BlockKey oldest = acknowledged.pollFirstEntry().getKey();
          Bytes.get(store.delete(List.of(oldest)));
          deleted.add(oldest);
        }
        cutDue = step % 10 == 0;
        put(store, step);
      }
    }
  }

  private void put(DiskStore store, int chunk) throws IOException {
    BlockKey key = new BlockKey(chunk, 1, 0);
    byte[] bytes = Bytes.random(chunk, 1 + random.nextInt(400_000));
    written.put(key, bytes);
    Bytes.put(store, key, 1, 0, 0, bytes, 16 << 10);
    acknowledged.put(key, bytes);
  }

  /**
   * The real directory, with a spare for each segment of a hard disk, and a cut when one is due.
   */
  private DiskIo cutting(Path log, VolatileDevice device) throws IOException {
    RealDiskIo io = new RealDiskIo(log);
    return intercept(
        DiskIo.class,
        io,
        method -> {
          if (method.equals("create")) {
            while (io.prepareFiles(SEGMENT)) {}
            Programs.output("sync", "--file-system", log.toString());
          }
        },
        device);
  }

  private interface Hook {
    void before(String method) throws IOException;
  }

  private <T> T intercept(Class<T> type, T real, Hook hook, VolatileDevice device) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (_, method, arguments) -> {
              hook.before(method.getName());
              try {
                Object result = method.invoke(real, arguments);
                return result instanceof SegmentFile file
                    ? intercept(
                        SegmentFile.class, file, name -> cutIfDue(name, file, device), device)
                    : result;
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            }));
  }

  private void cutIfDue(String method, SegmentFile file, VolatileDevice device) throws IOException {
    if (cutDue && method.equals("sync")) {
      cutDue = false;
      Cut cut =
          new Cut(dir.resolve("cut-" + cuts.size()), Map.copyOf(acknowledged), Set.copyOf(deleted));
      file.flush();
      device.cut(cut.image, cuts.size() % 2 == 0 ? 2 : 10, sectors);
      cuts.add(cut);
    }
  }

  private void check(Path disk, Cut cut) throws IOException {
    Files.writeString(disk.resolve("index/boot"), "an earlier boot");
    try (DiskStore store = DiskStore.open(disk, OPTIONS)) {
      List<BlockKey> keys =
          new ArrayList<>(StoreChecks.rows(store.state()).stream().map(BlockRow::key).toList());
      assertTrue(keys.containsAll(cut.acknowledged.keySet()));
      for (BlockKey key : keys) {
        assertFalse(cut.deleted.contains(key), key::toString);
        assertArrayEquals(written.get(key), Bytes.read(store, key), key::toString);
      }
      assertEquals(List.of(), store.takeBad());

      BlockLog log = store.state().log;
      int last = LogAddress.segment(log.tail());
      keys.add(new BlockKey(1_000, 1, 0));
      Bytes.put(store, keys.getLast(), new byte[2 * SEGMENT]); // ends that segment
      Bytes.get(store.delete(keys));
      Until.holds(() -> log.oldestFrom(0) > last || !complaints.isEmpty());
    }
  }
}
