package dev.ashlar.s3.auth;

import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Locale;

/** The rules for times and headers that both versions of signatures share. */
public final class SigningRules {
  static final Duration MAX_SKEW = Duration.ofMinutes(15);
  static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);

  private SigningRules() {}

  static void requireRecent(Instant time, Instant now) throws S3Exception {
    if (Duration.between(time, now).abs().compareTo(MAX_SKEW) > 0) {
      throw S3Error.REQUEST_TIME_TOO_SKEWED.because(
          "The clocks of the client and the gateway differ by more than 15 minutes");
    }
  }

  static Instant time(String text) throws S3Exception {
    try {
      return (text.contains(" ") ? DateTimeFormatter.RFC_1123_DATE_TIME : TIME)
          .parse(text, Instant::from);
    } catch (DateTimeException e) {
      throw S3Error.ACCESS_DENIED.because("The request needs a valid X-Amz-Date", e);
    }
  }

  /** Whether SDKs move the header of this name into a presigned URL. */
  static boolean standsForHeader(String name) {
    return isAmzName(name)
        || name.equalsIgnoreCase("content-type")
        || name.equalsIgnoreCase("content-md5");
  }

  public static boolean isAmzName(String name) {
    return name.regionMatches(true, 0, "x-amz-", 0, 6);
  }
}
