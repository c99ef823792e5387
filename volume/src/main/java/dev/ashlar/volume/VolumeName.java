package dev.ashlar.volume;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The name of a volume, {@code NAME}, or of one of its snapshots, {@code NAME@SNAP}.
 *
 * @param snapshot empty for the volume itself
 */
public record VolumeName(String volume, String snapshot) {
  private static final int MAX_PART_BYTES = 120;
  private static final String PART = "([\\p{L}\\p{N}_][\\p{L}\\p{M}\\p{N}_.:+-]*)";
  private static final Pattern SYNTAX = Pattern.compile(PART + "(?:@" + PART + ")?");

  public static VolumeName parse(String text) throws AshlarException {
    return tryParse(text)
        .orElseThrow(() ->
            new AshlarException(
                ErrorCode.INVALID,
                "'"
                    + text
                    + "' is not a valid NAME or NAME@SNAP: each part starts with a letter, digit or _,"
                    + " may also contain . : + -, and has at most "
                    + MAX_PART_BYTES
                    + " bytes"));
  }

  static Optional<VolumeName> tryParse(String text) {
    Matcher match = SYNTAX.matcher(text);
    if (!match.matches()) {
      return Optional.empty();
    }
    return Optional.of(
            new VolumeName(match.group(1), Objects.requireNonNullElse(match.group(2), "")))
        .filter(name -> fits(name.volume) && fits(name.snapshot));
  }

  private static boolean fits(String part) {
    return part.getBytes(StandardCharsets.UTF_8).length <= MAX_PART_BYTES;
  }

  public boolean isSnapshot() {
    return !snapshot.isEmpty();
  }

  public VolumeName withoutSnapshot() {
    return new VolumeName(volume, "");
  }

  /** The subject of a message: "Volume db" or "Snapshot db@monday". */
  String title() {
    return (isSnapshot() ? "Snapshot " : "Volume ") + this;
  }

  @Override
  public String toString() {
    return isSnapshot() ? volume + "@" + snapshot : volume;
  }
}
