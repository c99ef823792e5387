package dev.ashlar.master.raft.log;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.raft.RaftSettings;
import dev.ashlar.master.raft.RaftSetup;
import dev.ashlar.master.raft.replication.RatisCompatibility;
import dev.ashlar.master.raft.replication.RatisReplicator;
import dev.ashlar.master.raft.replication.TestGroup;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("extended")
final class StartFailureTest {
  @TempDir Path dir;

  private RaftSetup setup() {
    return new RaftSetup(
        "m", new UUID(1, 1), dir, "127.0.0.1:0", List.of(), Map.of(), TestGroup.SETTINGS, null);
  }

  @Test
  void onlyAHeldLockMeansThatTheDirectoryIsInUse() {
    assertFalse(
        StartFailure.explain(setup(), new IOException("/mnt/block-1: bad clock"))
            .getMessage()
            .contains("in use"));
    assertTrue(
        StartFailure.explain(setup(), new OverlappingFileLockException())
            .getMessage()
            .contains("in use"));
  }

  @Test
  void environmentFaultsAreNotReportedAsDamage() {
    for (IOException fault :
        List.of(
            new AccessDeniedException("/m/promises"),
            new FileSystemException("/m/promises", null, "Read-only file system"),
            new IOException("/m/promises (Too many open files)"))) {
      AshlarException e = RatisReplicator.openFailure(setup(), fault);
      assertEquals(ErrorCode.UNAVAILABLE, e.code());
      assertFalse(e.getMessage().contains("empty directory"), e::getMessage);
    }
    assertEquals(
        ErrorCode.CORRUPT,
        RatisReplicator.openFailure(setup(), new IOException("Input/output error")).code());
  }

  @Test
  void lackOfAddressSpaceLeavesTheStoreAlone() throws Exception {
    try (TestGroup group = new TestGroup(dir, 1, TestGroup.SETTINGS)) {
      group.count("a");
      group.stop("n1");
      Path store = group.dir("n1").resolve("live/data.mdb");
      byte[] before = Files.readAllBytes(store);
      RaftSettings huge =
          new RaftSettings(
              Duration.ofMillis(600),
              Duration.ofMillis(1200),
              500_000,
              100_000,
              1 << 20,
              true,
              1L << 60,
              false);
      AshlarException e = assertThrows(AshlarException.class, () -> group.start("n1", huge));
      assertArrayEquals(before, Files.readAllBytes(store));
      assertTrue(e.getMessage().contains("--map-size"), e::getMessage);
      group.start("n1");
      assertEquals(2, group.count("a"));
    }
  }

  @Test
  void anotherRatisVersionIsRefused() throws IOException {
    Path jar = Files.createDirectories(dir.resolve("META-INF/maven/org.apache.ratis/ratis-server"));
    Files.writeString(jar.resolve("pom.properties"), "version=3.4.0");
    try (URLClassLoader loader =
        new URLClassLoader(new URL[] {dir.toUri().toURL()}, getClass().getClassLoader())) {
      AshlarException e =
          assertThrows(AshlarException.class, () -> RatisCompatibility.requireVersion(loader));
      assertTrue(e.getMessage().contains("3.4.0"), e::getMessage);
    }
  }
}
