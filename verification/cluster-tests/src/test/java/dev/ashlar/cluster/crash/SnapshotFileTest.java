package dev.ashlar.cluster.crash;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.torture.faultfs.FaultFs;
import dev.ashlar.torture.faultfs.PowerCut;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Random;
import org.apache.ratis.io.MD5Hash;
import org.apache.ratis.util.MD5FileUtil;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Ratis writes a received snapshot and then its checksum, before it installs both. The snapshot
 * must be durable by then.
 */
@Tag("extended")
final class SnapshotFileTest {
  @TempDir Path dir;

  @Test
  void snapshotIsDurableOnceItsChecksumIsWritten() throws IOException {
    Optional<String> unavailable = FaultFs.unavailableReason();
    assumeTrue(unavailable.isEmpty(), () -> "skipped: " + unavailable.orElse(""));
    try (FaultFs fs =
        FaultFs.mount(Files.createDirectory(dir.resolve("lower")), dir.resolve("mount"))) {
      Path file = fs.mountPoint().resolve("snapshot.1_9");
      byte[] snapshot = new byte[300_000];
      new Random(1).nextBytes(snapshot);
      Files.write(file, snapshot);
      MD5FileUtil.saveMD5File(file.toFile(), MD5Hash.newInstance(new byte[MD5Hash.MD5_LENGTH]));
      fs.powerCut(PowerCut.LOSE_ALL, new Random(1));
      fs.powerOn();
      assertArrayEquals(snapshot, Files.readAllBytes(file));
    }
  }
}
