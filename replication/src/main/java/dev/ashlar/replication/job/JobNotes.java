package dev.ashlar.replication.job;

import dev.ashlar.protocol.message.JobNote;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.migration.TextNotes;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Creates and reads the {@link JobNote}s in the holds of a {@link ReplicationJob}. */
public final class JobNotes {
  private static final int MAX_PEER_CHARACTERS = 80;

  private JobNotes() {}

  static JobNote create(JobNote.Job job, JobNote.@Nullable Job reverse, long takenMs, String peer) {
    return new JobNote(job, reverse, takenMs, shortened(peer));
  }

  /** What a note keeps of the title of the other side. */
  public static String shortened(String peer) {
    int[] shown = peer.codePoints().limit(MAX_PEER_CHARACTERS).toArray();
    return new String(shown, 0, shown.length);
  }

  /**
   * Empty unless its settings are valid, because a user may have stored anything under the same
   * holder.
   */
  public static Optional<JobNote> read(TreeReply.Hold hold) {
    return TextNotes.read(hold.job(), hold.note())
        .filter(note -> isValid(note.job()) && isValid(note.reverse()));
  }

  private static boolean isValid(JobNote.@Nullable Job job) {
    try {
      return job == null
          || (JobSettings.of(job).keep() > 0 && job.lockMs() >= 0 && job.everyMs() >= 0);
    } catch (IllegalArgumentException e) {
      return false;
    }
  }
}
