package dev.ashlar.volume.catalog;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.VolumeRow;
import java.util.Arrays;
import java.util.Optional;

/**
 * The name of a volume, {@code NAME}, or of one of its snapshots, {@code NAME@SNAP}.
 *
 * @param snapshot empty for the volume itself
 */
public record VolumeRef(String volume, String snapshot) {

  public static VolumeRef parse(String text) throws AshlarException {
    return tryParse(text)
        .orElseThrow(() ->
            new AshlarException(
                ErrorCode.INVALID,
                "'"
                    + text
                    + "' is not a valid NAME or NAME@SNAP: each part "
                    + SnapshotNames.RULE));
  }

  public static Optional<VolumeRef> tryParse(String text) {
    String[] parts = text.split("@", 2);
    return Arrays.stream(parts).allMatch(SnapshotNames::isValid)
        ? Optional.of(new VolumeRef(parts[0], parts.length == 1 ? "" : parts[1]))
        : Optional.empty();
  }

  public boolean isSnapshot() {
    return !snapshot.isEmpty();
  }

  public VolumeRef withoutSnapshot() {
    return new VolumeRef(volume, "");
  }

  /** The subject of a message: "Volume db" or "Snapshot db@monday". */
  public String title() {
    return (isSnapshot() ? "Snapshot " : "Volume ") + this;
  }

  @Override
  public String toString() {
    return isSnapshot() ? volume + "@" + snapshot : volume;
  }

  /** Fails with INVALID if this names a snapshot. */
  public void requireVolume() throws AshlarException {
    requireKind(false);
  }

  /** Fails with INVALID if this names a volume. */
  public void requireSnapshot() throws AshlarException {
    requireKind(true);
  }

  /** Fails with INVALID unless this is a snapshot or a volume, as the caller needs. */
  public void requireKind(boolean snapshotNeeded) throws AshlarException {
    if (isSnapshot() != snapshotNeeded) {
      String expected = snapshotNeeded ? "a snapshot, NAME@SNAP" : "a volume name without '@'";
      throw new AshlarException(
          ErrorCode.INVALID, "Expected " + expected + ", but got '" + this + "'");
    }
  }

  /** The name of a volume's file, which no user can give unless the volume is live. */
  public static VolumeRef of(VolumeRow volume) {
    return new VolumeRef(VolumeFiles.nameOf(volume), "");
  }
}
