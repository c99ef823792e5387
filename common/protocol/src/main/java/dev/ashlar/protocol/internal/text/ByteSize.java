package dev.ashlar.protocol.internal.text;

import java.math.BigDecimal;
import java.math.MathContext;
import java.util.Locale;

/** Formats sizes for the messages of servers. */
public final class ByteSize {
  private static final String UNITS = "KMGTPE";

  private ByteSize() {}

  /** Rounds to about three digits: 0 B, 1023 B, 1.00 KiB, 12.0 MiB. */
  public static String of(long bytes) {
    if (bytes < 1024) {
      return bytes + " B";
    }
    double value = bytes;
    int unit = -1;
    while (value >= 1023.95 && unit < UNITS.length() - 1) {
      value /= 1024;
      unit++;
    }
    return String.format(
        Locale.ROOT,
        value < 9.995 ? "%.2f %ciB" : value < 99.95 ? "%.1f %ciB" : "%.0f %ciB",
        value,
        UNITS.charAt(unit));
  }

  /** The size of a drive as it is sold: in decimal units, with up to three digits. */
  public static String ofDrive(long bytes) {
    BigDecimal rounded = new BigDecimal(bytes, new MathContext(3));
    int unit = Math.clamp((rounded.precision() - rounded.scale() - 1) / 3 - 2, 0, 2);
    return rounded.movePointLeft(6 + 3 * unit).stripTrailingZeros().toPlainString()
        + " "
        + "MGT".charAt(unit)
        + "B";
  }
}
