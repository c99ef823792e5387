package dev.ashlar.cli;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.commons.cli.CommandLine;
import org.apache.commons.cli.Option;

/**
 * One sub-command of a {@link CompoundCommand}.
 *
 * @param usage its name in lower case, and then its operands, such as "key rm NAME". An optional
 *     operand is in brackets, and one that may be repeated ends with "...". Empty for the action
 *     that runs without operands
 * @param aliases further names
 */
public record Action(
    String usage, String summary, Handler handler, List<Option> options, List<String> aliases) {
  /** Synonyms for the last word of an action's name. */
  private static final Map<String, String> SYNONYMS =
      Map.of("rm", "remove", "remove", "rm", "list", "ls", "info", "show", "show", "info");

  /** Gets the operands after the action's name, and returns the exit code. */
  @FunctionalInterface
  public interface Handler {
    int run(Invocation in) throws UsageException, IOException, InterruptedException;
  }

  /** A handler that either succeeds or throws. */
  @FunctionalInterface
  public interface Task {
    void run(Invocation in) throws UsageException, IOException, InterruptedException;
  }

  public static Action of(String usage, String summary, Task task, Option... options) {
    return withExitCode(
        usage,
        summary,
        in -> {
          task.run(in);
          return ExitCode.GOOD;
        },
        options);
  }

  public static Action withExitCode(
      String usage, String summary, Handler handler, Option... options) {
    return new Action(usage, summary, handler, List.of(options), List.of());
  }

  public Action withAliases(String... names) {
    return new Action(usage, summary, handler, options, List.of(names));
  }

  public String name() {
    return tokens().takeWhile(Action::isWord).collect(Collectors.joining(" "));
  }

  /** The name, the aliases, and their synonyms. */
  public List<String> spellings() {
    return Stream.concat(Stream.of(name()), aliases.stream())
        .flatMap(name -> {
          int last = name.lastIndexOf(' ') + 1;
          String synonym = SYNONYMS.get(name.substring(last));
          return synonym == null
              ? Stream.of(name)
              : Stream.of(name, name.substring(0, last) + synonym);
        })
        .toList();
  }

  /** Checks the number of operands, and runs the handler. */
  int run(Invocation in) throws UsageException, IOException, InterruptedException {
    List<String> operands = tokens().dropWhile(Action::isWord).toList();
    var _ =
        in.operands(
            (int) operands.stream().filter(operand -> !operand.startsWith("[")).count(),
            usage.endsWith("...") ? Integer.MAX_VALUE : operands.size(),
            "'" + usage + "'");
    return handler.run(in);
  }

  /** Returns an invocation with the same options and other operands. */
  public static Invocation withOperands(Invocation in, List<String> operands) {
    CommandLine.Builder line = CommandLine.builder();
    operands.forEach(line::addArg);
    Stream.of(in.line().getOptions()).forEach(line::addOption);
    return new Invocation(line.get(), in.terminal());
  }

  private Stream<String> tokens() {
    return Stream.of(usage.split(" ", -1)).filter(token -> !token.isEmpty());
  }

  private static boolean isWord(String token) {
    return Character.isLowerCase(token.charAt(0));
  }
}
