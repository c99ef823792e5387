package dev.ashlar.cli.internal.process;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Terminal;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;

/** Starts a mount or a mapping in a process that outlives the command. */
public final class BackgroundProcess {

  private BackgroundProcess() {}

  /**
   * Relays the output of the new process until it is ready or has failed. Returns an exit code.
   *
   * @param ready the start of the line that reports success
   */
  public static int start(List<String> command, String ready, Terminal terminal)
      throws IOException, InterruptedException {
    ProcessBuilder builder = new ProcessBuilder(command);
    if (System.getProperty("java.class.path").startsWith("/")) {
      builder.directory(Path.of("/").toFile()); // keeps no other mount busy
    }
    Process process = builder.redirectErrorStream(true).start();
    try (BufferedReader output = process.inputReader(StandardCharsets.UTF_8)) {
      for (String line = output.readLine(); line != null; line = output.readLine()) {
        if (line.startsWith(ready)) {
          terminal.out().println(line);
          return ExitCode.GOOD;
        }
        terminal.err().println(line);
      }
    }
    return Math.max(ExitCode.FAILED, process.waitFor());
  }
}
