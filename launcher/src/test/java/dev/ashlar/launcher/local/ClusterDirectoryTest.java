package dev.ashlar.launcher.local;

import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.process.PidFile;
import dev.ashlar.launcher.Main;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ClusterDirectoryTest {
  @Test
  void copyIsRefusedWhileTheOriginalClusterRuns(@TempDir Path dir)
      throws IOException, InterruptedException {
    ClusterDirectory original = new ClusterDirectory(dir.resolve("original"));
    ClusterDirectory copy = new ClusterDirectory(dir.resolve("copy"));
    original.create();
    copy.create();
    original.lock().close();
    Files.copy(original.root().resolve(".lock"), copy.root().resolve(".lock"));
    Process server = new ProcessBuilder("sh", "-c", "read -r _", Main.class.getName()).start();
    try {
      new PidFile(original.pid("server-1")).claim(server.pid());
      new PidFile(copy.pid("server-1")).claim(server.pid());
      assertThrows(FailedException.class, copy::lock);
      original.lock().close();
    } finally {
      var _ = server.destroyForcibly().waitFor();
    }
    copy.lock().close();
  }
}
