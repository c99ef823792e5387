package dev.ashlar.cli.command;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.internal.CompoundCommand;
import java.io.IOException;

/**
 * Wraps interrupts in {@link FailedException}, so that {@code run} keeps its released signature.
 */
abstract class ActionCommand extends CompoundCommand {
  ActionCommand(String name, String summary, String details, String... examples) {
    super(name, summary, details, examples);
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    try {
      return super.run(in);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new FailedException("Interrupted", e);
    }
  }
}
