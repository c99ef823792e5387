package dev.ashlar.torture;

import dev.ashlar.linux.Programs;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/** Runs short system commands to completion. */
final class Commands {
  private static final Duration LIMIT = Duration.ofSeconds(20);

  private Commands() {}

  /**
   * @throws IOException with the command's output if it fails, or if it cannot start or times out
   */
  static void run(String... command) throws IOException {
    var _ = Programs.run(List.of(command), LIMIT).checked(String.join(" ", command));
  }
}
