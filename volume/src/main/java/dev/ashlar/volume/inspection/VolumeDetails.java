package dev.ashlar.volume.inspection;

import dev.ashlar.volume.catalog.VolumeInfo;
import java.util.Set;

/**
 * A volume with what removing each of its snapshots would free.
 *
 * @param estimated the snapshots whose figure the cluster has yet to count, without the name of the
 *     volume
 */
public record VolumeDetails(VolumeInfo info, Set<String> estimated) {
  public VolumeDetails {
    estimated = Set.copyOf(estimated);
  }
}
