package dev.ashlar.protocol.internal;

import java.util.Locale;

/** Formats sizes for the messages of servers, in tenths of a MiB, GiB or TiB. */
public final class ByteSize {
  private ByteSize() {}

  public static String of(long bytes) {
    return format(bytes, false);
  }

  /** For a size that must suffice, such as the capacity of a new disk. */
  public static String roundedUp(long bytes) {
    return format(bytes, true);
  }

  private static String format(long bytes, boolean up) {
    int unit = bytes >= 1L << 40 ? 2 : bytes >= 1L << 30 ? 1 : 0;
    double value = bytes / (double) (1L << (20 + 10 * unit));
    return String.format(
        Locale.ROOT, "%.1f %ciB", up ? Math.ceil(value * 10) / 10 : value, "MGT".charAt(unit));
  }
}
