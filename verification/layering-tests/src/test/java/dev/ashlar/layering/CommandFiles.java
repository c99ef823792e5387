package dev.ashlar.layering;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CompoundCommand;
import dev.ashlar.cli.Description;
import dev.ashlar.cli.Program;
import dev.ashlar.launcher.Commands;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.commons.cli.Option;

/** Generates the command reference from the commands' descriptions. */
final class CommandFiles {
  /** The options that the reference explains once, with patterns of their descriptions. */
  private static final Map<String, String> COMMON =
      Map.of(
          "json",
          "print (a |one )?JSON( array| object)?|report an error as JSON",
          "timeout",
          "fail if the command has not ended after this time",
          "dry-run",
          "check, print the steps, and change nothing",
          "http",
          "serve /metrics.*",
          "http-names",
          "further host names.*");

  private CommandFiles() {}

  static List<CliCommand> commands() {
    return Commands.sectionsWithTools().stream()
        .flatMap(section -> section.commands().stream())
        .toList();
  }

  /** The actions that have a name. */
  static List<Action> actions(CliCommand command) {
    return command instanceof CompoundCommand compound
        ? compound.subcommands().stream().filter(action -> !action.name().isEmpty()).toList()
        : List.of();
  }

  static Description describe(CliCommand command, String action) {
    return command.describe(action.isEmpty() ? List.of() : List.of(action.split(" ", -1)));
  }

  static String reference() {
    StringBuilder page =
        new StringBuilder(
            """
            # Commands

            <!-- Generated from the commands' descriptions by CommandsTest. Do not edit. -->

            ```sh
            ashlar help                     # all commands
            ashlar volume create --help     # one command or action, as on this page
            ```

            Commands that use a cluster take `--cluster HOST:PORT,...` and `--credentials DIR`; see the
            [conventions](../use/FILES.md#conventions). `list` and `ls` mean the same everywhere, as do `rm` and `remove`.
            These options mean the same wherever a command lists them:

            | Option | Meaning |
            |---|---|
            | `--json` | print [JSON](JSON.md), also for [errors](JSON.md#errors) |
            | `--timeout TIME` | fail if the command has not ended after this time |
            | `--dry-run` | check, print the steps, and change nothing |
            | `--http HOST:PORT` | serve [/metrics, /healthz and /readyz](../operate/MONITORING.md), and on a master the console (default off) |
            | `--http-names NAME,...` | further host names under which --http is reached |

            | Task | Commands |
            |---|---|
            """);
    for (Program.Section section : Commands.sectionsWithTools()) {
      page.append(
          section.commands().stream()
              .map(command -> "[%1$s](#%1$s)".formatted(command.name()))
              .collect(Collectors.joining(", ", "| " + section.title() + " | ", " |\n")));
    }
    for (CliCommand command : commands()) {
      Description all = describe(command, "");
      boolean simple = actions(command).isEmpty();
      page.append("\n## ").append(command.name()).append('\n');
      append(page, all, command.details(), simple || !ownOptions(all).isEmpty());
      for (Action action : actions(command)) {
        Description one = describe(command, action.name());
        page.append("\n### ").append(command.name()).append(' ').append(action.name()).append('\n');
        append(page, one, one.details(), true);
      }
    }
    return page.toString();
  }

  private static void append(StringBuilder page, Description d, String details, boolean examples) {
    String summary = Character.toUpperCase(d.summary().charAt(0)) + d.summary().substring(1);
    page.append("\n`ashlar ")
        .append(d.usage())
        .append("`\n\n")
        .append(escape(summary))
        .append(".\n");
    if (!details.isEmpty()) {
      page.append('\n');
      details.lines().forEach(line -> page.append(escape(line.strip())).append('\n'));
    }
    List<Option> common = ownOptions(d).stream().filter(CommandFiles::isCommon).toList();
    List<Option> rows = ownOptions(d).stream().filter(option -> !isCommon(option)).toList();
    if (!rows.isEmpty()) {
      page.append("\n| Option | Meaning |\n|---|---|\n");
      for (Option option : rows) {
        page.append(
            "| `%s%s` | %s |\n"
                .formatted(
                    String.join(", ", flags(option)),
                    option.hasArg() ? " " + option.getArgName().replace("|", "\\|") : "",
                    escape(option.getDescription()).replace("|", "\\|")));
      }
    }
    List<String> unnamed =
        common.stream()
            .map(option -> "--" + option.getLongOpt())
            .filter(flag -> !d.usage().contains(flag + "]"))
            .toList();
    if (!unnamed.isEmpty()) {
      page.append("\nAlso takes `").append(String.join("`, `", unnamed)).append("`.\n");
    }
    List<String> shown =
        d.examples().stream().filter(example -> !repeatsUsage(example, d)).toList();
    if (examples && !shown.isEmpty()) {
      page.append("\n```sh\n");
      shown.forEach(example -> page.append(example).append('\n'));
      page.append("```\n");
    }
  }

  private static boolean isCommon(Option option) {
    String pattern = option.hasLongOpt() ? COMMON.get(option.getLongOpt()) : null;
    return pattern != null && option.getDescription().matches(pattern);
  }

  /** Whether an example has nothing but the command's name, and perhaps --json. */
  private static boolean repeatsUsage(String example, Description d) {
    return ("ashlar " + d.usage() + " ").startsWith(example.replace(" --json", "") + " ");
  }

  private static String escape(String text) {
    return text.replaceAll("[*<~$]", "\\\\$0");
  }

  private static List<Option> ownOptions(Description description) {
    return description.options().stream()
        .filter(option -> !ClusterOptions.all().hasOption(option.getKey()))
        .sorted(Comparator.comparing(option -> flags(option).getLast().replace("-", "")))
        .toList();
  }

  private static List<String> flags(Option option) {
    return Stream.concat(
            Stream.ofNullable(option.getOpt()).map(name -> "-" + name),
            Stream.ofNullable(option.getLongOpt()).map(name -> "--" + name))
        .toList();
  }
}
