package dev.ashlar.cli.process;

import java.util.logging.LogManager;

/**
 * Keeps logging until the process ends. The default manager removes all handlers in a shutdown
 * hook, which races with the hook that stops a server and swallows its last lines. Our handlers
 * write each line at once, so they need no closing.
 */
public final class ShutdownSafeLogManager extends LogManager {
  /** Called by the JDK. */
  public ShutdownSafeLogManager() {}

  /** Does nothing; {@link Logs} replaces handlers itself. */
  @Override
  public void reset() {}
}
