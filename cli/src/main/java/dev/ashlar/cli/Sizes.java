package dev.ashlar.cli;

import dev.ashlar.protocol.internal.text.ByteSize;
import java.math.BigDecimal;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses and formats byte counts and transfer rates. */
public final class Sizes {
  private static final Pattern TEXT =
      Pattern.compile("(\\d{1,18}(?:\\.\\d{1,6})?)\\s*(?:([kmgtp])i?b?|b)?");
  private static final String UNITS = "KMGTPE";

  private Sizes() {}

  /**
   * Parses sizes such as 4096, 64k, 1.5g and 10GiB. Units are powers of 1024.
   *
   * @throws IllegalArgumentException with a message that describes the accepted syntax
   */
  public static long parse(String text) {
    Matcher t = TEXT.matcher(text.strip().toLowerCase(Locale.ROOT));
    if (!t.matches()) {
      throw new IllegalArgumentException(
          "'"
              + text
              + "' is not a size: write bytes, or a number and a unit (k, m, g, t, p; powers of 1024), as in 64k or 1.5g");
    }
    int power = t.group(2) == null ? 0 : UNITS.toLowerCase(Locale.ROOT).indexOf(t.group(2)) + 1;
    BigDecimal bytes = new BigDecimal(t.group(1)).multiply(BigDecimal.valueOf(1L << 10 * power));
    if (bytes.compareTo(BigDecimal.valueOf(Long.MAX_VALUE)) > 0) {
      throw new IllegalArgumentException("'" + text + "' is larger than 8 EiB");
    }
    return bytes.longValue();
  }

  /** Formats with the largest unit that {@link #parse} reads back exactly. */
  public static String exact(long bytes) {
    int power = bytes == 0 ? 0 : Math.min(5, Long.numberOfTrailingZeros(bytes) / 10);
    return (bytes >> 10 * power) + (power == 0 ? "" : "kmgtp".substring(power - 1, power));
  }

  /** See {@link ByteSize#of}. */
  public static String human(long bytes) {
    return ByteSize.of(bytes);
  }

  /** Formats a rate in 10^6 bytes per second, such as 327 MB/s. */
  public static String rate(long bytesPerSecond) {
    double mb = bytesPerSecond / 1e6;
    return String.format(Locale.ROOT, mb < 9.95 ? "%.1f MB/s" : "%.0f MB/s", mb);
  }

  public static String rate(long bytes, long elapsedNs) {
    return rate((long) (bytes * 1e9 / Math.max(1, elapsedNs)));
  }
}
