package dev.ashlar.cli.fsck;

import java.util.List;
import java.util.Map;

/**
 * What fsck found. The object of {@code fsck --json}.
 *
 * @param clean no problem of any kind
 * @param path what was checked
 * @param blocks found on disks
 * @param bytes of the files checked
 * @param staged blocks of writes under way, which is no problem
 * @param pendingDeletion blocks of removed files that are about to be deleted, which is no problem
 * @param verifiedChunks read whole and compared with their parity, only with --verify
 * @param verifiedBytes read for that
 * @param counts problems of each kind, all of them
 * @param problems every LOST and AWAY, and the first thousand others
 * @param volumes what the LOST problems mean for volumes and snapshots
 */
public record FsckReport(
    boolean clean,
    String path,
    long files,
    long chunks,
    long blocks,
    long bytes,
    long staged,
    long pendingDeletion,
    boolean verified,
    long verifiedChunks,
    long verifiedBytes,
    Map<Problem.Kind, Long> counts,
    List<Problem> problems,
    List<VolumeLoss> volumes) {
  /** Without volumes. */
  public FsckReport(
      boolean clean,
      String path,
      long files,
      long chunks,
      long blocks,
      long bytes,
      long staged,
      long pendingDeletion,
      boolean verified,
      long verifiedChunks,
      long verifiedBytes,
      Map<Problem.Kind, Long> counts,
      List<Problem> problems) {
    this(
        clean,
        path,
        files,
        chunks,
        blocks,
        bytes,
        staged,
        pendingDeletion,
        verified,
        verifiedChunks,
        verifiedBytes,
        counts,
        problems,
        List.of());
  }

  public FsckReport withVolumes(List<VolumeLoss> losses) {
    return new FsckReport(
        clean,
        path,
        files,
        chunks,
        blocks,
        bytes,
        staged,
        pendingDeletion,
        verified,
        verifiedChunks,
        verifiedBytes,
        counts,
        problems,
        losses);
  }
}
