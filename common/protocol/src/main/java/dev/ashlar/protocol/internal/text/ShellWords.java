package dev.ashlar.protocol.internal.text;

import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.SafeText;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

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
        : "$'" + inBytes(word) + "'";
  }

  private static String inBytes(String word) {
    StringBuilder spelled = new StringBuilder();
    for (byte b : FileNames.toBytes(word)) {
      String character = Character.toString(Byte.toUnsignedInt(b));
      spelled.append(
          b > 0 && PLAIN.matcher(character).matches()
              ? character
              : "\\x" + HexFormat.of().toHexDigits(b));
    }
    return spelled.toString();
  }

  /**
   * A command for the middle of a sentence. It stands in single quotes, unless it has quotes of its
   * own: pasted together with those marks, it would have its names outside of all quotes. It then
   * stands in parentheses, with or without which a shell runs it in the same way.
   *
   * @param format the command, with {@code %s} for each word that is to be quoted
   */
  public static String command(String format, Object... words) {
    String line = line(format, words);
    return line.contains("'") ? "( " + line + " )" : "'" + line + "'";
  }

  /** Like {@link #command}, for a refusal that the replicas of all releases must word alike. */
  @SuppressWarnings("AnnotateFormatMethod") // the product has no annotations of Error Prone
  public static String commandAt(int featureLevel, String format, Object... words) {
    return featureLevel >= FeatureLevel.QUOTED_REFUSALS
        ? command(format, words)
        : "'" + format.formatted(words) + "'";
  }

  /** Like {@link #command}, for a command on a line of its own. */
  public static String line(String format, Object... words) {
    return format.formatted(Stream.of(words).map(word -> quote(word.toString())).toArray());
  }

  /** Quotes each word, and joins them to a command line. */
  public static String join(List<String> words) {
    return words.stream().map(ShellWords::quote).collect(Collectors.joining(" "));
  }
}
