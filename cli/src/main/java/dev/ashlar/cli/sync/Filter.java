package dev.ashlar.cli.sync;

import dev.ashlar.cli.UsageException;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;

/** Rules to include and exclude paths, as rsync takes them. The first that matches decides. */
public final class Filter {
  private static final Pattern TOKEN =
      Pattern.compile("\\*\\*+|\\[[!^]?]?(?:\\[:\\w+:]|[^]])*]|\\\\?.", Pattern.DOTALL);

  private static final Pattern MEMBER = Pattern.compile("\\[:(\\w+):]|[]\\[\\\\&^]");

  private record Rule(Pattern pattern, boolean includes) {}

  private final List<Rule> rules = new ArrayList<>();

  /**
   * Appends a rule. A lone {@code !} removes the earlier ones.
   *
   * @param includes applies unless the rule starts with "+ " or "- "
   */
  void add(String typed, boolean includes) throws UsageException {
    if (typed.equals("!")) {
      rules.clear();
      return;
    }
    String glob = typed.replaceFirst("^[-+] ", "");
    boolean isTree = glob.endsWith("/***"); // the directory and everything in it
    glob = isTree ? glob.substring(0, glob.length() - 3) : glob;
    try {
      Pattern pattern =
          Pattern.compile(
              (glob.startsWith("/") || glob.startsWith("**") ? "" : ".*/")
                  + TOKEN
                      .matcher(glob)
                      .replaceAll(token -> Matcher.quoteReplacement(translate(token.group())))
                  + (isTree ? ".*" : glob.endsWith("/") ? "" : "(?<!/)/?"),
              Pattern.DOTALL);
      rules.add(new Rule(pattern, typed.startsWith("+ ") || (includes && !typed.startsWith("- "))));
    } catch (PatternSyntaxException e) {
      throw new UsageException(
          "The pattern '" + typed + "' has an invalid range or class in [ ]", e);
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
  boolean excludes(String path, boolean isDirectory) {
    String text = isDirectory ? path + "/" : path;
    for (Rule rule : rules) {
      if (rule.pattern.matcher(text).matches()) {
        return !rule.includes;
      }
    }
    return false;
  }
}
