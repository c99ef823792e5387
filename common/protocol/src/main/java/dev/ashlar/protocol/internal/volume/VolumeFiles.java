package dev.ashlar.protocol.internal.volume;

import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeRow;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.OptionalLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The names of the files that make up a volume, and that its credentials therefore cover. */
public final class VolumeFiles {
  public static final String DIRECTORY = "/.volumes";

  /** Begins the names of the files of all stores. */
  public static final String STORE_PREFIX = ".store-";

  /** Begins the name of a log that is still being created or rolled back. */
  public static final String TEMPORARY_PREFIX = ".unfinished-";

  /** A gateway whose clients may write holds a shared lock on the log at or beyond this offset. */
  public static final long CLIENT_LOCKS_START = 1L << 62;

  /** Begins the names of the extended attributes of a log. */
  public static final String ATTRIBUTE_PREFIX = "system.volume.";

  /** The extended attribute that names the latest writer of a log. It ends with its process. */
  public static final String WRITER_ATTRIBUTE = ATTRIBUTE_PREFIX + "writer";

  /** The process that maintains detached volumes. Every other writer preempts it. */
  public static final String CLEANER_PROCESS = "background cleaner";

  /** Begins the names of the extended attributes in which gateways list their clients. */
  public static final String CLIENTS_ATTRIBUTE_PREFIX = "system.volume.clients.";

  private static final Pattern STORE_FILE =
      Pattern.compile(Pattern.quote(STORE_PREFIX) + "([0-9a-f]{1,16})-.*");

  private static final Pattern MAPPING_SOCKET =
      Pattern.compile("/ashlar-\\p{XDigit}+/private/nbd ");

  private VolumeFiles() {}

  /** Whether the description of a gateway in an attribute is that of a mapping. */
  public static boolean isMappingGateway(String gateway) {
    return MAPPING_SOCKET.matcher(gateway).find();
  }

  /** The name of a volume's log. Those of its snapshots add {@code @} and their names. */
  public static String nameOf(VolumeRow volume) {
    if (volume.state() == VolumeRow.State.LIVE) {
      return volume.name();
    }
    return volume.transfer() == null
        ? ".volume-" + volume.id()
        : volume.name() + "@" + ReceiveMarker.NAME;
  }

  /** The name of a file of a store. */
  public static String nameOf(long store, StoreFileRow.Kind kind, long number) {
    return "%s%x-%s-%x"
        .formatted(STORE_PREFIX, store, kind.name().toLowerCase(Locale.ROOT), number);
  }

  /** The id of the store that has a file of this name. */
  public static OptionalLong storeOf(String name) {
    Matcher parts = STORE_FILE.matcher(name);
    return parts.matches()
        ? OptionalLong.of(Long.parseUnsignedLong(parts.group(1), 16))
        : OptionalLong.empty();
  }

  /** Whether a value of {@link #WRITER_ATTRIBUTE} names the {@link #CLEANER_PROCESS}. */
  public static boolean isCleaner(byte @Nullable [] writer) {
    return writer != null
        && new String(writer, StandardCharsets.UTF_8).endsWith(" " + CLEANER_PROCESS);
  }

  /** Whether an entry of {@link #DIRECTORY} is a volume, and not a snapshot or a temporary log. */
  public static boolean isLive(String name) {
    return !name.contains("@");
  }

  /** Whether an entry of {@link #DIRECTORY} names a file of a store: {@code VOLUME@.SUFFIX}. */
  public static boolean isReserved(String name) {
    return ReservedNames.matches(name);
  }

  /** The volume to which an entry of {@link #DIRECTORY} belongs. */
  public static String volumeOf(String name) {
    int start = name.startsWith(TEMPORARY_PREFIX) ? TEMPORARY_PREFIX.length() : 0;
    int end = name.indexOf('@');
    return name.substring(start, end < 0 ? name.length() : end);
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

  /**
   * Whether an entry of {@link #DIRECTORY} is neither a volume that users can name, nor a snapshot
   * of one.
   */
  public static boolean isInternal(String name) {
    return name.startsWith(".") || isReserved(name) || name.endsWith("@" + ReceiveMarker.NAME);
  }
}
