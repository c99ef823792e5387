package dev.ashlar.cli.walk;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

/** Tests how the parallel tasks of the file commands count failures and stop. */
class TasksTest {
  private final List<String> errors = new CopyOnWriteArrayList<>();
  private final Tasks tasks = new Tasks(2, errors::add);

  /** The task's file was not copied, whatever it threw. */
  @Test
  void taskThatThrowsAnErrorCountsAsFailed() throws IOException {
    tasks.start(
        "x",
        () -> {
          throw new OutOfMemoryError("Java heap space");
        });
    tasks.join();
    assertEquals(1, tasks.failures());
    assertEquals(1, errors.size());
    assertTrue(errors.getFirst().contains("Java heap space"), errors::toString);
  }

  /** The remaining tasks would download data that cannot be stored. */
  @Test
  void fullLocalDiskStopsAllTasks() throws IOException {
    Path full = Path.of("/dev/full");
    assumeTrue(Files.exists(full));
    tasks.start("x", () -> Files.write(full, new byte[1]));
    tasks.join();
    assertEquals(1, tasks.failures());
    assertTrue(tasks.stopped(), errors::toString);
  }
}
