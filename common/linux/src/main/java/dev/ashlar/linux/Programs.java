package dev.ashlar.linux;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeoutException;

/** Runs a program of this host to its end, without input and without a shell. */
public final class Programs {
  public static final Duration TIMEOUT = Duration.ofMinutes(10);

  public record Result(int exitCode, String output, String errors) {
    /** Returns the output of a program that must have succeeded. */
    public String checked(String program) throws IOException {
      if (exitCode != 0) {
        throw new IOException(program + " failed: " + errors);
      }
      return output;
    }
  }

  private Programs() {}

  /**
   * The output goes to files, because a process that stays in the background would keep a pipe
   * open. After {@link #TIMEOUT}, the cause of the failure is a {@link TimeoutException}. An
   * interrupt causes an {@link InterruptedIOException}, and the thread stays interrupted.
   */
  public static Result run(List<String> command) throws IOException {
    return run(command, TIMEOUT);
  }

  /** Like {@link #run(List)}, with another timeout. */
  public static Result run(List<String> command, Duration timeout) throws IOException {
    Path output = temporaryFile();
    Path errors = temporaryFile();
    try {
      Process process =
          new ProcessBuilder(command)
              .redirectOutput(output.toFile())
              .redirectError(errors.toFile())
              .start();
      process.getOutputStream().close();
      if (!process.waitFor(timeout)) {
        process.destroyForcibly();
        throw new IOException(command + " did not end", new TimeoutException());
      }
      return new Result(process.exitValue(), text(output), text(errors));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("Interrupted while " + command.getFirst() + " ran");
    } finally {
      Files.delete(output);
      Files.delete(errors);
    }
  }

  /** Returns the output of a program that must succeed. */
  public static String output(String... command) throws IOException {
    return run(List.of(command)).checked(command[0]);
  }

  /** Prefers memory: on a full disk, many programs lose their output and still succeed. */
  private static Path temporaryFile() throws IOException {
    Path memory = Path.of("/dev/shm");
    return Files.isWritable(memory) && memory.toFile().getUsableSpace() > 0
        ? Files.createTempFile(memory, "ashlar", ".out")
        : Files.createTempFile("ashlar", ".out");
  }

  private static String text(Path file) throws IOException {
    return new String(Files.readAllBytes(file), UTF_8).strip();
  }
}
