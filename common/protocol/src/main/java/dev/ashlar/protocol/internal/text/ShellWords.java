package dev.ashlar.protocol.internal.text;

import dev.ashlar.protocol.FileNames;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Quotes the words of printed commands. Users choose the names in them, and an admin pastes them
 * into a shell.
 */
public final class ShellWords {
  private static final Pattern PLAIN = Pattern.compile("[\\p{L}\\w/.,:@+-]+");

  private ShellWords() {}

  /** A word with a character that a terminal must not show is spelled in bytes, as in bash. */
  public static String quote(String word) {
    if (PLAIN.matcher(word).matches()) {
      return word;
    }
    return word.codePoints().noneMatch(SafeText::isUnprintable)
        ? "'" + word.replace("'", "'\\''") + "'"
        : "$'" + HexFormat.of().withPrefix("\\x").formatHex(FileNames.toBytes(word)) + "'";
  }

  /** Quotes each word, and joins them to a command line. */
  public static String join(List<String> words) {
    return words.stream().map(ShellWords::quote).collect(Collectors.joining(" "));
  }
}
