package dev.ashlar.cli;

import java.util.List;
import org.apache.commons.cli.Option;

/**
 * The content of a help page.
 *
 * @param usage the command line after the program's name
 */
public record Description(
    String usage, String summary, String details, List<Option> options, List<String> examples) {
  /** Describes the action that the operands select, or else the whole command. */
  public static Description of(CliCommand command, List<String> operands) {
    return command instanceof CompoundCommand compound
        ? compound.describe(operands)
        : new Description(
            (command.name() + " " + command.arguments()).strip(),
            command.summary(),
            command.details(),
            TimeLimit.addTo(command.options().getOptions()),
            command.examples());
  }
}
