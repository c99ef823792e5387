package dev.ashlar.protocol;

import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Collection;
import java.util.Locale;
import java.util.regex.Pattern;

/** The syntax of the names of snapshots and volumes. */
public final class SnapshotNames {
  public static final String RULE =
      "starts with a letter, digit or _, may also contain . : + -, and has at most 120 bytes";

  private static final int MAX_BYTES = 120;
  private static final Pattern SYNTAX =
      Pattern.compile("[\\p{L}\\p{N}_][\\p{L}\\p{M}\\p{N}_.:+-]*");
  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuuMMdd-HHmmss", Locale.ROOT).withZone(ZoneOffset.UTC);

  private static final Pattern GENERATED =
      Pattern.compile("(before-(restore|resume)|replica-.+)-\\d{8}-\\d{6}(\\.\\d+)?");

  private static final Pattern TIMED = Pattern.compile("\\d{8}-\\d{6}(\\.\\d+)?");

  private SnapshotNames() {}

  /** Whether a name is one that a restore or a replication gives to a snapshot of its own. */
  public static boolean isGenerated(String name) {
    return GENERATED.matcher(name).matches();
  }

  public static boolean isValid(String name) {
    return name.getBytes(StandardCharsets.UTF_8).length <= MAX_BYTES
        && SYNTAX.matcher(name).matches();
  }

  /** Fails with INVALID unless a snapshot can have this name. */
  public static void check(String name) throws AshlarException {
    if (!isValid(name)) {
      throw new AshlarException(
          ErrorCode.INVALID, "'" + name + "' cannot be the name of a snapshot: a name " + RULE);
    }
  }

  /** A name that ends with a time in UTC, so that such names sort by age. */
  public static String timed(String prefix, long timeMs) {
    return prefix + TIME.format(Instant.ofEpochMilli(timeMs));
  }

  /** Whether {@link #unused} could have given this name. A user's name may share the prefix. */
  public static boolean isTimed(String prefix, String name) {
    return name.startsWith(prefix) && TIMED.matcher(name.substring(prefix.length())).matches();
  }

  /** Like {@link #timed}, with a number appended if that name is taken. */
  public static String unused(String prefix, long timeMs, Collection<String> taken) {
    String name = timed(prefix, timeMs);
    for (int number = 2; taken.contains(name); number++) {
      name = timed(prefix, timeMs) + "." + number;
    }
    return name;
  }
}
