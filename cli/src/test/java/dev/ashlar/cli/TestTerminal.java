package dev.ashlar.cli;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.util.Map;

/** A non-interactive terminal that captures its output in memory. */
public record TestTerminal(
    Terminal terminal, ByteArrayOutputStream outBytes, ByteArrayOutputStream errBytes) {
  public static TestTerminal create() {
    return create(Map.of());
  }

  public static TestTerminal create(Map<String, String> environment) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    return create(out, out, environment);
  }

  /** Returns a terminal whose standard output fails with this message. */
  public static TestTerminal failing(String reason) {
    OutputStream failing =
        new OutputStream() {
          @Override
          public void write(int b) throws IOException {
            throw new IOException(reason);
          }
        };
    return create(failing, new ByteArrayOutputStream(), Map.of());
  }

  private static TestTerminal create(
      OutputStream out, ByteArrayOutputStream written, Map<String, String> environment) {
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    PrintStream text = new PrintStream(out, true, StandardCharsets.UTF_8);
    PrintStream errors = new PrintStream(err, true, StandardCharsets.UTF_8);
    return new TestTerminal(
        new Terminal(
            InputStream.nullInputStream(),
            text,
            Channels.newChannel(out),
            errors,
            false,
            false,
            environment),
        written,
        err);
  }

  public String out() {
    return outBytes.toString(StandardCharsets.UTF_8);
  }

  public String err() {
    return errBytes.toString(StandardCharsets.UTF_8);
  }
}
