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

  private VolumeFiles() {}

  public static String temporaryPrefix(String volume) {
    return TEMPORARY_PREFIX + volume + "@";
  }

  /** Whether an entry of {@link #DIRECTORY} is this volume, a snapshot of it or a temporary log. */
  public static boolean belongsTo(String name, String volume) {
    return name.equals(volume)
        || name.startsWith(volume + "@")
        || name.startsWith(temporaryPrefix(volume));
  }
}
