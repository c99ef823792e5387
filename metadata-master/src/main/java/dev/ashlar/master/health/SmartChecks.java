package dev.ashlar.master.health;

import dev.ashlar.master.state.table.DiskLedgerRow.KnownDrive;
import dev.ashlar.protocol.internal.Drive;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/** Derives health reasons from the SMART data of a drive. */
public final class SmartChecks {
  /** Sector counts that have been constant for this long are no longer a warning. */
  public static final Duration GROWTH_WARNING = Duration.ofDays(7);

  private static final int WORN_OUT_PERCENT = 90;

  private SmartChecks() {}

  /**
   * @param disk the name of the disk on this drive
   */
  public static List<Problem> reasons(
      String disk, KnownDrive known, Supplier<String> remedy, long nowMs) {
    Drive.Smart smart = known.drive().smart();
    if (smart == null) {
      return List.of();
    }
    String drive = "The drive " + known.drive().describe() + " of disk " + disk;
    List<Problem> reasons = new ArrayList<>();
    if (smart.failing()) {
      reasons.add(
          Problem.warn("SMART_FAILING", drive + " reports that it is failing", remedy.get()));
    }
    if (known.sectorsGrewMs() != 0
        && Math.abs(nowMs - known.sectorsGrewMs()) < GROWTH_WARNING.toMillis()
        && smart.pendingSectors() + smart.reallocatedSectors() > 0) {
      String message =
          "%s has %s pending and %s reallocated sectors, which last grew at %s"
              .formatted(
                  drive,
                  smart.pendingSectors(),
                  smart.reallocatedSectors(),
                  Instant.ofEpochSecond(known.sectorsGrewMs() / 1000));
      reasons.add(Problem.warn("SMART_BAD_SECTORS", message, remedy.get()));
    }
    if (smart.wornPercent() >= WORN_OUT_PERCENT) {
      String message = drive + " has used " + smart.wornPercent() + "% of its rated endurance";
      reasons.add(Problem.warn("SMART_WORN_OUT", message, remedy.get()));
    }
    return reasons;
  }
}
