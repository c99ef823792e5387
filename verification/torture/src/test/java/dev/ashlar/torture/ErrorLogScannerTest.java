package dev.ashlar.torture;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The scanner finds internal errors in a log, and ignores expected ones such as disk I/O errors.
 */
class ErrorLogScannerTest {
  private static final String FINE =
      """
      2026-12-18T05:22:33.101Z INFO  [main] Disks: all is well
      2026-12-18T05:22:33.102Z ERROR [disk] ChunkHandler: server-1 met a bug
      org.lmdbjava.LmdbNativeException: Platform constant error code: EIO Input/output error (5)
      \tat org.lmdbjava.Txn.commit(Txn.java:1)
      """;
  private static final String BUG =
      """
      2026-12-18T05:22:33.103Z ERROR [duties] Leader: The leader met a bug while it was to rebuild
      java.lang.NullPointerException
      \tat dev.ashlar.master.leader.Leader.run(Leader.java:1)\
      """;

  @TempDir Path dir;

  @Test
  void onlyBugsAreFound() throws IOException {
    Path log = dir.resolve("log");
    assertEquals(Optional.empty(), ErrorLogScanner.firstError(log));
    Files.writeString(log, FINE);
    assertEquals(Optional.empty(), ErrorLogScanner.firstError(log));
    Files.writeString(log, FINE + BUG + "\n" + FINE);
    assertEquals(Optional.of(BUG), ErrorLogScanner.firstError(log));
  }
}
