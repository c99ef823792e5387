package dev.ashlar.layering;

import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.internal.Action;
import dev.ashlar.cli.internal.CompoundCommand;
import dev.ashlar.cli.internal.Description;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.simulation.SimulateCommand;
import dev.ashlar.torture.TortureCommand;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.commons.cli.Option;
import org.junit.platform.commons.support.ReflectionSupport;

/** Generates the command reference and the completion script from the commands' descriptions. */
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

  /** The launcher's commands, with the real tools in place of its entries for them. */
  private static List<Program.Section> sections() {
    Map<String, CliCommand> tools =
        Map.of(
            "csi", (CliCommand) ReflectionSupport.newInstance(load("csi.CsiCommand")),
            "simulate", new SimulateCommand(),
            "torture", new TortureCommand(null));
    List<?> sections =
        (List<?>)
            ReflectionSupport.invokeMethod(
                ReflectionSupport.findMethod(load("launcher.Commands"), "sections").orElseThrow(),
                null);
    return sections.stream()
        .map(Program.Section.class::cast)
        .map(section ->
            new Program.Section(
                section.title(),
                section.commands().stream().map(c -> tools.getOrDefault(c.name(), c)).toList()))
        .toList();
  }

  private static Class<?> load(String name) {
    return ReflectionSupport.tryToLoadClass("dev.ashlar." + name).toOptional().orElseThrow();
  }

  static List<CliCommand> commands() {
    return sections().stream().flatMap(section -> section.commands().stream()).toList();
  }

  /** The actions that have a name. */
  static List<Action> actions(CliCommand command) {
    return command instanceof CompoundCommand compound
        ? compound.subcommands().stream().filter(action -> !action.name().isEmpty()).toList()
        : List.of();
  }

  static Description describe(CliCommand command, String action) {
    return Description.of(command, action.isEmpty() ? List.of() : List.of(action.split(" ", -1)));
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
    for (Program.Section section : sections()) {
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
        .filter(option -> !Connection.options().hasOption(option.getKey()))
        .sorted(Comparator.comparing(option -> flags(option).getLast().replace("-", "")))
        .toList();
  }

  private static List<String> flags(Option option) {
    return Stream.concat(
            Stream.ofNullable(option.getOpt()).map(name -> "-" + name),
            Stream.ofNullable(option.getLongOpt()).map(name -> "--" + name))
        .toList();
  }

  static String completion() {
    // Reverse order puts each command line before its prefixes, so that the longest match wins.
    Map<String, String> options = new TreeMap<>(Comparator.reverseOrder());
    Map<String, TreeSet<String>> next = new LinkedHashMap<>();
    next.put("", new TreeSet<>(List.of("help")));
    for (CliCommand command : commands()) {
      List<String> spellings =
          Stream.concat(
                  Stream.of(""), actions(command).stream().flatMap(a -> a.spellings().stream()))
              .toList();
      for (String spelling : spellings) {
        String line = "";
        for (String word : (command.name() + " " + spelling).strip().split(" ", -1)) {
          next.computeIfAbsent(line, _ -> new TreeSet<>()).add(word);
          line += word + " ";
        }
        options.put(
            line,
            describe(command, spelling).options().stream()
                .map(option -> flags(option).getLast())
                .sorted()
                .collect(Collectors.joining(" ")));
      }
    }
    return """
    # shellcheck shell=bash
    # Bash completion for ashlar. Generated from the commands' descriptions by CommandsTest. Do not edit.
    _ashlar() {
      local current=${COMP_WORDS[COMP_CWORD]} line='' words='' word skip=''
      for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
        case $skip$word in
          --cluster | --credentials | [:=] | -[:=]) skip=- ;; # bash makes words of : and =
          -*) skip='' ;;
          *) line+="$word " ;;
        esac
      done
      [ -z "$skip" ] || return 0 # a value, for which the shell offers files
      line=${line#help }
      if [[ $current == -* ]]; then
        case $line in
    %s    esac
        words+=' --help'
      else
        case $line in
    %s    esac
      fi
      mapfile -t COMPREPLY < <(compgen -W "$words" -- "$current")
    }
    complete -o default -F _ashlar ashlar
    """
        .formatted(
            options.entrySet().stream()
                .map(entry ->
                    "      '" + entry.getKey() + "'*) words='" + entry.getValue() + "' ;;\n")
                .collect(Collectors.joining()),
            next.entrySet().stream()
                .map(entry ->
                    "      '"
                        + entry.getKey()
                        + "') words='"
                        + String.join(" ", entry.getValue())
                        + "' ;;\n")
                .collect(Collectors.joining()));
  }
}
