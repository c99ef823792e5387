package dev.ashlar.cli.config;

import dev.ashlar.cli.UsageException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Turns path settings into paths. A shell idiom is expanded or refused, never taken for a name. */
public record PathSyntax(Function<String, @Nullable String> environment) {
  private static final Pattern SEVERAL_IN_FILE = Pattern.compile("[,;:\\h][/~]");
  private static final Pattern PLACEHOLDER = Pattern.compile("[*?{}\\[\\]<>|]|%\\w");

  /** One absolute path. Relative ones start at the working directory. */
  public Path path(Setting setting) throws UsageException {
    return path(setting, Path.of(""));
  }

  /** One absolute path. Relative ones start at {@code base}. */
  public Path path(Setting setting, Path base) throws UsageException {
    String text = setting.text();
    if (text.isEmpty()) {
      throw setting.error("the path is empty");
    }
    if (setting.source() == Setting.Source.FILE) {
      if (SEVERAL_IN_FILE.matcher(text).find()) {
        throw setting.error(
            "'"
                + text
                + "' looks like several paths: write one per line, or "
                + ValueSyntax.QUOTE_IT);
      }
      if (PLACEHOLDER.matcher(text).find()) {
        throw setting.error(
            "patterns and placeholders as in '"
                + text
                + "' are not expanded: write the path out, or "
                + ValueSyntax.QUOTE_IT);
      }
    }
    String expanded = isLiteral(setting) ? text : expandStart(setting);
    return setting.parse(_ -> base.resolve(expanded)).toAbsolutePath().normalize();
  }

  /** A flag that names something that exists keeps its meaning. */
  public static boolean isLiteral(Setting setting) throws UsageException {
    return setting.source() == Setting.Source.LITERAL
        || setting.source() == Setting.Source.FLAG && Files.exists(setting.parse(Path::of));
  }

  private String expandStart(Setting setting) throws UsageException {
    String text = setting.text().replaceFirst("^~(?=/|$)", "\\${HOME}");
    if (text.startsWith("~")) {
      throw setting.error("~USER is not expanded in '" + text + "': write the full path");
    }
    Matcher variable = ValueSyntax.VARIABLE.matcher(text);
    return variable.lookingAt()
        ? ValueSyntax.lookUp(setting, variable, environment) + text.substring(variable.end())
        : text;
  }
}
