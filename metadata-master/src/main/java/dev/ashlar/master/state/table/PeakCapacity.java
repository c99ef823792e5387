package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;

/**
 * For each device class, the most capacity that has been in service at once, less the disks that
 * have left for good. It tells a disk that replaces a failed one from a disk that was there before
 * the failure. Fields may only be appended.
 */
public record PeakCapacity(long hardDiskBytes, long ssdBytes) {
  /** The value until a leader has recorded one. It limits nothing. */
  public static final PeakCapacity UNKNOWN = new PeakCapacity(Long.MAX_VALUE, Long.MAX_VALUE);

  public static PeakCapacity load(Tables t) {
    return t.getOrDefault(PeakCapacity.class, Table.PEAK_CAPACITY.key(), UNKNOWN);
  }

  public long bytes(boolean ssd) {
    return ssd ? ssdBytes : hardDiskBytes;
  }
}
