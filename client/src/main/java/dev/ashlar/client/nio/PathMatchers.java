package dev.ashlar.client.nio;

import java.nio.file.PathMatcher;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;

/** Compiles "glob:" and "regex:" path matchers, independent of the platform's name encoding. */
final class PathMatchers {
  private PathMatchers() {}

  static PathMatcher parse(String syntaxAndPattern) {
    String[] parts = syntaxAndPattern.split(":", 2);
    if (parts.length < 2 || parts[0].isEmpty()) {
      throw new IllegalArgumentException("Expected syntax:pattern, but got " + syntaxAndPattern);
    }
    boolean glob = parts[0].equalsIgnoreCase("glob");
    if (!glob && !parts[0].equalsIgnoreCase("regex")) {
      throw Errors.unsupported("the syntax " + parts[0]);
    }
    Pattern pattern = Pattern.compile(glob ? toRegex(parts[1]) : parts[1]);
    return path -> pattern.matcher(path.toString()).matches();
  }

  private static String toRegex(String glob) {
    StringBuilder regex = new StringBuilder("(?s)");
    boolean inGroup = false;
    for (int i = 0; i < glob.length(); i++) {
      char c = glob.charAt(i);
      if (glob.startsWith("**", i)) {
        regex.append(".*");
        i++;
      } else if (c == '*' || c == '?') {
        regex.append(c == '*' ? "[^/]*" : "[^/]");
      } else if (c == '[' && glob.indexOf(']', i) > 0) {
        int end = glob.indexOf(']', i);
        String members = glob.substring(i + 1, end).replaceAll("[\\\\\\[&^]", "\\\\$0");
        regex.append("[[^/]&&[").append(members.replaceFirst("^!", "^")).append("]]");
        i = end;
      } else if (c == (inGroup ? '}' : '{')) {
        regex.append(inGroup ? ")" : "(?:");
        inGroup = !inGroup;
      } else if (c == ',' && inGroup) {
        regex.append('|');
      } else if (c == '[' || c == '{' || (c == '\\' && i + 1 == glob.length())) {
        throw new PatternSyntaxException("Unexpected '" + c + "'", glob, i);
      } else {
        char literal = c == '\\' ? glob.charAt(++i) : c;
        regex.append("\\.^$+*?()[]{}|".indexOf(literal) >= 0 ? "\\" : "").append(literal);
      }
    }
    return regex.toString();
  }
}
