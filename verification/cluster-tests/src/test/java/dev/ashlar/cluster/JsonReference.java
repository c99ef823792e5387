package dev.ashlar.cluster;

import dev.ashlar.testing.SourceTree;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;

/**
 * Reads the fields of each command from JSON.md.
 *
 * <p>A heading names its commands, as does the first cell of a row under "Other commands". Every
 * name in backticks is a field, unless it links to another section. Values are in quotes.
 *
 * <p>A field is returned as a path such as {@code drain.*finished}, in which {@code *} stands for
 * any number of enclosing objects. The first cell of a row gives an exact path. If that cell has
 * one field, the fields of the second cell must be inside it. Other fields may be at any depth.
 */
final class JsonReference {
  private static final Pattern FIELD = Pattern.compile("`(\\.?[a-z][\\w.]*)`");
  private static final Pattern COMMAND = Pattern.compile("`([^`]+)`");

  private final Map<String, Set<String>> fields = new TreeMap<>();
  private String heading = "";

  /** The object that the current table describes, with a final dot; empty for the top level. */
  private String parent = "";

  private JsonReference() {}

  static Map<String, Set<String>> fieldsByCommand() throws IOException {
    JsonReference reference = new JsonReference();
    Files.readString(SourceTree.ROOT.resolve("docs/reference/JSON.md"))
        .replaceAll("(?ms)^```.*?^```", "")
        .replaceAll("\\[`[^`]*`]\\(#[^)]*\\)", "")
        .replace("[]", "")
        .lines()
        .dropWhile(line -> !line.startsWith("## "))
        .forEach(reference::read);
    return reference.fields;
  }

  /** Whether one of the exact paths, such as {@code drain.finished}, is this documented field. */
  static boolean occurs(String field, Set<String> paths) {
    return paths.stream()
        .anyMatch(
            Pattern.compile(field.replace(".", "\\.").replace("*", "(.*\\.)?")).asMatchPredicate());
  }

  private void read(String line) {
    if (line.startsWith("#")) {
      heading = line.replaceFirst("#+ ", "");
    }
    boolean others = heading.equals("Other commands");
    List<String> commands = others ? List.of() : List.of(heading.split(", | and ", -1));
    if (!line.startsWith("| ")) {
      add(commands, within("", line));
      return;
    }
    String[] cells = line.split("\\|", 3);
    if (others) {
      add(find(COMMAND, cells[1]), within("", cells[2]));
    } else if (cells[1].startsWith(" Field")) {
      parent = find(FIELD, cells[1]).stream().map(name -> name + ".").findAny().orElse("");
    } else if (cells[1].endsWith("` ")) {
      List<String> paths = paths(cells[1]);
      add(commands, paths);
      add(commands, within(paths.size() == 1 ? paths.getFirst() + "." : "", cells[2]));
    } else {
      add(commands, within("", line));
    }
  }

  /** A name that begins with a dot is a sibling of the previous one. */
  private List<String> paths(String cell) {
    List<String> paths = new ArrayList<>();
    for (String name : find(FIELD, cell)) {
      paths.add(
          name.startsWith(".") ? paths.getLast().replaceFirst("\\.\\w+$", name) : parent + name);
    }
    return paths;
  }

  private void add(List<String> commands, List<String> paths) {
    commands.forEach(
        command -> fields.computeIfAbsent(command, _ -> new TreeSet<>()).addAll(paths));
  }

  private static List<String> within(String prefix, String text) {
    return find(FIELD, text).stream().map(name -> prefix + "*" + name).toList();
  }

  private static List<String> find(Pattern pattern, String text) {
    return pattern.matcher(text).results().map(match -> match.group(1)).toList();
  }
}
