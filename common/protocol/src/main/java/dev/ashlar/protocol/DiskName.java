package dev.ashlar.protocol;

import java.util.Collection;
import java.util.List;
import java.util.Locale;

/** Formats and parses disk ids for messages, logs, JSON and command arguments. */
public final class DiskName {
  private static final int MIN_PREFIX_DIGITS = 4;

  private DiskName() {}

  /** Returns the id in lower-case hexadecimal. */
  public static String id(long disk) {
    return Long.toHexString(disk);
  }

  /** Returns the id and location, such as {@code 7c6a8272d1e0f3a4 (server-3, /data/2)}. */
  public static String of(long disk, String server, String path) {
    return id(disk) + " (" + server + ", " + path + ")";
  }

  /**
   * Finds a disk by its hexadecimal id, or by a unique prefix of at least four digits.
   *
   * @throws AshlarException NOT_FOUND if no disk matches, INVALID if several do
   */
  public static long resolve(String text, Collection<Long> known) throws AshlarException {
    String digits = text.strip().toLowerCase(Locale.ROOT).replaceFirst("^(0x)?0*", "");
    List<Long> matches = known.stream().filter(disk -> id(disk).startsWith(digits)).toList();
    for (long disk : matches) {
      if (id(disk).equals(digits)) {
        return disk;
      }
    }
    if (matches.isEmpty() || digits.length() < MIN_PREFIX_DIGITS) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND,
          "No disk has the id '%s': use a hexadecimal id from 'ashlar status'".formatted(text));
    }
    if (matches.size() > 1) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "%s disk ids start with '%s': give more digits".formatted(matches.size(), text));
    }
    return matches.getFirst();
  }
}
