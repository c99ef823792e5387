package dev.ashlar.cli.process;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.ProgramInfo;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PidFileTest {
  @TempDir Path dir;

  @Test
  void containsOnlyThePid() throws IOException {
    Path file = dir.resolve("pids/server-1");
    new PidFile(file).claim();
    assertEquals(ProcessHandle.current().pid(), Long.parseLong(Files.readString(file).strip()));
    new PidFile(file).release();
    assertFalse(Files.exists(file));
  }

  @Test
  void ignoresAProcessOfAnotherProgram() throws IOException {
    Path file = dir.resolve("server-1");
    new PidFile(file).claim(); // the tests' own process, which does not run Main
    assertTrue(new PidFile(file).process().isEmpty());
  }

  /**
   * The system clock may have changed since the start. The process must still be found, so that it
   * can be stopped.
   */
  @Test
  void processIsFoundAfterAClockChange() throws IOException {
    Process other =
        new ProcessBuilder("bash", "-c", "exec -a " + ProgramInfo.MAIN_CLASS + " sleep 60").start();
    try {
      while (!commandLine(other).startsWith(ProgramInfo.MAIN_CLASS)) {
        Thread.onSpinWait(); // the shell has not called exec yet
      }
      Path file = Files.writeString(dir.resolve("server-1"), other.pid() + "\n");
      Path start = Files.writeString(dir.resolve(".server-1.start"), PidFile.started(other.pid()));
      Files.setLastModifiedTime(file, FileTime.fromMillis(System.currentTimeMillis() - 3_600_000));
      assertTrue(new PidFile(file).process().isPresent());
      Files.writeString(start, "another start");
      assertTrue(new PidFile(file).process().isEmpty(), "A reused pid must not match");
    } finally {
      other.destroy();
    }
  }

  private static String commandLine(Process process) throws IOException {
    return Files.readString(Path.of("/proc", "" + process.pid(), "cmdline"));
  }

  @Test
  void invalidOrMissingFileNamesNoProcess() throws IOException {
    assertTrue(new PidFile(dir.resolve("none")).process().isEmpty());
    Path file = Files.writeString(dir.resolve("bad"), "one\n");
    assertTrue(new PidFile(file).process().isEmpty());
  }

  @Test
  void fileOfAnotherProcessIsNotReleased() throws IOException {
    Path file = Files.writeString(dir.resolve("server-1"), "1\n");
    new PidFile(file).release();
    assertTrue(Files.exists(file));
  }
}
