package dev.ashlar.cli.transfer;

import dev.ashlar.cli.UsageException;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;

/** Patterns as rsync takes them. */
final class Excludes {
  private static final Pattern TOKEN =
      Pattern.compile("\\*\\*+|\\[[!^]?]?(?:\\[:\\w+:]|[^]])*]|\\\\?.", Pattern.DOTALL);

  private static final Pattern MEMBER = Pattern.compile("\\[:(\\w+):]|[]\\[\\\\&^]");

  private final List<Pattern> patterns = new ArrayList<>();

  Excludes(List<String> globs) throws UsageException {
    for (String typed : globs) {
      if (typed.startsWith("+ ")) {
        throw new UsageException(
            "--exclude '" + typed + "' is a rule to include, which sync does not have");
      }
      String glob = typed.replaceFirst("^- ", "").replaceFirst("/\\*{3}$", "/");
      try {
        patterns.add(
            Pattern.compile(
                (glob.startsWith("/") || glob.startsWith("**") ? "" : ".*/")
                    + TOKEN
                        .matcher(glob)
                        .replaceAll(token -> Matcher.quoteReplacement(translate(token.group())))
                    + (glob.endsWith("/") ? "" : "(?<!/)/?"),
                Pattern.DOTALL));
      } catch (PatternSyntaxException e) {
        throw new UsageException(
            "--exclude '" + typed + "' has an invalid range or class in [ ]", e);
      }
    }
  }

  private static String translate(String token) {
    if (token.startsWith("*")) {
      return token.length() == 1 ? "[^/]*" : ".*";
    }
    if (token.startsWith("[") && token.length() > 2) {
      boolean negated = "!^".indexOf(token.charAt(1)) >= 0;
      String members = token.substring(negated ? 2 : 1, token.length() - 1);
      return (negated ? "(?!/)[^" : "[")
          + MEMBER
              .matcher(members)
              .replaceAll(member -> member.group(1) == null ? "\\\\$0" : "\\\\p{Is$1}")
          + "]";
    }
    return token.equals("?")
        ? "[^/]"
        : Pattern.quote(token.substring(token.length() > 1 && token.startsWith("\\") ? 1 : 0));
  }

  /**
   * @param path starts with a slash, which stands for the top of the tree
   */
  boolean matches(String path, boolean isDirectory) {
    String text = isDirectory ? path + "/" : path;
    return patterns.stream().anyMatch(pattern -> pattern.matcher(text).matches());
  }
}
