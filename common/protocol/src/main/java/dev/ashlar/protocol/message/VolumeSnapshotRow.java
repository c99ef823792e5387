package dev.ashlar.protocol.message;

import org.jspecify.annotations.Nullable;

/**
 * A snapshot of a volume. Fields may only be appended.
 *
 * @param id the inode of its file, which is higher for a later snapshot
 * @param name without the name of the volume
 * @param safety whether it keeps the state before a rollback, and expires by itself
 * @param receipt null unless it was received from another volume
 */
public record VolumeSnapshotRow(
    long id,
    long volume,
    String name,
    LogState content,
    boolean safety,
    @Nullable Receipt receipt) {
  /**
   * @param guid identifies the snapshot on both sides of a replication
   * @param timeNs the cluster's time at which it was received
   */
  public record Receipt(long guid, long timeNs) {}

  public VolumeSnapshotRow withContent(LogState next) {
    return new VolumeSnapshotRow(id, volume, name, next, safety, receipt);
  }
}
