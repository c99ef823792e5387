package dev.ashlar.block.image;

import dev.ashlar.cli.FailedException;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.internal.errors.Calls;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.SequenceInputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** A running decompressor or qemu-img. Closing it kills the process. */
public final class ExternalProgram implements AutoCloseable {
  private static final int MAX_MESSAGE_BYTES = 1000;

  private final String name;
  private final Process process;
  private final Future<String> errors;
  private @Nullable Future<Long> feeder;

  private ExternalProgram(ProcessBuilder builder) throws IOException {
    name = builder.command().getFirst();
    process = builder.start();
    errors = inBackground(name + "-errors", () -> message(process.getErrorStream()));
  }

  public static boolean isInstalled(String name) {
    return Arrays.stream(
            Objects.requireNonNullElse(System.getenv("PATH"), "").split(File.pathSeparator, -1))
        .anyMatch(directory -> Files.isExecutable(Path.of(directory, name)));
  }

  /** Starts a program whose standard input is a file. */
  static ExternalProgram start(List<String> command, Path input) throws IOException {
    return new ExternalProgram(new ProcessBuilder(command).redirectInput(input.toFile()));
  }

  /** Starts a program and copies a stream to its standard input. */
  static ExternalProgram start(List<String> command, InputStream input) throws IOException {
    ExternalProgram program = new ExternalProgram(new ProcessBuilder(command));
    program.feeder =
        inBackground(
            program.name + "-input",
            () -> {
              try (OutputStream pipe = program.process.getOutputStream()) {
                return input.transferTo(pipe);
              }
            });
    return program;
  }

  /** The output as a stream that fails at its end unless the program has succeeded. */
  InputStream checkedOutput(String source) {
    return checkedOutput(() -> requireSuccess(source));
  }

  /** The output as a stream that runs a check at its end. */
  InputStream checkedOutput(Calls.Action<IOException> check) {
    InputStream exitCheck =
        new InputStream() {
          @Override
          public int read() throws IOException {
            check.run();
            return -1;
          }

          @Override
          public int read(byte[] target, int offset, int length) throws IOException {
            return read();
          }
        };
    return new SequenceInputStream(process.getInputStream(), exitCheck);
  }

  /** Returns the exit code. Waits without a timeout, because the input may have any size. */
  int awaitExit() throws IOException {
    return await(process.onExit()).exitValue();
  }

  /** Fails unless the program succeeds and has received all of its input. */
  void requireSuccess(String source) throws IOException {
    requireSuccess(source, "");
  }

  /**
   * @param advice follows the program's message
   */
  void requireSuccess(String source, String advice) throws IOException {
    int exit = awaitExit();
    if (exit != 0) {
      String message = messages();
      throw new FailedException(
          name
              + " failed on "
              + source
              + ", so no volume was created: "
              + (message.isEmpty() ? "exit code " + exit : message)
              + advice);
    }
    if (feeder != null) {
      var _ = await(feeder);
    }
  }

  /** Waits for the end of the standard error output, and returns its start. */
  String messages() throws IOException {
    return await(errors);
  }

  private static String message(InputStream stream) throws IOException {
    String text = new String(stream.readNBytes(MAX_MESSAGE_BYTES), StandardCharsets.UTF_8);
    stream.transferTo(OutputStream.nullOutputStream());
    return text.strip().lines().map(String::strip).collect(Collectors.joining("; "));
  }

  private static <T> Future<T> inBackground(String thread, Callable<T> work) {
    FutureTask<T> task = new FutureTask<>(work);
    new WorkerThread(thread).start(task::run);
    return task;
  }

  private static <T> T await(Future<T> result) throws IOException {
    try {
      return result.get();
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException cause ? cause : new IOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("The import was interrupted", e);
    }
  }

  @Override
  public void close() {
    process.toHandle().destroyForcibly();
  }
}
