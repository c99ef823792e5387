package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenFile;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.testing.Seed;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Open files stay usable when the cluster or a quota is full, and the space can be freed. */
@Tag("extended")
class FullClusterHandleTest {
  private static final int RECORD_BYTES = 4 << 20;

  @Test
  @Tag("slow")
  void punchingLetsAFailedFsyncSucceed() throws IOException {
    byte[] record = new byte[RECORD_BYTES];
    Seed.random().nextBytes(record);
    try (LocalCluster cluster = LocalCluster.embedded(3, "rs-2-1", Map.of("capacity", "64m"));
        AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()))) {
      FileHandle log = fs.create(Attr.ROOT, "log", 0644, true, "");
      do {
        assertTrue(log.size() < 256 << 20, "the cluster never fills up");
        fs.append(log, ByteBuffer.wrap(record));
      } while (trySync(fs, log));
      long synced = log.size() - RECORD_BYTES;
      assertArrayEquals(record, read(fs, log, synced));

      fs.internal().punchHoleNow(log, 0, synced);
      assertEquals(synced, fs.getattr(log.inode()).size());
      assertEquals(0, fs.allocatedBytes(log.inode()));
      Await.until("the punched space is free", Duration.ofMinutes(2), () -> trySync(fs, log));
      fs.release(log);
      assertArrayEquals(record, read(fs, fs.open(log.inode(), OpenMode.READ), synced));
    }
  }

  private static boolean trySync(AshlarFileSystem fs, FileHandle handle) {
    try {
      fs.fsync(handle);
      return true;
    } catch (AshlarException e) {
      assertEquals(ErrorCode.NO_SPACE, e.code(), e::getMessage);
      return false;
    }
  }

  private static byte[] read(AshlarFileSystem fs, FileHandle handle, long offset)
      throws IOException {
    ByteBuffer target = ByteBuffer.allocate(RECORD_BYTES);
    fs.read(handle, offset, target);
    return target.array();
  }

  @Test
  @Tag("slow")
  void narrowDataThatHasFilledItsDisksIsReencoded() throws IOException {
    try (LocalCluster cluster = LocalCluster.startEmpty(1, 3, "rs-2-1", "--capacity", "64m");
        AshlarFileSystem fs =
            AshlarFileSystem.connect(
                ClientConfig.of(cluster.address()).withMasterDeadline(Duration.ofSeconds(10)))) {
      cluster.run("server", "maintenance", "server-3").mustSucceed();
      cluster.kill("server-3");
      assertThrows(
          AshlarException.class,
          () -> {
            for (int i = 0; i < 64; i++) {
              FixtureFiles.put(fs, "f" + i, FixtureFiles.bytes(i, RECORD_BYTES), "");
            }
          });
      cluster.up();
      cluster.run("server", "resume", "server-3").mustSucceed();
      Await.until(
          "the last narrow chunk is gone",
          Duration.ofMinutes(2),
          () -> !cluster.run("health").out().contains("DATA_NARROW"));
      FixtureFiles.expect(fs, "f0", FixtureFiles.bytes(0, RECORD_BYTES));
    }
  }

  @Test
  void aRefusedFsyncIsNotReportedAgainToALaterWriter() throws IOException {
    try (LocalCluster cluster = LocalCluster.embedded(3, "rs-2-1");
        AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()));
        PosixFileSystem posix = new PosixFileSystem(fs)) {
      fs.quotas().set(Attr.ROOT, 1, 0);
      OpenFile refused = posix.create(Attr.ROOT, "file", 0644, new Owner(0, 0), true);
      refused.write(0, ByteBuffer.allocate(RECORD_BYTES));
      assertThrows(AshlarException.class, refused::sync);
      assertThrows(AshlarException.class, refused::close);
      fs.quotas().set(Attr.ROOT, 0, 0);
      try (OpenFile again = posix.open(refused.inode(), OpenMode.WRITE)) {
        again.write(0, ByteBuffer.allocate(5));
        assertEquals(5, again.sync().size());
      }
    }
  }
}
