package dev.ashlar.protocol.message;

import java.util.List;

/**
 * Where the metadata backups on a cluster's own disks are. Every disk has a copy, so that they can
 * be read without masters. Fields may only be appended.
 *
 * @param backups newest first
 */
public record BackupManifest(long cluster, List<Backup> backups) {
  /** A backup, whose bytes are those of the pieces in order. */
  public record Backup(RecoveryReply.BackupInfo info, List<Piece> pieces) {}

  /**
   * A range of a chunk.
   *
   * @param disks where the blocks were when the manifest was written
   */
  public record Piece(
      long chunk,
      long version,
      String policy,
      long storedLength,
      int[] roots,
      long[] disks,
      long offset,
      long length) {}

  public boolean lists(long chunk) {
    return backups.stream()
        .flatMap(backup -> backup.pieces.stream())
        .anyMatch(piece -> piece.chunk == chunk);
  }
}
