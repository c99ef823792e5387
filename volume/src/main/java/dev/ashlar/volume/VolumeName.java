package dev.ashlar.volume;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.catalog.VolumeRef;

/**
 * The name of a volume, {@code NAME}, or of one of its snapshots, {@code NAME@SNAP}.
 *
 * @param snapshot empty for the volume itself
 */
public record VolumeName(String volume, String snapshot) {
  /** Fails with INVALID unless the text is such a name. */
  public static VolumeName parse(String text) throws AshlarException {
    VolumeRef parsed = VolumeRef.parse(text);
    return new VolumeName(parsed.volume(), parsed.snapshot());
  }

  VolumeRef toRef() {
    return new VolumeRef(volume, snapshot);
  }

  @Override
  public String toString() {
    return toRef().toString();
  }
}
