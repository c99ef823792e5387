package dev.ashlar.volume.lifecycle;

import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.catalog.VolumeRef;
import java.time.Instant;
import java.util.Objects;

/** A removed volume that can still be brought back. */
public record KeptVolume(VolumeRow row) {
  /** The name that it had. */
  public String name() {
    return row.name();
  }

  /** Tells it from other removed volumes of that name. */
  public String id() {
    return row.printedId();
  }

  public Instant removed() {
    return Instant.ofEpochMilli(Objects.requireNonNull(row.removal()).timeMs());
  }

  /** When the cluster removes it, unless space is short before. */
  public Instant expires() {
    return removed().plus(KeepPolicy.LIFETIME);
  }

  /** The name under which it can be inspected. */
  public VolumeRef storedAs() {
    return VolumeRef.of(row);
  }
}
