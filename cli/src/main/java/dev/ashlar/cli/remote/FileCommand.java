package dev.ashlar.cli.remote;

import dev.ashlar.cli.DescribedCommand;

/** A command whose operands are file names. */
public abstract class FileCommand extends DescribedCommand {
  public FileCommand(String usage, String summary, String details, String... examples) {
    super(usage, summary, details, examples);
  }

  @Override
  public boolean takesFileNames() {
    return true;
  }
}
