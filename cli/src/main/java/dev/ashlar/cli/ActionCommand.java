package dev.ashlar.cli;

import java.io.IOException;

/**
 * Wraps interrupts in {@link FailedException}, so that {@code run} keeps its released signature.
 */
public abstract class ActionCommand extends CompoundCommand {
  public ActionCommand(String name, String summary, String details, String... examples) {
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
