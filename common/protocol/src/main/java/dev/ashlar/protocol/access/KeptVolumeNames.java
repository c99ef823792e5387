package dev.ashlar.protocol.access;

import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.security.PeerIdentity;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.function.LongSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The names under which removed volumes are kept: {@code .removed-OWNER-ISSUED-ID}. No user can
 * give a volume such a name, so gateways, schedules and replication jobs pass it over.
 *
 * <p>The masters limit credentials by name. A kept volume is therefore outside the limit of all
 * credentials for its former name, which may get another owner. Only the credentials that removed
 * it still cover it, until they are revoked. OWNER is a digest of their name and their limit, and
 * ISSUED is their time of issue in milliseconds.
 */
public final class KeptVolumeNames {
  public static final String PREFIX = ".removed-";

  private static final Pattern NAME =
      Pattern.compile("\\.removed-(any|[0-9a-f]{32})-([0-9]{1,15})-([0-9a-f]{12})");

  private KeptVolumeNames() {}

  /**
   * @param remover null in a cluster without credentials
   */
  public static String create(@Nullable PeerIdentity remover, long random) {
    String owner =
        remover == null || remover.volume() == null
            ? PREFIX + "any-0"
            : prefixOf(Caller.of(remover)) + remover.issued().toEpochMilli();
    return owner + "-" + HexFormat.of().toHexDigits(random, 12);
  }

  /** Whether this is the name of a kept volume, without a snapshot or a suffix. */
  public static boolean matches(String volume) {
    return NAME.matcher(volume).matches();
  }

  /** The part of a kept volume's name by which users select it. */
  public static String idOf(String volume) {
    return volume.substring(volume.lastIndexOf('-') + 1);
  }

  /** What the names of the volumes that a caller with a volume limit has removed begin with. */
  public static String prefixOf(Caller caller) {
    try {
      byte[] digest =
          MessageDigest.getInstance("SHA-256")
              .digest((caller.name() + "/" + caller.volume()).getBytes(StandardCharsets.UTF_8));
      return PREFIX + HexFormat.of().formatHex(digest, 0, 16) + "-";
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("Every JVM has SHA-256", e);
    }
  }

  /**
   * Whether an entry of the volume directory belongs to a volume that the caller has removed.
   *
   * @param revokedUntilMs the caller's name is revoked for all times of issue up to this one
   */
  public static boolean isCovered(String entry, Caller caller, LongSupplier revokedUntilMs) {
    Matcher name = NAME.matcher(VolumeFiles.volumeOf(entry));
    return name.matches()
        && name.group().startsWith(prefixOf(caller))
        && Long.parseLong(name.group(2)) > revokedUntilMs.getAsLong();
  }
}
