package dev.ashlar.chunkserver.environment;

import dev.ashlar.protocol.internal.job.ProgressMeter;

/** Follows the opening of a disk, which takes hours if its index must be rebuilt. */
@FunctionalInterface
public interface OpeningListener {
  /** Receives the disk's id as soon as it is read, before the recovery. */
  void identified(long disk);

  /** The meter that the recovery advances. */
  default ProgressMeter progress() {
    return ProgressMeter.unobserved();
  }
}
