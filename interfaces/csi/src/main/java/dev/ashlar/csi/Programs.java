package dev.ashlar.csi;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.csi.v1.RunResponse;
import io.grpc.Status;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** Runs the programs of this host. */
final class Programs {
  static final Duration TIMEOUT = Duration.ofMinutes(10);

  private Programs() {}

  /**
   * The output goes to files, because a process that stays in the background would keep a pipe
   * open.
   */
  static RunResponse run(List<String> command) throws IOException, InterruptedException {
    Path output = Files.createTempFile("ashlar-csi", ".out");
    Path errors = Files.createTempFile("ashlar-csi", ".err");
    try {
      Process process =
          new ProcessBuilder(command)
              .redirectOutput(output.toFile())
              .redirectError(errors.toFile())
              .start();
      process.getOutputStream().close();
      if (!process.waitFor(TIMEOUT)) {
        process.destroyForcibly();
        throw Refusals.of(Status.DEADLINE_EXCEEDED, command + " did not end");
      }
      return RunResponse.newBuilder()
          .setExitCode(process.exitValue())
          .setOutput(new String(Files.readAllBytes(output), UTF_8).strip())
          .setErrors(new String(Files.readAllBytes(errors), UTF_8).strip())
          .build();
    } finally {
      Files.delete(output);
      Files.delete(errors);
    }
  }

  /** Returns the output of a program that must succeed. */
  static String output(String... command) throws IOException, InterruptedException {
    return checked(command[0], run(List.of(command)));
  }

  static String checked(String program, RunResponse result) throws IOException {
    if (result.getExitCode() != 0) {
      throw new IOException(program + " failed: " + result.getErrors());
    }
    return result.getOutput();
  }
}
