package dev.ashlar.cli.fsck;

import java.util.List;
import java.util.Map;

/**
 * The result of an fsck run. The components are the fields of {@code fsck --json}.
 *
 * @param clean whether no problem was found
 * @param path the path that was checked
 * @param blocks the number of blocks found on disks
 * @param bytes the total size of the checked files
 * @param staged blocks of writes in progress; not a problem
 * @param pendingDeletion blocks that are about to be deleted; not a problem
 * @param verifiedChunks chunks that --verify read and compared with their parity
 * @param verifiedBytes bytes that --verify read
 * @param counts the total number of problems of each kind
 * @param problems every LOST and AWAY problem, and the first 1,000 others
 * @param volumes empty unless {@link #withVolumes} has set it; see {@link VolumeLosses#find}
 * @param damaged the files that have lost bytes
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
    List<VolumeLoss> volumes,
    List<DamagedFile> damaged) {
  /** Creates a report without damaged files. */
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
      List<Problem> problems,
      List<VolumeLoss> volumes) {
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
        volumes,
        List.of());
  }

  /** Creates a report without volume losses. */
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
        losses,
        damaged);
  }
}
