package dev.ashlar.torture;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.testing.Seed;
import dev.ashlar.torture.faultfs.Fault;
import dev.ashlar.torture.faultfs.FaultFs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the faults that torture injects into a server process and its disks. */
@Timeout(60)
@Tag("extended")
class ServerProcessTest {
  @TempDir Path dir;

  @Test
  void powerCutDoesNotRestoreADestroyedDisk() throws IOException {
    Optional<String> unavailable = FaultFs.unavailableReason();
    assumeTrue(unavailable.isEmpty(), () -> "skipped: " + unavailable.orElse(""));
    long seed = Seed.value();
    System.out.println("ServerProcessTest: seed " + seed);
    Random random = new Random(seed);
    Disk disk = Disk.create(dir, "m", true);
    Path data = disk.data();
    try (ServerProcess member =
        new ServerProcess("m", 0, false, List.of(disk), dir.resolve("m.log"), List.of("true"))) {
      for (int round = 0; round < 10; round++) {
        for (String part : List.of("log", "index", "segments")) {
          Files.createDirectories(data.resolve(part));
          Files.writeString(data.resolve(part).resolve("f"), part);
        }
        Objects.requireNonNull(disk.layer()).inject(Fault.errors(Fault.Action.SYNC));
        member.destroy(member.disks(), random);
        member.powerCut(random);
        assertFalse(Files.exists(data), "after round " + round);
      }
    }
  }
}
