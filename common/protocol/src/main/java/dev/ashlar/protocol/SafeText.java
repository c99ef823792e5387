package dev.ashlar.protocol;

/**
 * Makes text from users safe for a log or a message. Such text, for example a file's name, could
 * otherwise forge lines or be very long.
 */
public final class SafeText {
  private static final int DEFAULT_LENGTH = 1_000;

  private SafeText() {}

  /** Like {@link #of(String, int)}, with a length that suits a message. */
  public static String of(String text) {
    return of(text, DEFAULT_LENGTH);
  }

  /** Keeps the first {@code length} characters, and replaces control characters by '?'. */
  public static String of(String text, int length) {
    StringBuilder shown = new StringBuilder();
    text.codePoints()
        .limit(length)
        .forEach(c -> shown.appendCodePoint(Character.isISOControl(c) ? '?' : c));
    return shown.toString();
  }

  /** Whether {@link #of} would replace a character. */
  public static boolean hasControls(String text) {
    return text.chars().anyMatch(Character::isISOControl);
  }

  /** Whether the character could start a line, command a terminal or reorder the text. */
  public static boolean isUnprintable(int c) {
    return switch (Character.getType(c)) {
      case Character.CONTROL,
          Character.SURROGATE,
          Character.LINE_SEPARATOR,
          Character.PARAGRAPH_SEPARATOR ->
          true;
      default -> isBidiControl(c);
    };
  }

  /** Unicode's Bidi_Control property: marks, embeddings, overrides and isolates. */
  private static boolean isBidiControl(int c) {
    return c == 0x061c
        || c == 0x200e
        || c == 0x200f
        || (c >= 0x202a && c <= 0x202e)
        || (c >= 0x2066 && c <= 0x2069);
  }
}
