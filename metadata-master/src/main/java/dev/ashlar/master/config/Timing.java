package dev.ashlar.master.config;

import java.time.Duration;

/**
 * The leader's timeouts, intervals and rate limits.
 *
 * @param suspectAfter the time without heartbeats after which a chunk server gets no new blocks
 * @param downAfter the time without heartbeats after which its blocks are rebuilt elsewhere
 * @param leaseTimeout the time without renewal after which a client's leases and pins expire; also
 *     how long a new leader waits before it deletes anything
 * @param sessionTimeout the idle time after which a client's session expires
 * @param reportPeriod how often the digests of an unchanged disk are requested
 * @param tokenLife the lifetime of block tokens
 * @param keyAge the age at which the signing key is rotated
 * @param rebuildBytesPerSecond the limit on rebuild writes per chunk server, 0 for no limit
 * @param maxLock the longest term of a snapshot lock
 * @param maxLimitedLock the same for credentials limited to a path or volume
 * @param maxLockedVolumeBytes the most data that those can lock in one volume, 0 for no limit
 */
public record Timing(
    Duration suspectAfter,
    Duration downAfter,
    Duration leaseTimeout,
    Duration sessionTimeout,
    Duration reportPeriod,
    Duration tokenLife,
    Duration keyAge,
    long rebuildBytesPerSecond,
    Duration maxLock,
    Duration maxLimitedLock,
    long maxLockedVolumeBytes) {
  public static final Timing DEFAULT =
      new Timing(
          Duration.ofSeconds(10),
          Duration.ofMinutes(10),
          Duration.ofSeconds(15),
          Duration.ofHours(1),
          Duration.ofMinutes(5),
          Duration.ofDays(1), // a slow reader may be unable to get a new token for its version
          Duration.ofDays(1),
          0,
          Duration.ofDays(366),
          Duration.ofDays(31),
          0);

  public Timing {
    if (downAfter.compareTo(suspectAfter) < 0) {
      throw new IllegalArgumentException(
          "down-after ("
              + downAfter
              + ") must not be shorter than suspect-after ("
              + suspectAfter
              + ")");
    }
  }
}
