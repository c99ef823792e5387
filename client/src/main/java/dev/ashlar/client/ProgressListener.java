package dev.ashlar.client;

/** Receives the progress of a long operation, on the thread that runs it. */
@FunctionalInterface
public interface ProgressListener {
  /** Ignores all updates. */
  ProgressListener NONE = (_, _) -> {};

  void update(long doneBytes, long totalBytes);
}
