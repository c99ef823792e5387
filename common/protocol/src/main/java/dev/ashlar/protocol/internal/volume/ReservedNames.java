package dev.ashlar.protocol.internal.volume;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Builds and parses the names of the files in which a volume keeps the data of its snapshots. Such
 * a name has the form {@code VOLUME@.SUFFIX}, and lies in the volume directory.
 */
public final class ReservedNames {
  public static final String SEPARATOR = "@.";

  /** The attribute that repeats the base of a log. It begins with the store's ID and a space. */
  public static final String BASE_ATTRIBUTE = "system.volume.base";

  private static final Pattern CONTENT = Pattern.compile("(?:data|index)-([0-9a-f]+)-[0-9a-f]+");

  private ReservedNames() {}

  public static boolean matches(String name) {
    return name.contains(SEPARATOR);
  }

  public static String of(String volume, String suffix) {
    return volume + SEPARATOR + suffix;
  }

  /** Whether a name is that of the data or the index of a store. */
  public static boolean isStoreContent(String name) {
    return matches(name)
        && (suffixOf(name).startsWith("data-") || suffixOf(name).startsWith("index-"));
  }

  /** Whether a name is that of a lane. */
  public static boolean isLane(String name) {
    return matches(name) && suffixOf(name).startsWith("data-");
  }

  /** The ID of the store, if a reserved name is that of a lane or an index. */
  public static Optional<String> storeOf(String reserved) {
    Matcher suffix = CONTENT.matcher(suffixOf(reserved));
    return suffix.matches() ? Optional.of(suffix.group(1)) : Optional.empty();
  }

  /** The part of a reserved name before its separator. */
  public static String volumeOf(String reserved) {
    return reserved.substring(0, reserved.indexOf(SEPARATOR));
  }

  /** The part of a reserved name after its separator. */
  public static String suffixOf(String reserved) {
    return reserved.substring(reserved.indexOf(SEPARATOR) + SEPARATOR.length());
  }
}
