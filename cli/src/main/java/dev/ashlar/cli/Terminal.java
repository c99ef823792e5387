package dev.ashlar.cli;

import dev.ashlar.linux.Libc;
import dev.ashlar.protocol.SafeText;
import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.channels.WritableByteChannel;
import java.util.HexFormat;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The standard streams and environment of a command. Text is UTF-8. The streams belong to the
 * process and are never closed.
 *
 * @param out buffered text output, flushed when a command ends
 * @param bytes unbuffered binary access to the same output; flush {@code out} before using it
 * @param outIsTerminal whether {@code out} is a terminal
 * @param errIsTerminal whether {@code err} is a terminal; only then is progress shown
 */
public record Terminal(
    InputStream in,
    PrintStream out,
    WritableByteChannel bytes,
    PrintStream err,
    boolean outIsTerminal,
    boolean errIsTerminal,
    Map<String, String> environment) {
  private static final int BUFFER_BYTES = 64 << 10;
  private static final int STANDARD_ERROR = 2;
  private static final int DEFAULT_COLUMNS = 80;

  /**
   * Returns the terminal of this process.
   *
   * @param err the stream for errors
   * @param outIsTerminal detected by the start script, because Java cannot test the streams
   *     separately
   * @param errIsTerminal likewise
   */
  public static Terminal ofProcess(PrintStream err, boolean outIsTerminal, boolean errIsTerminal) {
    FileOutputStream raw = new FileOutputStream(FileDescriptor.out);
    PrintStream out = new NameOutput(new BufferedOutputStream(raw, BUFFER_BYTES));
    return new Terminal(
        new FileInputStream(FileDescriptor.in),
        out,
        raw.getChannel(),
        err,
        outIsTerminal,
        errIsTerminal,
        System.getenv());
  }

  /** Returns a copy that shows no progress. */
  public Terminal unwatched() {
    return new Terminal(in, out, bytes, err, outIsTerminal, false, environment);
  }

  /** Whether output failed only because the pipe was closed. */
  public static boolean isReaderGone(IOException failure) {
    return "Broken pipe".equals(failure.getMessage());
  }

  /** Returns an environment variable, or null if it is unset or empty. */
  public @Nullable String variable(String name) {
    String value = environment.get(name);
    return value == null || value.isEmpty() ? null : value;
  }

  /** The current width of standard error: the terminal's own, else $COLUMNS, else 80. */
  public int columns() {
    int columns = Libc.terminalColumns(STANDARD_ERROR);
    if (columns > 0) {
      return columns;
    }
    String given = variable("COLUMNS");
    return given != null && given.matches("[1-9][0-9]{0,3}")
        ? Integer.parseInt(given)
        : DEFAULT_COLUMNS;
  }

  /**
   * Untrusted text, such as a file name, for standard output. It is escaped in a pipe too, where it
   * could forge a line. Only bytes that are not UTF-8 stay as they are there.
   */
  public String printable(String text) {
    return escape(text, outIsTerminal);
  }

  /**
   * Replaces characters that can move the cursor or reorder a line with four-digit Unicode escapes
   * in JSON syntax.
   */
  public static String harmless(String text) {
    return escape(text, true);
  }

  private static String escape(String text, boolean alsoBytes) {
    StringBuilder escaped = new StringBuilder(text.length());
    for (int i = 0; i < text.length(); ) {
      int c = text.codePointAt(i);
      i += Character.charCount(c);
      if (c == 0 && i < text.length() && text.charAt(i) >> 7 == 1) { // a byte that is not UTF-8
        char raw = text.charAt(i++);
        escaped.append(alsoBytes ? "\\x" + HexFormat.of().toHexDigits((byte) raw) : "\0" + raw);
      } else if (SafeText.isUnprintable(c)) {
        escaped.append("\\u").append(HexFormat.of().toHexDigits((char) c));
      } else {
        escaped.appendCodePoint(c);
      }
    }
    return escaped.toString();
  }
}
