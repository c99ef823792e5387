package dev.ashlar.protocol.internal;

/** The parts of {@code VOLUME@.SUFFIX}, the name of a file of a store in the volume directory. */
public final class ReservedNames {
  public static final String SEPARATOR = "@.";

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

  /** The part of a reserved name before its separator. */
  public static String volumeOf(String reserved) {
    return reserved.substring(0, reserved.indexOf(SEPARATOR));
  }

  /** The part of a reserved name after its separator. */
  public static String suffixOf(String reserved) {
    return reserved.substring(reserved.indexOf(SEPARATOR) + SEPARATOR.length());
  }
}
