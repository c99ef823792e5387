package dev.ashlar.cli.command;

import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import java.io.IOException;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.NullMarked;

/** A command whose first operand selects an action. */
@NullMarked
abstract class ActionCommand implements CliCommand {
  @FunctionalInterface
  interface Handler {
    /**
     * @param operands those after the action's word
     */
    void run(Invocation in, List<String> operands) throws UsageException, IOException;
  }

  /**
   * One action.
   *
   * @param usage its word and its operands, the optional ones in brackets
   * @param options the names of the options that apply to it
   */
  record Action(String usage, Handler handler, String... options) {
    String word() {
      return usage.split(" ", -1)[0];
    }
  }

  abstract List<Action> actions();

  @Override
  public final boolean takesFileNames() {
    return true;
  }

  @Override
  public final String arguments() {
    return actions().stream().map(Action::usage).collect(Collectors.joining(" | "));
  }

  @Override
  public final int run(Invocation in) throws UsageException, IOException {
    String words = actions().stream().map(Action::word).collect(Collectors.joining(", "));
    String word = in.operands(1, Integer.MAX_VALUE, "one of " + words).getFirst();
    Action action =
        actions().stream()
            .filter(candidate -> candidate.word().equals(word))
            .findFirst()
            .orElseThrow(
                () -> new UsageException("Unknown action '" + word + "': use one of " + words));
    List<String> parts = List.of(action.usage().split(" ", -1));
    List<String> operands =
        in.operands(
            (int) parts.stream().filter(part -> !part.startsWith("[")).count(),
            parts.size(),
            "'" + action.usage() + "'");
    for (Action other : actions()) {
      for (String option : other.options()) {
        if (in.has(option) && !List.of(action.options()).contains(option)) {
          throw new UsageException(
              "--" + option + " does not apply to '" + name() + " " + word + "'");
        }
      }
    }
    action.handler().run(in, operands.subList(1, operands.size()));
    return ExitCode.GOOD;
  }
}
