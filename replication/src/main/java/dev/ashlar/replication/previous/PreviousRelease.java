package dev.ashlar.replication.previous;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.JobNote;

/** What a job does only for a site or a program of 0.7.0. */
public final class PreviousRelease {
  private PreviousRelease() {}

  /** Whether every S3 key of a site can bypass governance mode, whatever its limits say. */
  public static boolean ignoresGovernanceRight(AshlarFileSystem site) throws AshlarException {
    return site.featureLevel() < FeatureLevel.GOVERNANCE_RIGHT;
  }

  /**
   * A note as the programs and masters of 0.7.0 read it. They may run the job, or its other site.
   */
  public static String text(JobNote note) {
    JobNote.Job reverse = note.reverse();
    return "%s %s %s %s"
        .formatted(
            text(note.job()), reverse == null ? "-" : text(reverse), note.takenMs(), note.peer());
  }

  private static String text(JobNote.Job job) {
    return "%s/%s/%s/%s/%s"
            .formatted(
                job.id(), job.keep(), job.retain(), job.lockMs() / 1_000, job.withSnapshots())
        + (job.everyMs() == 0 ? "" : "/" + job.everyMs() / 1_000);
  }

  /** Whether a site cannot make one volume from the snapshot of another, or read labels. */
  public static boolean lacksVolumeRows(AshlarFileSystem site) throws AshlarException {
    return site.featureLevel() < FeatureLevel.VOLUME_ROWS;
  }
}
