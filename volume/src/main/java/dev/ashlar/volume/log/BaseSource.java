package dev.ashlar.volume.log;

import dev.ashlar.protocol.AshlarException;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;

/** A log file that can open the content below it. It owns the images that it has opened. */
public interface BaseSource {
  /**
   * The resources of an image.
   *
   * @param memoryBytes for cached pages and read-ahead; may change at any time
   * @param readers runs the read-ahead
   */
  record Resources(LongSupplier memoryBytes, LongSupplier clock, Executor readers) {}

  /** Fails with VERSION_GONE if the store no longer has that state. */
  BaseImage open(LogBase base, Resources resources) throws AshlarException;

  /**
   * A base that is recorded outside the log, and so survives the loss of its footers.
   *
   * @param volumeBytes the size of the volume at the floor of the base
   */
  record RecordedBase(LogBase base, long volumeBytes) {}

  /** The newest recorded base. The log may not have taken it yet. */
  default Optional<RecordedBase> recordedBase() throws AshlarException {
    return Optional.empty();
  }

  /** Closes the images. Further ones may be opened. */
  default void release() {}
}
