package dev.ashlar.cli;

import java.io.IOException;
import java.util.List;
import org.apache.commons.cli.Options;

/** A subcommand of {@code ashlar}. Implementations keep no state between runs. */
public interface CliCommand {
  /** The name that selects the command. */
  String name();

  /** A one-line description for the help page. */
  String summary();

  /** The arguments as the usage line shows them, after the name. */
  String arguments();

  /** The command's options, excluding --help. */
  Options options();

  /** Complete example command lines; at least one. */
  List<String> examples();

  /** Further explanation for --help, empty if the summary says it all. */
  default String details() {
    return "";
  }

  /**
   * Runs the command.
   *
   * @return the exit code
   * @throws UsageException if the arguments are invalid
   * @throws IOException if the command failed; the message is shown to the user
   * @throws InterruptedException if the thread was interrupted
   */
  int run(Invocation in) throws UsageException, IOException, InterruptedException;

  /** Whether the operands are file names, which need not be UTF-8. */
  default boolean takesFileNames() {
    return false;
  }

  /** Describes the action that the operands select, or else the whole command. */
  default Description describe(List<String> operands) {
    return new Description(
        (name() + " " + arguments()).strip(),
        summary(),
        details(),
        CommandOptions.withTimeLimit(options().getOptions()),
        examples());
  }
}
