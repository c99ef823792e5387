package dev.ashlar.volume.files;

import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.volume.ReservedNames;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The name of a file of a store in the volume directory: {@code VOLUME@.KIND-STORE-NUMBER}, with
 * hexadecimal numbers. The credentials of the volume can read it.
 *
 * @param number the copy of the index, the lane, or a random token
 */
public record StoreName(String volume, Kind kind, long store, long number) {
  public static final int INDEX_COPIES = 2;

  private static final Pattern SUFFIX =
      Pattern.compile("(index|data|log|stub)-([1-9a-f][0-9a-f]{0,14})-([0-9a-f]{1,15})");

  /** What a file holds. */
  public enum Kind {
    INDEX,
    DATA,
    /** The frozen copy of a log that has been absorbed. */
    LOG,
    /** The new content of a snapshot, for a moment. */
    STUB
  }

  public static Optional<StoreName> parse(String name) {
    Matcher suffix =
        SUFFIX.matcher(VolumeFiles.isReserved(name) ? ReservedNames.suffixOf(name) : "");
    return suffix.matches()
        ? Optional.of(
            new StoreName(
                ReservedNames.volumeOf(name),
                Kind.valueOf(suffix.group(1).toUpperCase(Locale.ROOT)),
                Long.parseLong(suffix.group(2), 16),
                Long.parseLong(suffix.group(3), 16)))
        : Optional.empty();
  }

  /** An id for a store, or a token. */
  public static long random(World world) {
    return world.secure().nextLong(1, 1L << 60);
  }

  /** Whether every volume that uses the store may need a link to this file. */
  public boolean isLinked() {
    return kind == Kind.INDEX || kind == Kind.DATA;
  }

  public StoreName of(String otherVolume, long otherStore) {
    return new StoreName(otherVolume, kind, otherStore, number);
  }

  @Override
  public String toString() {
    return ReservedNames.of(
        volume, "%s-%x-%x".formatted(kind.name().toLowerCase(Locale.ROOT), store, number));
  }
}
