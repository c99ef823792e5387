package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.cli.Terminal;
import dev.ashlar.launcher.Commands;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.channels.Channels;
import java.util.Map;

/** The result of a command that ran in this JVM, which costs far less than a process. */
record CommandRun(int exit, byte[] out, String err) {
  static CommandRun of(Map<String, String> environment, byte[] input, String... arguments) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    Terminal terminal =
        new Terminal(
            new ByteArrayInputStream(input),
            new PrintStream(out, true, UTF_8),
            Channels.newChannel(out),
            new PrintStream(err, true, UTF_8),
            false,
            false,
            environment);
    int exit = Commands.program(terminal).run(arguments);
    return new CommandRun(exit, out.toByteArray(), err.toString(UTF_8));
  }

  /** The output, and then the errors. */
  String text() {
    return new String(out, UTF_8) + err;
  }

  Shell.Result asText() {
    return new Shell.Result(exit, new String(out, UTF_8), err);
  }
}
