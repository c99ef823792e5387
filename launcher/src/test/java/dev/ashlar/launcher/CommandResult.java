package dev.ashlar.launcher;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.Terminal;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.channels.Channels;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.Stream;

/** The exit code and the combined output of a command that ran in this process. */
record CommandResult(int exit, String output) {
  static Terminal terminal(OutputStream output, Map<String, String> environment) {
    PrintStream text = new PrintStream(output, true, UTF_8);
    return new Terminal(
        InputStream.nullInputStream(),
        text,
        Channels.newChannel(output),
        text,
        false,
        false,
        environment);
  }

  /** Splits the line at spaces, and replaces {@code $D} with the directory. */
  static CommandResult run(String line, Path dir, Map<String, String> environment) {
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    String[] words =
        Stream.of(line.split(" "))
            .map(word -> word.replace("$D", dir.toString()))
            .toArray(String[]::new);
    int exit = Commands.program(terminal(output, environment)).run(words);
    return new CommandResult(exit, output.toString(UTF_8));
  }

  void expect(int expectedExit, String... fragments) {
    assertEquals(expectedExit, exit, output);
    for (String fragment : fragments) {
      assertTrue(output.contains(fragment), () -> fragment + " is not in: " + output);
    }
  }
}
