package dev.ashlar.cli.process;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Terminal;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Starts a mount or a mapping in a process that outlives the command. */
public final class BackgroundProcess {

  private BackgroundProcess() {}

  /**
   * Relays the output of the new process until it is ready or has failed. Returns an exit code. A
   * signal that ends this command before then also ends the new process.
   *
   * @param kind "mount" or "mapping"
   * @param subject the mount point or the volume
   * @param ready recognises the line that reports success
   * @param onReady receives that line
   */
  public static int start(
      String kind,
      String subject,
      List<String> command,
      Predicate<String> ready,
      Consumer<String> onReady,
      Terminal terminal)
      throws IOException, InterruptedException {
    ProcessBuilder builder = new ProcessBuilder(ClientUnits.inScope(kind, subject, command));
    if (System.getProperty("java.class.path").startsWith("/")) {
      builder.directory(Path.of("/").toFile()); // keeps no other mount busy
    }
    Process process = builder.redirectErrorStream(true).start();
    ExitHook kill =
        ExitHook.add(
            "cancel-start",
            () -> {
              process.descendants().forEach(ProcessHandle::destroy);
              process.destroy();
            });

    try (BufferedReader output = process.inputReader(StandardCharsets.UTF_8)) {
      for (String line = output.readLine(); line != null; line = output.readLine()) {
        if (ready.test(line) && kill.cancel()) {
          onReady.accept(line);
          return ExitCode.GOOD;
        }
        terminal.err().println(line);
      }
    }
    return Math.max(ExitCode.FAILED, process.waitFor());
  }
}
