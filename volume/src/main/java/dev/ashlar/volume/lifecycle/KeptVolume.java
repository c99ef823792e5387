package dev.ashlar.volume.lifecycle;

import dev.ashlar.volume.catalog.VolumeRef;
import java.time.Instant;

/**
 * A removed volume that can still be brought back.
 *
 * @param name the name that it had
 * @param id tells it from other removed volumes of that name
 * @param storedAs its internal name
 * @param inode its log
 */
public record KeptVolume(String name, String id, Instant removed, VolumeRef storedAs, long inode) {
  /** When the cluster removes it, unless space is short before. */
  public Instant expires() {
    return removed.plus(KeepPolicy.LIFETIME);
  }
}
