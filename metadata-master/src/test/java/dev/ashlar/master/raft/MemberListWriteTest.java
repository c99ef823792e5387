package dev.ashlar.master.raft;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.raft.log.StartCheck;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.util.AtomicFileOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Concurrent writes of the Raft member list must not interfere. */
class MemberListWriteTest {
  @Test
  void twoWritersTakeTurns(@TempDir Path dir) throws Exception {
    Path list = dir.resolve(StartCheck.CONF_FILE);
    FutureTask<Boolean> second =
        new FutureTask<>(() -> {
          try (AtomicFileOutputStream out = new AtomicFileOutputStream(list.toFile())) {
            out.write("second".getBytes(UTF_8));
          }
          return true;
        });

    try (AtomicFileOutputStream first = new AtomicFileOutputStream(list.toFile())) {
      Thread thread = Thread.ofPlatform().name("second-writer").start(second);
      while (thread.isAlive() && thread.getState() != Thread.State.TIMED_WAITING) {
        Thread.onSpinWait();
      }
      first.write("first".getBytes(UTF_8));
    }

    second.get(1, TimeUnit.MINUTES);
    assertEquals("second", Files.readString(list));
    assertEquals("second", Files.readString(Path.of(list + AtomicFileOutputStream.TWIN_EXTENSION)));
  }
}
