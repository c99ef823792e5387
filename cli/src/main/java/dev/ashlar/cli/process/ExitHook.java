package dev.ashlar.cli.process;

import dev.ashlar.protocol.internal.concurrent.WorkerThread;

/** An action that runs when the process ends, unless it was cancelled. */
public record ExitHook(Thread thread) {
  /** The action never runs if the process is already ending. */
  public static ExitHook add(String name, Runnable action) {
    Thread thread = WorkerThread.factory(name).newThread(action);
    if (!ShutdownHook.running()) {
      Runtime.getRuntime().addShutdownHook(thread);
    }
    return new ExitHook(thread);
  }

  /** Returns false if the process is already ending. */
  public boolean cancel() {
    try {
      Runtime.getRuntime().removeShutdownHook(thread);
      return true;
    } catch (IllegalStateException e) {
      return false;
    }
  }
}
