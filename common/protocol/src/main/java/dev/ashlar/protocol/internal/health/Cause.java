package dev.ashlar.protocol.internal.health;

import dev.ashlar.protocol.internal.health.HealthReason.Severity;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * One thing that is wrong with the cluster, such as an absent host, with all the problems that it
 * brings. The components are JSON fields.
 *
 * @param severity the highest among the problems and consequences
 * @param summary names the cause in one sentence, without a final period
 * @param nextStep the first thing to do; the remedies of the problems have the alternatives
 * @param problems the faults that make up the cause; never empty
 * @param consequences the problems that will end when the cause is removed
 */
public record Cause(
    Severity severity,
    String summary,
    String nextStep,
    List<HealthReason> problems,
    List<HealthReason> consequences) {
  private static final Pattern SENTENCE_END = Pattern.compile("\\. (?=[A-Z'])");

  /** A problem that stands alone. */
  public static Cause of(HealthReason problem) {
    return of(problem.message(), List.of(problem), List.of());
  }

  public static Cause of(
      String summary, List<HealthReason> problems, List<HealthReason> consequences) {
    Severity severity =
        Stream.concat(problems.stream(), consequences.stream())
            .map(HealthReason::severity)
            .max(Comparator.naturalOrder())
            .orElseThrow();
    // Lost data comes first, because a failed disk may still be needed to save it.
    HealthReason mostUrgent =
        consequences.stream()
            .filter(HealthCode.DATA_LOST::matches)
            .findFirst()
            .orElse(problems.getFirst());
    return new Cause(
        severity, summary, SENTENCE_END.split(mostUrgent.remedy(), 2)[0], problems, consequences);
  }

  /** The summary, and the first consequence that stops reads or writes. */
  public String headline() {
    return consequences.stream()
        .filter(each -> each.severity() == Severity.ERROR)
        .findFirst()
        .map(error -> summary + ". " + error.message())
        .orElse(summary);
  }
}
