package dev.ashlar.cli.config;

import dev.ashlar.cli.UsageException;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One value or list item of a configuration, with the place that it came from.
 *
 * @param where names it in errors: a flag, or file, line and key
 */
public record Setting(String where, String text, Source source) {
  /** How much interpretation the text still needs. */
  public enum Source {
    /** A command-line flag, which a shell has usually expanded already. */
    FLAG,
    FILE,
    /** In single quotes in a file: taken exactly as written. */
    LITERAL
  }

  /** The value of a command-line flag, or one that is treated like it. */
  public static Setting flag(String where, String text) {
    return new Setting(where, text, Source.FLAG);
  }

  public UsageException error(String cause) {
    return new UsageException(where + ": " + cause);
  }

  /** A part of this value, for errors about the same place. */
  public Setting part(String part) {
    return new Setting(where, part.strip(), source);
  }

  /** The parts between commas and spaces. Spaces around =, / and : separate nothing. */
  public List<Setting> words() {
    return Stream.of(text.replaceAll("\\h*([=/:])\\h*", "$1").split("[,\\s\\h]", -1))
        .filter(word -> !word.isEmpty())
        .map(this::part)
        .toList();
  }

  /** Applies a parser that reports bad input with an IllegalArgumentException. */
  public <T> T parse(Function<String, T> parser) throws UsageException {
    try {
      return parser.apply(text);
    } catch (IllegalArgumentException e) {
      throw new UsageException(where + ": " + e.getMessage(), e);
    }
  }

  /** The value of a key that can have only one, or null for none. */
  public static @Nullable Setting single(List<Setting> items) throws UsageException {
    if (items.isEmpty()) {
      return null;
    }
    Setting first = items.getFirst();
    for (Setting other : items) {
      if (!other.text().equals(first.text())) {
        throw other.error(
            "'"
                + other.text()
                + "' conflicts with "
                + first.where()
                + "="
                + first.text()
                + ": remove one of the lines");
      }
    }
    return first;
  }
}
