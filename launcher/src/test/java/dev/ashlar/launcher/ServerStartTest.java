package dev.ashlar.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import dev.ashlar.testing.JavaProcess;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the exit codes and messages of a server process that stops or fails during startup. */
@Timeout(120)
@Tag("extended")
class ServerStartTest {
  @TempDir Path dir;

  @Test
  void sigtermWhileADiskIsOpeningExitsWithZero() throws Exception {
    Path identity = Files.createDirectory(dir.resolve("disk")).resolve("disk.identity");
    assertEquals(0, new ProcessBuilder("mkfifo", identity.toString()).start().waitFor());
    Process server = start();
    // Opening the pipe returns once the server reads it, which then blocks until it is closed.
    try (OutputStream _ =
        assertTimeoutPreemptively(Duration.ofSeconds(90), () -> Files.newOutputStream(identity))) {
      server.destroy();
      assertEquals(0, server.waitFor());
      assertFalse(Files.exists(dir.resolve("pid")));
    } finally {
      server.destroyForcibly();
    }
  }

  @Test
  void serversRefuseDirectoriesThatAreNotEncrypted() throws IOException {
    Path memory = Path.of("/dev/shm/ashlar-never-created");
    for (String line :
        List.of(
            "master --name=m --client=127.0.0.1:0 --raft=127.0.0.1:0 --dir=$D",
            "chunk-server --name=s --listen=127.0.0.1:0 --masters=127.0.0.1:0 --disk=$D")) {
      CommandResult.run(line + " --require-encryption --check-config", memory, Map.of())
          .expect(1, memory + " is not encrypted");
    }
  }

  private Process start() throws IOException {
    List<String> command = JavaProcess.command(Main.class.getName());
    command.addAll(
        List.of(
            "chunk-server",
            "--name=s",
            "--listen=127.0.0.1:0",
            "--masters=127.0.0.1:0",
            "--disk",
            dir.resolve("disk").toString(),
            "--pid-file",
            dir.resolve("pid").toString()));
    return new ProcessBuilder(command)
        .redirectErrorStream(true)
        .redirectOutput(dir.resolve("output").toFile())
        .start();
  }
}
