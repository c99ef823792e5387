package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.testing.JavaProcess;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code ashlar demo} cleans up when it is stopped. */
@NullMarked
@Tag("extended")
class DemoStopTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);

  /** A JVM that pauses at its start creates a file with this prefix and its pid. */
  private static final String PAUSED = "vm.paused.";

  /** The servers pause before their main method, so none of them ever has a pid file. */
  @Test
  void sigtermWhileTheServersStartLeavesNothing(@TempDir Path work, @TempDir Path temporary)
      throws IOException {
    List<String> command =
        JavaProcess.command(
            "dev.ashlar.launcher.Main", "-XX:-PauseAtStartup", "-Djava.io.tmpdir=" + temporary);
    command.add("demo");
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .directory(work.toFile())
            .redirectErrorStream(true)
            .redirectOutput(work.resolve("output").toFile());
    builder
        .environment()
        .put("JAVA_TOOL_OPTIONS", "-XX:+UnlockDiagnosticVMOptions -XX:+PauseAtStartup");
    Process demo = builder.start();
    try {
      Await.until("the masters are started", LIMIT, () -> pausedServers(work).size() >= 3);
      demo.destroy();
      Await.until("the demo exits", LIMIT, () -> !demo.isAlive());
      String output = Files.readString(work.resolve("output"));
      assertEquals(List.of(), pausedServers(work), output);
      assertEquals(List.of(), names(temporary), output);
    } finally {
      demo.destroyForcibly();
      pausedServers(work).forEach(ProcessHandle::destroyForcibly);
    }
  }

  private static List<ProcessHandle> pausedServers(Path work) throws IOException {
    return names(work).stream()
        .filter(name -> name.startsWith(PAUSED))
        .flatMap(name -> ProcessHandle.of(Long.parseLong(name.substring(PAUSED.length()))).stream())
        .toList();
  }

  private static List<String> names(Path directory) throws IOException {
    try (Stream<Path> files = Files.list(directory)) {
      return files.map(file -> String.valueOf(file.getFileName())).toList();
    }
  }
}
