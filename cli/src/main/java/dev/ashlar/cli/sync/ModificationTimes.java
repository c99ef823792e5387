package dev.ashlar.cli.sync;

import dev.ashlar.protocol.message.Attr;
import java.time.Duration;
import java.util.stream.LongStream;

/** Compares the time of a source with that of its copy, whose file system may have rounded it. */
final class ModificationTimes {
  private static final long EXFAT_NS = 10_000_000;
  private static final long FAT_NS = 2_000_000_000;

  /** The start of 1980, the earliest time of FAT and exFAT. They may take it as local time. */
  private static final long FAT_EPOCH_NS = Duration.ofDays(3652).toNanos();

  private static final long MAX_ZONE_OFFSET_NS = Duration.ofHours(14).toNanos();

  private ModificationTimes() {}

  /**
   * Whether a local copy has the earliest time of FAT in place of an earlier one. The times then
   * count as the same, but say nothing about the content.
   */
  static boolean isClamped(Attr source, Attr copy) {
    return source.modifiedNs() < copy.modifiedNs()
        && copy.modifiedNs() >= FAT_EPOCH_NS - MAX_ZONE_OFFSET_NS
        && copy.modifiedNs() <= FAT_EPOCH_NS + MAX_ZONE_OFFSET_NS
        && copy.changedNs() % EXFAT_NS == 0;
  }

  /**
   * @param isLocal whether the copy is local, and so may be on FAT or exFAT
   */
  static boolean areSame(Attr source, Attr copy, boolean isLocal) {
    long ns = source.modifiedNs();
    if (copy.modifiedNs() == ns
        || (isLocal && isClamped(source, copy))
        || LongStream.of(100, 1_000, 1_000_000_000)
            .anyMatch(unit -> copy.modifiedNs() == floor(ns, unit))) {
      return true;
    }
    // On a finer file system, the source could also have been rewritten just after its copy.
    boolean mayBeRounded =
        copy.changedNs() % EXFAT_NS == 0 || source.changedNs() <= copy.changedNs();
    return isLocal
        && mayBeRounded
        && LongStream.of(floor(ns, EXFAT_NS), floor(ns, FAT_NS), -floor(-ns, FAT_NS))
            .anyMatch(rounded -> copy.modifiedNs() == rounded);
  }

  private static long floor(long ns, long unit) {
    return ns - Math.floorMod(ns, unit);
  }
}
