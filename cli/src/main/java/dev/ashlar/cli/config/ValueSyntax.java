package dev.ashlar.cli.config;

import dev.ashlar.cli.UsageException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Reads the value of a configuration line: quotes, escapes, variables, commas and the comment. */
public final class ValueSyntax {
  public static final String QUOTE_IT = "put the value in single quotes if it is meant literally";
  static final Pattern VARIABLE = Pattern.compile("\\$(?:([A-Za-z_]\\w*)|\\{(\\w+)})");

  private static final Pattern UNICODE_ESCAPE = Pattern.compile("\\\\u(\\p{XDigit}{4})");
  private static final Pattern SPACE = Pattern.compile("\\h");

  /** Other languages' comments and terminators, stray quotes, and invisible characters. */
  private static final Pattern AMBIGUOUS =
      Pattern.compile("[;\"`\\u2018-\\u201F\\p{Cf}]|[\\p{Cc}&&[^\\t\\n]]|\\h(//|/\\*|!)|#(\\h|$)");

  private final Setting line;
  private final String text;
  private final boolean list;
  private final Function<String, @Nullable String> environment;
  private int position;

  private ValueSyntax(
      ConfigFile.Entry entry, boolean list, Function<String, @Nullable String> environment) {
    text = entry.value();
    line = new Setting(entry.where(), text, Setting.Source.FILE);
    this.list = list;
    this.environment = environment;
  }

  /**
   * Returns the non-empty items of the value.
   *
   * @param list whether commas separate items; otherwise there is at most one
   */
  public static List<Setting> parse(
      ConfigFile.Entry entry, boolean list, Function<String, @Nullable String> environment)
      throws UsageException {
    ValueSyntax syntax = new ValueSyntax(entry, list, environment);
    List<Setting> items = new ArrayList<>();
    while (syntax.position < syntax.text.length()) {
      Setting item = syntax.item();
      if (!item.text().isEmpty()) {
        items.add(item);
      }
    }
    return items;
  }

  /** Writes a value so that {@link #parse} reads it as one unchanged item. */
  public static String quote(String value) {
    return value.matches("[\\p{L}\\w./:=@+-]*") ? value : "'" + value.replace("'", "''") + "'";
  }

  private Setting item() throws UsageException {
    while (isSpace(position)) {
      position++;
    }
    boolean literal = text.startsWith("'", position);
    if (!literal && !text.startsWith("\"", position)) {
      return line.part(unquoted());
    }
    String quoted = quoted(text.charAt(position++));
    String rest = unquoted();
    if (!rest.isEmpty() && !rest.startsWith("=")) {
      throw line.error("unexpected '" + rest + "' after the closing quote");
    }
    return new Setting(
        line.where(), quoted + rest, literal ? Setting.Source.LITERAL : Setting.Source.FILE);
  }

  private String quoted(char quote) throws UsageException {
    StringBuilder out = new StringBuilder();
    while (position < text.length()) {
      if (quote == '\'' && text.startsWith("''", position)) {
        out.append(quote);
        position += 2;
      } else if (text.charAt(position) == quote) {
        position++;
        return out.toString();
      } else if (quote == '\'') {
        out.append(text.charAt(position++));
      } else {
        out.append(next());
      }
    }
    throw line.error("the closing quote is missing");
  }

  private String unquoted() throws UsageException {
    StringBuilder out = new StringBuilder();
    while (position < text.length()) {
      if (list && text.charAt(position) == ',') {
        position++;
        break;
      }
      if (text.charAt(position) == '#' && (out.isEmpty() || isSpace(position - 1))) {
        if (text.indexOf('\n', position) >= 0) {
          throw line.error("a comment cannot be continued with a backslash");
        }
        position = text.length();
        break;
      }
      Matcher ambiguous = matcherAtPosition(AMBIGUOUS);
      if (ambiguous.lookingAt()) {
        String token =
            ambiguous.group().matches("\\p{C}")
                ? "U+%04X".formatted(ambiguous.group().codePointAt(0))
                : ambiguous.group().strip();
        throw line.error(
            "'"
                + token
                + "' is ambiguous: start comments with ' #' and separate items with commas, or "
                + QUOTE_IT);
      }
      out.append(next());
    }
    return out.toString().replaceAll("^\\h+|\\h+$", "");
  }

  /** Consumes one character, escape or variable. */
  private String next() throws UsageException {
    Matcher variable = matcherAtPosition(VARIABLE);
    if (variable.lookingAt()) {
      position = variable.end();
      return lookUp(line, variable, environment);
    }
    Matcher unicode = matcherAtPosition(UNICODE_ESCAPE);
    if (unicode.lookingAt()) {
      position = unicode.end();
      return Character.toString(Integer.parseInt(unicode.group(1), 16));
    }
    char c = text.charAt(position++);
    if (c == '$') {
      throw line.error("only $NAME and ${NAME} are expanded: " + QUOTE_IT);
    }
    if (c != '\\') {
      return c == '\n' ? "" : String.valueOf(c);
    }
    if (text.substring(position).isBlank() || Character.isLetterOrDigit(text.charAt(position))) {
      throw line.error("a backslash must end the line or escape punctuation: " + QUOTE_IT);
    }
    return String.valueOf(text.charAt(position++));
  }

  static String lookUp(Setting in, Matcher variable, Function<String, @Nullable String> environment)
      throws UsageException {
    String name = variable.group(variable.group(1) != null ? 1 : 2);
    String value = environment.apply(name);
    if (value == null || value.isEmpty()) {
      throw in.error("the environment variable " + name + " is not set");
    }
    return value;
  }

  private Matcher matcherAtPosition(Pattern pattern) {
    return pattern.matcher(text).region(position, text.length());
  }

  private boolean isSpace(int index) {
    return index < text.length()
        && (text.charAt(index) == '\n'
            || SPACE.matcher(text.substring(index, index + 1)).matches());
  }
}
