package dev.ashlar.launcher.completion;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.ChoiceOption;
import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.CompoundCommand;
import dev.ashlar.cli.Terminal;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.commons.cli.Option;
import org.jspecify.annotations.Nullable;

/** Finds the candidates for the word at the cursor: commands, actions, options and their values. */
final class Completer {
  /**
   * @param description empty for a name from the cluster
   */
  record Candidate(String word, String description) {}

  /**
   * @param localFiles whether the shell should offer local files, if there is no candidate
   */
  record Result(List<Candidate> candidates, boolean localFiles) {}

  /** Looks up names in the cluster. */
  @FunctionalInterface
  interface Names {
    /**
     * Returns at least the names that start with the prefix, or nothing if no cluster answers.
     *
     * @param connection the --cluster and --credentials options of the line
     */
    List<String> find(ValueKind kind, String prefix, List<String> connection);
  }

  private static final Result NOTHING = new Result(List.of(), false);
  private static final Map<String, List<String>> SHORTCUTS =
      Map.of("list", List.of("ls"), "remove", List.of("rm"), "bucket", List.of("s3", "bucket"));

  private final List<CliCommand> commands;
  private final Names names;
  private final List<String> operands = new ArrayList<>();
  private final List<String> connection = new ArrayList<>();
  private @Nullable CliCommand command;

  /** The option that the previous word named, if it still needs its value. */
  private @Nullable Option pending;

  private boolean optionsEnded;
  private boolean help;

  private Completer(List<CliCommand> commands, Names names) {
    this.commands = commands;
    this.names = names;
  }

  static Result complete(List<CliCommand> commands, Names names, TypedLine line) {
    Completer completer = new Completer(commands, names);
    for (String word : line.before()) {
      if (!completer.read(word)) {
        return NOTHING;
      }
    }
    Result all = completer.offer(line.current());
    return new Result(
        all.candidates().stream()
            .filter(candidate -> candidate.word().startsWith(line.current()))
            // A control character would break the list of candidates, or reach the terminal.
            .filter(candidate -> Terminal.harmless(candidate.word()).equals(candidate.word()))
            .distinct()
            .toList(),
        all.localFiles());
  }

  /** Reads a complete word. Returns false for an unknown command. */
  private boolean read(String word) {
    if (pending != null) {
      remember(pending, word);
      pending = null;
    } else if (word.equals("--")) {
      optionsEnded = true;
    } else if (isOption(word) && word.length() > 1) {
      String[] parts = word.split("=", 2);
      Option option = optionWithValue(parts[0]);
      if (option != null && parts.length == 2) {
        remember(option, parts[1]);
      } else {
        pending = option;
      }
    } else if (command != null) {
      operands.add(word);
    } else if (word.equals("help")) {
      help = true;
    } else {
      List<String> words = SHORTCUTS.getOrDefault(word, List.of(word));
      command =
          commands.stream().filter(c -> c.name().equals(words.getFirst())).findFirst().orElse(null);
      operands.addAll(words.subList(1, words.size()));
      return command != null;
    }
    return true;
  }

  private boolean isOption(String word) {
    return !optionsEnded && word.startsWith("-");
  }

  private @Nullable Option optionWithValue(String flag) {
    Option option = (command == null ? ClusterOptions.all() : command.options()).getOption(flag);
    if (option == null && flag.equals("--timeout")) {
      return CommandOptions.TIME_LIMIT;
    }
    return option != null && option.hasArg() ? option : null;
  }

  private void remember(Option option, String value) {
    if (ClusterOptions.all().hasOption(option.getKey())) {
      connection.addAll(List.of("--" + option.getLongOpt(), value));
    }
  }

