package dev.ashlar.launcher;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Terminal;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Runs the commonly used commands during a {@link AotTraining}, so that their classes are cached.
 */
final class TrainingCommands {
  private static final int FILE_BYTES = 3 << 20;
  private static final int SMALL_FILES = 20;

  private TrainingCommands() {}

  /**
   * Runs the commands, and leaves the cluster as it was.
   *
   * @param cluster the addresses of the masters
   * @param scratch a directory for temporary files, which are not deleted
   */
  static void run(String cluster, Path scratch, Terminal terminal) throws IOException {
    Path dir = Files.createTempDirectory(scratch, "scenes");
    Path tree = Files.createDirectory(dir.resolve("tree"));
    Path file = Files.write(dir.resolve("file"), new byte[FILE_BYTES]);
    for (int i = 0; i < SMALL_FILES; i++) {
      Files.write(tree.resolve("f" + i), new byte[i << 10]);
    }
    Program program = Commands.program(silent(cluster, terminal));
    for (List<String> commandLine :
        List.of(
            List.of("help"),
            List.of("status"),
            List.of("mkdir", "-p", "/a/b"),
            List.of("put", file.toString(), "/a/f"),
            List.of("put", "-r", tree.toString(), "/a"),
            List.of("get", "/a/f", file + "-back"),
            List.of("get", "-r", "/a/tree", tree + "-back"),
            List.of("sync", tree.toString(), ":/a/synced", "--delete"),
            List.of("sync", ":/a/synced", tree + "-back"),
            List.of("cat", "/a/f"),
            List.of("ls", "-l", "-R"),
            List.of("stat", "/a/f"),
            List.of("du"),
            List.of("df", "-h"),
            List.of("mv", "/a/f", "/a/b"),
            List.of("volume", "import", file.toString(), "rehearsal"),
            List.of("volume", "list"),
            List.of("volume", "rm", "rehearsal"),
            List.of("wait-healthy"),
            List.of("status", "--json"),
            List.of("rm", "-r", "/a"))) {
      int code = program.run(commandLine.toArray(String[]::new));
      if (code != ExitCode.GOOD) {
        throw new FailedException(String.join(" ", commandLine) + " ended with " + code);
      }
    }
  }

  /** Returns a terminal that discards everything but errors. */
  private static Terminal silent(String cluster, Terminal terminal) {
    OutputStream discard = OutputStream.nullOutputStream();
    return new Terminal(
        System.in,
        new PrintStream(discard, false, StandardCharsets.UTF_8),
        Channels.newChannel(discard),
        terminal.err(),
        false,
        false,
        Map.of(
            "ASHLAR_CLUSTER",
            cluster,
            Credentials.VARIABLE,
            Objects.toString(terminal.variable(Credentials.VARIABLE), "")));
  }
}
