package dev.ashlar.protocol.message;

import org.jspecify.annotations.Nullable;

/**
 * The copy of its row that each file of a volume carries in an attribute, so that a snapshot or a
 * copy of the directory is complete by itself. Exactly one field is set. Its ids and inodes are
 * those of the cluster that wrote it.
 */
public record VolumeLabel(
    @Nullable VolumeRow volume,
    @Nullable VolumeSnapshotRow snapshot,
    @Nullable StoreFileRow storeFile) {
  public static final String ATTRIBUTE = "system.volume.label";
}
