package dev.ashlar.protocol.migration;

import dev.ashlar.protocol.message.JobNote;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads the state of a replication job from the text of a hold, where releases up to 0.7.0 keep it;
 * see docs/design/FORMATS.md. Refusals in the log quote the result, so it must never change.
 */
public final class TextNotes {
  private static final Pattern NOTE =
      Pattern.compile("(\\S+) (\\S+) (-?\\d{1,18}) (.*)", Pattern.DOTALL);

  private TextNotes() {}

  /**
   * The state in a hold's own field, or else in its text. A job with malformed settings keeps 0
   * rounds.
   */
  public static Optional<JobNote> read(@Nullable JobNote field, String text) {
    if (field != null) {
      return Optional.of(field);
    }
    Matcher parts = NOTE.matcher(text);
    return parts.matches()
        ? Optional.of(
            new JobNote(
                job(parts.group(1)),
                parts.group(2).equals("-") ? null : job(parts.group(2)),
                Long.parseLong(parts.group(3)),
                parts.group(4)))
        : Optional.empty();
  }

  private static JobNote.Job job(String text) {
    String[] fields = text.split("/", -1);
    long everyMs =
        fields.length > 5 && isSeconds(fields[5]) ? Long.parseLong(fields[5]) * 1_000 : 0;
    if (fields.length < 5 || !isCount(fields[1]) || !isSeconds(fields[3])) {
      return new JobNote.Job(fields[0], 0, "", 0, false, everyMs);
    }
    return new JobNote.Job(
        fields[0],
        Integer.parseInt(fields[1]),
        fields[2],
        Long.parseLong(fields[3]) * 1_000,
        Boolean.parseBoolean(fields[4]),
        everyMs);
  }

  private static boolean isCount(String text) {
    return text.matches("[1-9]\\d{0,9}") && Long.parseLong(text) <= Integer.MAX_VALUE;
  }

  private static boolean isSeconds(String text) {
    return text.matches("\\d{1,10}");
  }
}
