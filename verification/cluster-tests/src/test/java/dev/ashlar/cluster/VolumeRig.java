package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.torture.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/** Runs gateways and Debian's NBD clients in a scratch directory, and stops them on close. */
final class VolumeRig implements AutoCloseable {
  static final Duration LIMIT = Duration.ofMinutes(2);

  private final LocalCluster cluster;
  private final Path dir;
  private final List<Process> processes = new ArrayList<>();

  /** A background process with its output in a file. */
  record Job(Process process, Path log) {
    String output() throws IOException {
      return new String(Files.readAllBytes(log), StandardCharsets.UTF_8);
    }

    void awaitOutput(String text) {
      Await.until(
          "'" + text + "' appears",
          LIMIT,
          () -> {
            boolean alive = process.isAlive();
            try {
              String output = output();
              assertTrue(alive || output.contains(text), output);
              return output.contains(text);
            } catch (IOException e) {
              throw new UncheckedIOException(e);
            }
          });
    }

    /** Types a command into an interactive client and waits for its answer. */
    void type(String command, String answer) throws IOException {
      process.outputWriter().append(command).append('\n').flush();
      awaitOutput(answer);
    }

    void signal(String signal) {
      Shell.run(LIMIT, List.of("kill", "-" + signal, "" + process.pid())).mustSucceed();
    }

    int awaitExit() throws IOException {
      process.getOutputStream().close();
      Await.until(log + " ends", LIMIT, () -> !process.isAlive());
      return process.exitValue();
    }

    void mustSucceed() throws IOException {
      assertEquals(0, awaitExit(), output());
    }
  }

  VolumeRig(LocalCluster cluster, Path dir) {
    this.cluster = cluster;
    this.dir = dir;
  }

  /** Skips the test unless a shell condition holds. In CI it fails instead. */
  static void require(String what, String condition) {
    boolean present = Shell.run(LIMIT, List.of("bash", "-c", condition)).exit() == 0;
    assertTrue(present || !"true".equals(System.getenv("CI")), "CI needs " + what);
    assumeTrue(present, "needs " + what);
  }

  static void requireClients() {
    require("libnbd-bin, qemu-utils and fio", "type nbdcopy nbdinfo qemu-img qemu-io fio");
  }

  /** Starts a gateway. Scripts address its exports as {@code $(uri SOCKET NAME)}. */
  Job gateway(String socket, String... options) throws IOException {
    List<String> command =
        Shell.command(
            "nbd", "--cluster", cluster.address(), "--socket", dir.resolve(socket).toString());
    command.addAll(List.of(options));
    Job gateway = start(command);
    gateway.awaitOutput("Serving volumes");
    return gateway;
  }

  /** Runs a script that must succeed, and returns its output. */
  String sh(String script) {
    return attempt(script).mustSucceed().out();
  }

  Shell.Result attempt(String script) {
    return Shell.run(LIMIT, bash(script));
  }

  void mustFail(String script, String message) {
    Shell.Result result = attempt(script);
    assertTrue(
        result.exit() != 0 && (result.out() + result.err()).contains(message), result.toString());
  }

  Job background(String script) throws IOException {
    return start(bash(script));
  }

  private List<String> bash(String script) {
    return List.of(
        "bash",
        "-c",
        """
        set -euo pipefail
        trap 'echo "failed: $BASH_COMMAND" >&2' ERR
        cd '%s'
        uri() { echo "nbd+unix:///$2?socket=$PWD/$1"; }
        %s
        """
            .formatted(dir, script));
  }

  /** Runs {@code ashlar volume} in this process. Operands that start with ./ are scratch files. */
  Shell.Result tryVolume(String arguments, byte[] input) {
    return tryCommand("volume " + arguments, input);
  }

  /** Like {@link #tryVolume}, for any command. */
  Shell.Result tryCommand(String line, byte[] input) {
    return CommandRun.of(
            Map.of("ASHLAR_CLUSTER", cluster.address()),
            input,
            Arrays.stream(line.split(" ", -1))
                .map(word -> word.startsWith("./") ? dir.resolve(word).toString() : word)
                .toArray(String[]::new))
        .asText();
  }

  String volume(String arguments) {
    return tryVolume(arguments, new byte[0]).mustSucceed().out();
  }

  void volumeFails(String arguments, int exit, String message) {
    Shell.Result result = tryVolume(arguments, new byte[0]);
    assertTrue(result.exit() == exit && result.err().contains(message), result.toString());
  }

  long info(String name, String field) {
    return Long.parseLong(
        volume("info --json " + name).replaceAll("(?s).*\"" + field + "\" *: *(\\d+).*", "$1"));
  }

  private Job start(List<String> command) throws IOException {
    Path log = dir.resolve("job-" + processes.size() + ".log");
    processes.add(
        new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(log.toFile()).start());
    return new Job(processes.getLast(), log);
  }

  @Override
  public void close() {
    for (Process process : processes) {
      process.descendants().forEach(ProcessHandle::destroyForcibly);
      process.destroyForcibly();
    }
  }
}
