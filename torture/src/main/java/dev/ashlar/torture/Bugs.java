package dev.ashlar.torture;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Optional;
import java.util.regex.Pattern;

/** Exceptions that nobody had expected: the program goes on after them, but its log tells. */
public final class Bugs {
  /** What the program says where it catches them, and what the JVM says where it does not. */
  private static final Pattern BUG =
      Pattern.compile(
          "met a bug|failed to handle|cannot be encoded|unexpected failure|failed after an answer"
              + "|: internal error|failed unexpectedly|unexpected error"
              + "|continues after an error|Exception in thread");

  /** A disk that fails under mapped memory, or memory that runs out, is none. */
  private static final Pattern OF_MACHINE =
      Pattern.compile(
          "Input/output error|No space left on device|unsafe memory access|OutOfMemoryError");

  private static final Pattern NEXT_RECORD = Pattern.compile("\n(?=\\d{4}-\\d\\d-\\d\\dT)");

  private Bugs() {}

  /** The first one in a log, with its stack trace. */
  public static Optional<String> in(Path log) throws IOException {
    if (!Files.exists(log)) {
      return Optional.empty();
    }
    String text = Files.readString(log, StandardCharsets.ISO_8859_1); // which takes any bytes
    return Arrays.stream(NEXT_RECORD.split(text))
        .filter(r -> BUG.matcher(r).find() && !OF_MACHINE.matcher(r).find())
        .findFirst();
  }
}
