package dev.ashlar.launcher.config;

import dev.ashlar.cli.UsageException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Reads the value of a configuration line: quotes, escapes, variables, commas and the comment. */
public final class ValueSyntax {
  static final String QUOTE_IT = "put the value in single quotes if it is meant literally";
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
  private int at;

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
    while (syntax.at < syntax.text.length()) {
      Setting item = syntax.item();
      if (item.text().indexOf('\uFFFD') >= 0) {
        throw item.error("the value is not valid UTF-8: save the file as UTF-8");
      }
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
    while (isSpace(at)) {
      at++;
    }
    boolean literal = text.startsWith("'", at);
    if (!literal && !text.startsWith("\"", at)) {
      return line.part(unquoted());
    }
    String quoted = quoted(text.charAt(at++));
    String rest = unquoted();
    if (!rest.isEmpty() && !rest.startsWith("=")) {
      throw line.error("unexpected '" + rest + "' after the closing quote");
    }
    return new Setting(
        line.where(), quoted + rest, literal ? Setting.Source.LITERAL : Setting.Source.FILE);
  }

  private String quoted(char quote) throws UsageException {
    StringBuilder out = new StringBuilder();
    while (at < text.length()) {
      if (quote == '\'' && text.startsWith("''", at)) {
        out.append(quote);
        at += 2;
      } else if (text.charAt(at) == quote) {
        at++;
        return out.toString();
      } else if (quote == '\'') {
        out.append(text.charAt(at++));
      } else {
        out.append(next());
      }
    }
    throw line.error("the closing quote is missing");
  }

  private String unquoted() throws UsageException {
    StringBuilder out = new StringBuilder();
    while (at < text.length()) {
      if (list && text.charAt(at) == ',') {
        at++;
        break;
      }
      if (text.charAt(at) == '#' && (out.isEmpty() || isSpace(at - 1))) {
        if (text.indexOf('\n', at) >= 0) {
          throw line.error("a comment cannot be continued with a backslash");
        }
        at = text.length();
        break;
      }
      Matcher odd = here(AMBIGUOUS);
      if (odd.lookingAt()) {
        String what =
            odd.group().matches("\\p{C}")
                ? "U+%04X".formatted(odd.group().codePointAt(0))
                : odd.group().strip();
        throw line.error(
            "'"
                + what
                + "' is ambiguous: start comments with ' #' and separate items with commas, or "
                + QUOTE_IT);
      }
      out.append(next());
    }
    return out.toString().replaceAll("^\\h+|\\h+$", "");
  }

  /** Consumes one character, escape or variable. */
  private String next() throws UsageException {
    Matcher variable = here(VARIABLE);
    if (variable.lookingAt()) {
      at = variable.end();
      return lookUp(line, variable, environment);
    }
    Matcher unicode = here(UNICODE_ESCAPE);
    if (unicode.lookingAt()) {
      at = unicode.end();
      return Character.toString(Integer.parseInt(unicode.group(1), 16));
    }
    char c = text.charAt(at++);
    if (c == '$') {
      throw line.error("only $NAME and ${NAME} are expanded: " + QUOTE_IT);
    }
    if (c != '\\') {
      return c == '\n' ? "" : String.valueOf(c);
    }
    if (text.substring(at).isBlank() || Character.isLetterOrDigit(text.charAt(at))) {
      throw line.error("a backslash must end the line or escape punctuation: " + QUOTE_IT);
    }
    return String.valueOf(text.charAt(at++));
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

  private Matcher here(Pattern pattern) {
    return pattern.matcher(text).region(at, text.length());
  }

  private boolean isSpace(int index) {
    return index < text.length()
        && (text.charAt(index) == '\n'
            || SPACE.matcher(text.substring(index, index + 1)).matches());
  }
}
