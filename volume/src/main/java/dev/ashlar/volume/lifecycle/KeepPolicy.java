package dev.ashlar.volume.lifecycle;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.FreeSpace;
import dev.ashlar.volume.files.LogHead;
import java.time.Duration;
import java.time.Instant;

/**
 * Decides for how long the cluster keeps the state that a rollback or a removal has replaced. Only
 * age and a shortage of space end that, so no number of later commands can displace it.
 */
record KeepPolicy(Catalog catalog) {
  static final Duration LIFETIME = Duration.ofDays(3);

  /** Kept states give way below this share of free space. */
  private static final double MIN_FREE_SHARE = 0.05;

  /** A state that would give way after a few more writes is not promised. */
  private static final double PROMISE_FREE_SHARE = 0.06;

  /**
   * Fails unless the present state of a volume can be kept.
   *
   * @param action what {@code --discard} lets the user do, such as "roll it back"
   */
  void requireKeepable(VolumeRef volume, Attr log, String action) throws AshlarException {
    if (hasLessFree(log, PROMISE_FREE_SHARE)) {
      throw refusal(ErrorCode.NO_SPACE, volume, "the cluster is too full", action);
    }
    if (LogHead.isDamaged(catalog.access(volume, log.inode()))) {
      throw refusal(ErrorCode.DATA_LOST, volume, "it is damaged", action);
    }
  }

  static AshlarException refusal(ErrorCode code, VolumeRef volume, String cause, String action) {
    return new AshlarException(
        code,
        "The present state of volume %s cannot be kept, because %s. Nothing was changed; to %s with no way back, add --discard"
            .formatted(volume, cause, action));
  }

  /** Whether a state that has been kept since some time must go now. */
  boolean isDue(Attr log, Instant since, Instant now) throws AshlarException {
    return since.plus(LIFETIME).isBefore(now) || isShortOfSpace(log);
  }

  /** Whether the disks of a log's policy need the space of kept states. */
  boolean isShortOfSpace(Attr log) throws AshlarException {
    return hasLessFree(log, MIN_FREE_SHARE);
  }

  private boolean hasLessFree(Attr log, double share) throws AshlarException {
    FreeSpace space = catalog.gauge.measure(Policy.parse(log.policy()));
    return space.freeBytes() < share * space.capacityBytes();
  }
}
