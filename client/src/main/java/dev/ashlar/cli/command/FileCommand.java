package dev.ashlar.cli.command;

import dev.ashlar.cli.internal.DescribedCommand;

/** A command whose operands are file names. */
abstract class FileCommand extends DescribedCommand {
  FileCommand(String usage, String summary, String details, String... examples) {
    super(usage, summary, details, examples);
  }

  @Override
  public boolean takesFileNames() {
    return true;
  }
}
