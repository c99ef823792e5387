package dev.ashlar.replication.job;

import dev.ashlar.protocol.internal.names.CopyHolds;
import dev.ashlar.protocol.internal.names.Retention;
import java.time.Duration;
import java.util.Optional;
import java.util.regex.Matcher;
import org.jspecify.annotations.Nullable;

/**
 * The state that a {@link ReplicationJob} stores as text in its snapshot holds; see
 * docs/design/FORMATS.md.
 *
 * @param reverse the job in the other direction that this one has replaced, if any
 * @param takenMs when the source took the snapshot, by its own clock; only for people
 * @param peer names the other side for people
 */
public record JobNote(Job job, @Nullable Job reverse, long takenMs, String peer) {

  private static final int MAX_PEER_CHARACTERS = 80;

  /**
   * A job and its settings.
   *
   * @param every zero if its rounds have no interval
   */
  public record Job(String id, JobSettings settings, Duration every) {
    public Job(String id, JobSettings settings) {
      this(id, settings, Duration.ZERO);
    }

    private String text() {
      return "%s/%s/%s/%s/%s"
              .formatted(
                  id,
                  settings.keep(),
                  settings.retain(),
                  settings.lock().toSeconds(),
                  settings.withSnapshots())
          + (every.isZero() ? "" : "/" + every.toSeconds());
    }

    private static Job parse(String text) {
      String[] fields = text.split("/", -1);
      if (fields.length < 5 || !fields[1].matches("[1-9]\\d*") || !fields[3].matches("\\d{1,10}")) {
        throw new IllegalArgumentException(text);
      }
      return new Job(
          fields[0],
          new JobSettings(
              Integer.parseInt(fields[1]),
              Retention.parse(fields[2]),
              Duration.ofSeconds(Long.parseLong(fields[3])),
              Boolean.parseBoolean(fields[4])),
          CopyHolds.interval(text));
    }
  }

  /** What a note keeps of the title of the other side. */
  public static String shortened(String peer) {
    int[] shown = peer.codePoints().limit(MAX_PEER_CHARACTERS).toArray();
    return new String(shown, 0, shown.length);
  }

  public String text() {
    return job.text()
        + " "
        + (reverse == null ? "-" : reverse.text())
        + " "
        + takenMs
        + " "
        + shortened(peer);
  }

  /** Empty for any other text, which a user may have stored under the same holder. */
  public static Optional<JobNote> parse(String text) {
    Matcher parts = CopyHolds.NOTE.matcher(text);
    try {
      return parts.matches()
          ? Optional.of(
              new JobNote(
                  Job.parse(parts.group(1)),
                  parts.group(2).equals("-") ? null : Job.parse(parts.group(2)),
                  Long.parseLong(parts.group(3)),
                  parts.group(4)))
          : Optional.empty();
    } catch (IllegalArgumentException e) {
      return Optional.empty();
    }
  }
}
