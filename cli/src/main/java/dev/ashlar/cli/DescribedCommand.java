package dev.ashlar.cli;

import java.util.List;

/**
 * A command with the texts for its help page, its completion and the reference. All commands are
 * constructed at each start, so the texts should be constants.
 */
public abstract class DescribedCommand implements CliCommand {
  private final String usage;
  private final String summary;
  private final String details;
  private final List<String> examples;

  /**
   * @param usage the name and the arguments, such as "cat REMOTE..."
   * @param details lines of further explanation, or empty
   */
  protected DescribedCommand(String usage, String summary, String details, String... examples) {
    this.usage = usage;
    this.summary = summary;
    this.details = details;
    this.examples = List.of(examples);
  }

  @Override
  public String name() {
    return usage.split(" ", 2)[0];
  }

  @Override
  public String summary() {
    return summary;
  }

  @Override
  public String arguments() {
    return usage.substring(name().length()).strip();
  }

  @Override
  public String details() {
    return details;
  }

  @Override
  public List<String> examples() {
    return examples;
  }
}
