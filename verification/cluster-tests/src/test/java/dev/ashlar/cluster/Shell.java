package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import dev.ashlar.testing.JavaProcess;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** Runs the {@code ashlar} program, and captures its exit code and output. */
final class Shell {
  record Result(int exit, String out, String err) {
    Result mustSucceed() {
      if (exit != 0) {
        throw new AssertionError("exit " + exit + "\n" + out + err);
      }
      return this;
    }
  }

  /** For processes too short to repay C2, without which the vector kernels are slow. */
  static final String JVM_FLAGS = "-XX:TieredStopAtLevel=1 -Dashlar.erasure.kernel=scalar";

  /** The tool remembers every answer, and the unsynced pages of all disks. */
  private static final String TORTURE_HEAP = "-Xmx2g";

  /** Commands that neither start a process nor keep running, nor change the state of their JVM. */
  private static final Set<String> SHORT_LIVED =
      Set.of(
          "status",
          "stat",
          "ls",
          "du",
          "df",
          "health",
          "jobs",
          "risk",
          "fsck",
          "scrub",
          "journal",
          "wait-healthy",
          "server",
          "disk",
          "masters",
          "policy",
          "quota",
          "snapshot",
          "mkdir",
          "rm",
          "put",
          "get",
          "cp",
          "volume");

  private Shell() {}

  /** Like {@link #ashlar}, but in this JVM where the command allows it. */
  static Result quickly(Duration limit, String... arguments) {
    return SHORT_LIVED.contains(arguments[0])
        ? assertTimeoutPreemptively(
            limit.multipliedBy(Await.TIMEOUT_FACTOR),
            () -> CommandRun.of(Map.of(), new byte[0], arguments).asText(),
            () -> String.join(" ", arguments))
        : ashlar(limit, arguments);
  }

  static Result ashlar(Duration limit, String... arguments) {
    return run(limit, command(arguments));
  }

  /** The command line of the program. */
  static List<String> command(String... arguments) {
    String[] flags = JVM_FLAGS.split(" ", -1);
    List<String> command =
        arguments[0].equals("torture")
            ? JavaProcess.command("dev.ashlar.torture.Main", flags[0], flags[1], TORTURE_HEAP)
            : JavaProcess.ashlar(flags);
    command.addAll(List.of(arguments));
    return command;
  }

  static Result run(Duration limit, List<String> command) {
    try {
      Path out = Files.createTempFile("ashlar-test", ".out");
      Path err = Files.createTempFile("ashlar-test", ".err");
      try {
        Process process =
            new ProcessBuilder(command)
                .redirectOutput(out.toFile())
                .redirectError(err.toFile())
                .start();
        process.getOutputStream().close();
        long seconds = limit.toSeconds() * Await.TIMEOUT_FACTOR;
        if (!process.waitFor(seconds, TimeUnit.SECONDS)) {
          process.destroyForcibly();
          throw new AssertionError(
              "Not done within "
                  + seconds
                  + " s: "
                  + command.getLast()
                  + "\n"
                  + text(out)
                  + text(err));
        }
        return new Result(process.exitValue(), text(out), text(err));
      } finally {
        Files.deleteIfExists(out);
        Files.deleteIfExists(err);
      }
    } catch (IOException e) {
      throw new AssertionError("Cannot run " + command, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AssertionError("Interrupted while running " + command, e);
    }
  }

  private static String text(Path file) throws IOException {
    return new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
  }
}
