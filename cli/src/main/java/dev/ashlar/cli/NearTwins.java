package dev.ashlar.cli;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/** Recognises a command line that was meant for a command with a very similar name. */
public final class NearTwins {
  /**
   * @param purpose completes "To ..., use 'ashlar NAME'"
   */
  private record Twin(String name, String purpose) {}

  /** The twin of each command, by the name that was typed. */
  private static final Map<String, Twin> TWINS =
      Map.of(
          "master", new Twin("masters", "list or change the masters of a running cluster"),
          "masters", new Twin("master", "run the process of a master"),
          "chunk-server", new Twin("server", "list or change the servers of a running cluster"),
          "server", new Twin("chunk-server", "run the process of a chunk server"),
          "replicate", new Twin("replication", "manage replication jobs that run as a service"),
          "replication", new Twin("replicate", "copy changes once or in the foreground"));

  private NearTwins() {}

  /**
   * Returns a sentence that points to the twin of a command, if the refused arguments have an
   * action or an option that only the twin knows.
   *
   * @param commands finds a command by its name
   */
  public static Optional<String> hint(
      CliCommand typed, List<String> arguments, Function<String, Optional<CliCommand>> commands) {
    return Optional.ofNullable(TWINS.get(typed.name()))
        .filter(twin ->
            commands.apply(twin.name()).filter(other -> fits(other, typed, arguments)).isPresent())
        .map(twin ->
            "To " + twin.purpose() + ", use '" + ProgramInfo.COMMAND + " " + twin.name() + "'.");
  }

  private static boolean fits(CliCommand twin, CliCommand typed, List<String> arguments) {
    if (arguments.isEmpty()) {
      return true;
    }
    if (hasAction(typed, arguments)) {
      return false;
    }
    return hasAction(twin, arguments)
        || arguments.stream()
            .filter(word -> word.startsWith("--"))
            .map(word -> word.split("=", 2)[0])
            .anyMatch(flag -> twin.options().hasOption(flag) && !typed.options().hasOption(flag));
  }

  private static boolean hasAction(CliCommand command, List<String> arguments) {
    return command instanceof CompoundCommand compound
        && compound.subcommands().stream()
            .flatMap(action -> action.spellings().stream())
            .anyMatch(arguments::contains);
  }
}
