package dev.ashlar.s3;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AccessLogTest {
  @Test
  void logSurvivesRotationAndFailures(@TempDir Path dir) throws IOException {
    Path file = dir.resolve("access.log");
    try (AccessLog log = new AccessLog(file.toString(), OutputStream.nullOutputStream())) {
      log.accept("first");
      log.flush();
      Path rotated = Files.move(file, dir.resolve("access.log.1"));
      Files.createDirectory(file); // makes the writes fail
      for (int i = 0; i < 20_000; i++) {
        log.accept("lost");
      }
      log.flush();
      Files.delete(file);
      log.accept("second");
      log.flush();
      assertEquals("first\n", Files.readString(rotated));
      assertEquals("second\n", Files.readString(file));
    }
  }
}