  private Result offer(String current) {
    if (pending != null) {
      return optionValues(pending, "", current);
    }
    if (isOption(current)) {
      String[] parts = current.split("=", 2);
      if (parts.length == 1) {
        return new Result(options(), false);
      }
      Option option = optionWithValue(parts[0]);
      return option == null ? NOTHING : optionValues(option, parts[0] + "=", parts[1]);
    }
    if (command == null) {
      return new Result(
          Stream.concat(
                  commands.stream().map(c -> new Candidate(c.name(), c.summary())),
                  Stream.of(new Candidate("help", "list the commands, or explain one")))
              .toList(),
          false);
    }
    if (command instanceof CompoundCommand compound) {
      return actionsAndOperands(compound, current);
    }
    String usage = command.name() + " " + command.arguments();
    return values(ValueKind.ofOperand(command.name(), usage, operands.size()), "", current);
  }

  private Result optionValues(Option option, String lead, String value) {
    if (option instanceof ChoiceOption fixed && !help) {
      String chosen = fixed.takesList() ? value.substring(0, value.lastIndexOf(',') + 1) : "";
      return result(lead + chosen, fixed.choices());
    }
    return values(ValueKind.ofOption(option), lead, value);
  }

  private List<Candidate> options() {
    Collection<Option> options =
        command == null ? ClusterOptions.all().getOptions() : command.describe(operands).options();
    return Stream.concat(
            options.stream()
                .map(o ->
                    new Candidate(
                        o.hasLongOpt() ? "--" + o.getLongOpt() : "-" + o.getOpt(),
                        o.getDescription())),
            Stream.of(new Candidate("--help", "show the help")))
        .toList();
  }

  /** After {@code volume snapshot}, both a further word of an action and an operand can follow. */
  private Result actionsAndOperands(CompoundCommand compound, String current) {
    Map<String, Candidate> nextWords = new LinkedHashMap<>();
    ValueKind kind = ValueKind.NONE;
    int longestMatch = 0;
    for (Action action : compound.subcommands()) {
      for (String spelling : action.spellings()) {
        List<String> words = List.of(spelling.split(" ", -1));
        int typed = operands.size();
        if (words.size() > typed && words.subList(0, typed).equals(operands)) {
          boolean isSynonym =
              !spelling.equals(action.name()) && !action.aliases().contains(spelling);
          if (!isSynonym && !spelling.isEmpty()) {
            String summary = words.size() == typed + 1 ? action.summary() : "";
            nextWords.putIfAbsent(words.get(typed), new Candidate(words.get(typed), summary));
          }
        } else if (words.size() <= typed
            && words.size() > longestMatch
            && operands.subList(0, words.size()).equals(words)) {
          longestMatch = words.size();
          String prefix = compound.name() + " ";
          kind =
              ValueKind.ofOperand(
                  prefix + action.name(), prefix + action.usage(), typed - words.size());
        }
      }
    }
    Result values = values(kind, "", current);
    return new Result(
        Stream.concat(nextWords.values().stream(), values.candidates().stream()).toList(),
        values.localFiles());
  }

  /**
   * @param lead the part of the current word before the value, such as {@code --volume=}
   */
  private Result values(ValueKind kind, String lead, String value) {
    if (help) {
      return NOTHING;
    }
    return switch (kind) {
      case NONE -> NOTHING;
      case LOCAL_FILE -> new Result(List.of(), true);
      case WARNING_CODE ->
          result(
              lead,
              Stream.concat(Acknowledgement.CODES.stream(), Acknowledgement.SMART_CODES.stream())
                  .toList());
      case MARKED_PATH_OR_LOCAL_FILE ->
          values(value.startsWith(":") ? ValueKind.PATH : ValueKind.LOCAL_FILE, lead, value);
      case PATH_OR_LOCAL_FILE -> new Result(values(ValueKind.PATH, lead, value).candidates(), true);
      case PATH, DIRECTORY, DIRECTORY_SNAPSHOT -> {
        String mark = value.startsWith(":") ? ":" : "";
        String path = value.equals(mark) ? "/" : value.substring(mark.length());
        yield path.startsWith("/")
            ? result(lead + mark, names.find(kind, path, connection))
            : NOTHING;
      }
      default -> result(lead, names.find(kind, value, connection));
    };
  }

  private static Result result(String lead, List<String> words) {
    return new Result(words.stream().map(word -> new Candidate(lead + word, "")).toList(), false);
  }
}
