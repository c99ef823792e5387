package dev.ashlar.lmdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import dev.ashlar.testing.JavaProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

class LmdbLibraryTest {
  /** Only the first load of a JVM unpacks the library. */
  static final class InterruptedLoad {
    public static void main(String[] arguments) throws IOException {
      Thread.currentThread().interrupt();
      LmdbLibrary.load();
      System.out.print("interrupted: " + Thread.interrupted());
    }

    private InterruptedLoad() {}
  }

  @Test
  @Timeout(120)
  void interruptDoesNotMakeTheLibraryUnusable() throws IOException {
    Process process =
        new ProcessBuilder(
                JavaProcess.command(InterruptedLoad.class.getName(), "-XX:TieredStopAtLevel=1"))
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    assertEquals("interrupted: true", process.inputReader().readAllAsString());
  }

  /** A killed process must not leave the unpacked native library behind. */
  @Test
  @EnabledOnOs(OS.LINUX)
  void theNativeLibraryHasNoFileAnyMore() throws IOException {
    LmdbLibrary.load();
    List<String> mapped =
        Files.readAllLines(Path.of("/proc/self/maps")).stream()
            .filter(line -> line.contains("lmdbjava-native-library"))
            .toList();
    assertFalse(mapped.isEmpty());
    assertEquals(List.of(), mapped.stream().filter(line -> !line.endsWith(" (deleted)")).toList());
  }
}
