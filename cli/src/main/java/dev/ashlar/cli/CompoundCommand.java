package dev.ashlar.cli;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;

/** A command whose first operands select an {@link Action}, such as {@code volume create}. */
public abstract class CompoundCommand extends DescribedCommand {
  private static final int EXAMPLES_IN_OVERVIEW = 3;

  /**
   * @param words the number of operands that have named the action
   */
  private record Match(Action action, int words) {}

  /**
   * @param details applies to all actions
   * @param examples at least one for each action, the most useful ones first
   */
  protected CompoundCommand(String name, String summary, String details, String... examples) {
    super(name + " ACTION [OPERAND]...", summary, details, examples);
  }

  public abstract List<Action> subcommands();

  /** Whether the actions that do not take an option ignore it, instead of refusing it. */
  protected boolean ignores(String option) {
    return false;
  }

  @Override
  public Options options() {
    Options all = ClusterOptions.all();
    subcommands().forEach(action -> action.options().forEach(all::addOption));
    return all;
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException, InterruptedException {
    List<String> operands = in.operands();
    Match match = match(operands).orElseThrow(() -> unknownAction(operands));
    for (Option given : in.line().getOptions()) {
      if (!match.action.options().contains(given)
          && !ClusterOptions.all().hasOption(given.getKey())
          && !ignores(given.getLongOpt())) {
        throw new UsageException(
            "--" + given.getLongOpt() + " does not apply to '" + fullName(match.action) + "'");
      }
    }
    return match.action.run(
        Action.withOperands(in, operands.subList(match.words, operands.size())));
  }

  /** Finds the action with the longest name that the operands start with. */
  private Optional<Match> match(List<String> operands) {
    List<Match> matches = new ArrayList<>();
    for (Action action : subcommands()) {
      for (String spelling : action.spellings()) {
        List<String> words = spelling.isEmpty() ? List.of() : List.of(spelling.split(" ", -1));
        if (words.isEmpty()
            ? operands.isEmpty()
            : operands.stream().limit(words.size()).toList().equals(words)) {
          matches.add(new Match(action, words.size()));
        }
      }
    }
    return matches.stream().max(Comparator.comparingInt(Match::words));
  }

  private UsageException unknownAction(List<String> operands) {
    List<String> names =
        subcommands().stream().map(Action::name).filter(name -> !name.isEmpty()).toList();
    if (operands.isEmpty()) {
      return new UsageException("Missing operand: expected one of " + String.join(", ", names));
    }
    String typed = operands.getFirst();
    if (operands.size() > 1
        && names.stream().anyMatch(name -> name.startsWith(operands.getFirst() + " "))) {
      typed += " " + operands.get(1);
    }
    String hint = TypoMatcher.hint(typed, names.stream());
    return new UsageException(
        "Unknown action '"
            + typed
            + "'"
            + (hint.isEmpty() ? ": use one of " + String.join(", ", names) : hint));
  }

  /** The command's name, with that of the action if the operands select one. */
  public String fullName(List<String> operands) {
    return match(operands).map(match -> fullName(match.action)).orElse(name());
  }

  private String fullName(Action action) {
    return (name() + " " + action.name()).strip();
  }

  @Override
  public Description describe(List<String> operands) {
    Optional<Action> selected = match(operands).map(Match::action);
    List<Option> options = new ArrayList<>(ClusterOptions.all().getOptions());
    selected.ifPresent(action -> options.addAll(CommandOptions.withTimeLimit(action.options())));
    return selected
        .filter(action -> !action.name().isEmpty())
        .map(action -> actionPage(action, options))
        .orElseGet(() -> overview(options));
  }

  private Description actionPage(Action action, List<Option> options) {
    List<String> others = action.spellings().subList(1, action.spellings().size());
    return new Description(
        name() + " " + action.usage(),
        action.summary(),
        others.isEmpty() ? "" : "Other names: " + String.join(", ", others) + ".",
        options,
        examples().stream().filter(example -> selects(example, action)).toList());
  }

  private boolean selects(String example, Action action) {
    List<String> words = List.of(example.split(" ", -1));
    return match(words.subList(words.indexOf(name()) + 1, words.size()))
        .filter(match -> match.action.name().equals(action.name()))
        .isPresent();
  }

  private Description overview(List<Option> options) {
    StringBuilder text = new StringBuilder("Actions:\n");
    for (Action action : subcommands()) {
      if (!action.name().isEmpty()) {
        text.append("  ").append(action.usage());
        action
            .options()
            .forEach(option -> text.append(" [--").append(option.getLongOpt()).append(']'));
        text.append("\n      ").append(action.summary()).append('\n');
      }
    }
    text.append('\n').append(details());
    text.append("'" + ProgramInfo.COMMAND + " ")
        .append(name())
        .append(" ACTION --help' explains an action and its options.");
    return new Description(
        name() + " " + (match(List.of()).isPresent() ? "[ACTION] [OPERAND]..." : arguments()),
        summary(),
        text.toString(),
        options,
        examples().stream().limit(EXAMPLES_IN_OVERVIEW).toList());
  }
}
