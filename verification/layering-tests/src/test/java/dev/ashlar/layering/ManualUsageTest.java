package dev.ashlar.layering;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.CompoundCommand;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.UsageException;
import dev.ashlar.testing.SourceTree;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.commons.cli.Option;
import org.junit.jupiter.api.Test;

/**
 * The commands and metrics that the manual shows exist. ExamplesTest runs its Java examples,
 * JsonFieldsTest checks its JSON fields, and MonitoringTest finds the metrics of METRICS.md in real
 * processes.
 */
class ManualUsageTest {
  private static final Path DOCS = SourceTree.ROOT.resolve("docs");
  private static final Pattern BLOCK = Pattern.compile("(?ms)^ *```(\\w*)\\n(.*?)^ *```");
  private static final Pattern SPAN = Pattern.compile("`([^`]+)`");
  private static final Pattern PROMPT = Pattern.compile("(?m)^\\S*[$#] (.*)");

  /** The arguments end where the shell takes over. */
  private static final Pattern COMMAND =
      Pattern.compile(
          "(?m)(?:^|[|&;(] *|sudo | -- )ashlar ((?:'[^']*'|\"[^\"]*\"|\\$\\([^)]*\\)|[^|&;<>#)\\n])+)");

  private static final Pattern WORD = Pattern.compile("(?:'[^']*'|\"[^\"]*\"|\\$\\([^)]*\\)|\\S)+");
  private static final Pattern METRIC = Pattern.compile("\\b(ashlar_[a-z_]+)\\b(?![*.])");

  private final Map<String, CliCommand> commands =
      CommandFiles.commands().stream()
          .collect(Collectors.toMap(CliCommand::name, Function.identity()));

  /** The text of each page. The changelog also names what is gone, and COMMANDS.md is generated. */
  private static Map<Path, String> pages() throws IOException {
    Map<Path, String> pages = new TreeMap<>();
    try (Stream<Path> files = Files.walk(DOCS)) {
      for (Path file : Stream.concat(files, Stream.of(DOCS.resolveSibling("README.md"))).toList()) {
        if (file.getFileName().toString().matches("(?!CHANGELOG|COMMANDS).*\\.md")) {
          pages.put(SourceTree.ROOT.relativize(file), Files.readString(file));
        }
      }
    }
    return pages;
  }

  private static List<String> find(Pattern pattern, String text) {
    return pattern.matcher(text).results().map(match -> match.group(match.groupCount())).toList();
  }

  @Test
  void everyCommandLineParses() throws IOException {
    List<String> faults = new ArrayList<>();
    int count = 0;
    for (Map.Entry<Path, String> page : pages().entrySet()) {
      for (String line : find(COMMAND, shellText(page.getValue()))) {
        count++;
        try {
          parse(find(WORD, line));
        } catch (UsageException e) {
          faults.add(page.getKey() + ": ashlar " + line + ": " + e.getMessage());
        }
      }
    }
    assertEquals("", String.join("\n", faults));
    assertTrue(count > 500, count + " commands");
  }

  /** The lines of scripts, those after a prompt, and the code within sentences. */
  private static String shellText(String page) {
    List<String> lines = new ArrayList<>();
    for (var block : BLOCK.matcher(page.replace("\\\n", " ")).results().toList()) {
      switch (block.group(1)) {
        case "sh" -> lines.add(block.group(2));
        case "console" -> lines.addAll(find(PROMPT, block.group(2)));
        default -> {}
      }
    }
    lines.addAll(find(SPAN, BLOCK.matcher(page).replaceAll("").replace('\n', ' ')));
    return String.join("\n", lines);
  }

  private void parse(List<String> words) throws UsageException {
    if (words.isEmpty()
        || words.contains("--help")
        || words.getFirst().matches("help|--version|[A-Z.]+")) {
      return;
    }
    if (words.getFirst().matches("--cluster|--credentials")) {
      parse(words.subList(2, words.size()));
      return;
    }
    CliCommand command = commands.get(words.getFirst());
    if (command == null) {
      throw new UsageException("There is no such command");
    }
    var line = Program.parse(command, words.subList(1, words.size()));
    List<String> operands = line.getArgList();
    if (command instanceof CompoundCommand compound && !operands.isEmpty()) {
      if (compound.fullName(operands).equals(command.name())) {
        throw new UsageException("There is no such action");
      }
      for (Option option : line.getOptions()) {
        if (!command.describe(operands).options().contains(option)) {
          throw new UsageException("The action has no --" + option.getLongOpt());
        }
      }
    }
  }

  @Test
  void everyMetricIsInTheReference() throws IOException {
    List<String> known = find(METRIC, Files.readString(DOCS.resolve("reference/METRICS.md")));
    Set<String> unknown = new TreeSet<>();
    pages().values().forEach(page -> unknown.addAll(find(METRIC, page)));
    unknown.removeAll(known);
    assertEquals(Set.of(), unknown);
  }
}
