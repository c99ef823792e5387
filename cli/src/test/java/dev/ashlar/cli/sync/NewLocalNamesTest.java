package dev.ashlar.cli.sync;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.cli.FailedException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class NewLocalNamesTest {
  @Test
  void aNameThatDiffersOnlyInCaseDoesNotReplaceAConcurrentCopy(@TempDir Path directory)
      throws IOException {
    NewLocalNames names = new NewLocalNames();
    Path upper = directory.resolve("Makefile");
    Path lower = directory.resolve("makefile");
    FutureTask<Boolean> second =
        new FutureTask<>(() -> {
          names.create(lower, () -> Files.writeString(lower, "second"));
          return true;
        });

    names.create(
        upper,
        () -> {
          Thread thread = Thread.ofPlatform().start(second);
          while (thread.isAlive() && thread.getState() != Thread.State.WAITING) {
            Thread.onSpinWait();
          }
          Files.writeString(lower, "first"); // as on a file system that ignores case
        });

    assertInstanceOf(
        FailedException.class, assertThrows(ExecutionException.class, second::get).getCause());
    assertEquals("first", Files.readString(lower));
  }
}
