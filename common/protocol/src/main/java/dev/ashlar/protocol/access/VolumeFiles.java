package dev.ashlar.protocol.access;

/** The names of the files that make up a volume, and that its credentials therefore cover. */
public final class VolumeFiles {
  public static final String DIRECTORY = "/.volumes";

  /** Begins the name of a log that is still being created or rolled back. */
  public static final String TEMPORARY_PREFIX = ".unfinished-";

  /** A gateway whose clients may write holds a shared lock on the log at or beyond this offset. */
  public static final long CLIENT_LOCKS_START = 1L << 62;

  /** Begins the names of the extended attributes of a log. */
  public static final String ATTRIBUTE_PREFIX = "system.volume.";

  /** Begins the names of the extended attributes in which gateways list their clients. */
  public static final String CLIENTS_ATTRIBUTE_PREFIX = "system.volume.clients.";

  /** Separates the volume from the suffix in a reserved name. */
  public static final String RESERVED_SEPARATOR = "@.";

  private VolumeFiles() {}

  /** Whether an entry of {@link #DIRECTORY} is a volume, and not a snapshot or a temporary log. */
  public static boolean isLive(String name) {
    return !name.contains("@");
  }

  /** Whether an entry of {@link #DIRECTORY} names a file of a store: {@code VOLUME@.SUFFIX}. */
  public static boolean isReserved(String name) {
    return name.contains(RESERVED_SEPARATOR);
  }

  public static String reservedName(String volume, String suffix) {
    return volume + RESERVED_SEPARATOR + suffix;
  }

  /** Whether a name is that of the data or the index of a store. */
  public static boolean isStoreContent(String name) {
    return isReserved(name)
        && (suffixOf(name).startsWith("data-") || suffixOf(name).startsWith("index-"));
  }

  /** The part of a {@linkplain #isReserved reserved} name before its separator. */
  public static String volumeOf(String reserved) {
    return reserved.substring(0, reserved.indexOf(RESERVED_SEPARATOR));
  }

  /** The part of a {@linkplain #isReserved reserved} name after its separator. */
  public static String suffixOf(String reserved) {
    return reserved.substring(reserved.indexOf(RESERVED_SEPARATOR) + RESERVED_SEPARATOR.length());
  }

  public static String temporaryPrefix(String volume) {
    return TEMPORARY_PREFIX + volume + "@";
  }

  /**
   * Like {@link #belongsTo}, for the volume limit of credentials. One that ends with {@code *}
   * covers all volumes whose names begin with the text before.
   */
  public static boolean isCovered(String name, String limit) {
    String prefix = prefixOf(limit);
    return prefix.equals(limit)
        ? belongsTo(name, limit)
        : name.startsWith(prefix) || name.startsWith(TEMPORARY_PREFIX + prefix);
  }

  /** What the names of all volumes within the limit of credentials begin with. */
  public static String prefixOf(String limit) {
    return limit.endsWith("*") ? limit.substring(0, limit.length() - 1) : limit;
  }

  /** Whether an entry of {@link #DIRECTORY} is this volume, a snapshot of it or a temporary log. */
  public static boolean belongsTo(String name, String volume) {
    return name.equals(volume)
        || name.startsWith(volume + "@")
        || name.startsWith(temporaryPrefix(volume));
  }
}
