package dev.ashlar.master.raft.log;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AcknowledgementFileTest {
  @Test
  void closingOnAnInterruptedThreadUnlocksTheDirectory(@TempDir Path dir) throws IOException {
    for (int attempt = 0; attempt < 20; attempt++) {
      AcknowledgementFile acknowledgements =
          assertDoesNotThrow(() -> AcknowledgementFile.open(dir));
      acknowledgements.begin("m1", -1, dir.resolve("current"), _ -> {});
      Thread.currentThread().interrupt();
      acknowledgements.close();
      assertTrue(Thread.interrupted());
    }
  }
}
