package dev.ashlar.client;

/** Receives the progress of a long operation, on the thread that runs it. */
@FunctionalInterface
public interface ProgressListener {
  /** Ignores all updates. */
  ProgressListener NONE = (_, _) -> {};

  /** Reports how much is done. The total may change between calls. */
  void update(long doneBytes, long totalBytes);
}
