package dev.ashlar.host.notify;

import dev.ashlar.cli.Terminal;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.internal.health.Bulletin;
import dev.ashlar.protocol.internal.health.Cause;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.internal.health.HealthReason.Severity;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/**
 * Words a {@link Bulletin} for people. The text leads with the cluster's name and the cause, gives
 * one next step for each cause, and ends with the present verdict and what is still open.
 *
 * @param cluster the name of the cluster
 */
record NoticeText(String cluster, Bulletin bulletin) {
  private static final int MAX_HEADLINE = 150;

  /** Chat services cut long messages at their end, where the verdict is. */
  private static final int MAX_DETAILS = 6;

  private static final int MAX_CAUSES = 5;

  String title() {
    int changes = bulletin.begun().size() + bulletin.resolved().size();
    String more = changes > 1 ? " (and " + Plural.of(changes - 1, "more change") + ")" : "";
    if (!bulletin.begun().isEmpty()) {
      Cause worst = bulletin.begun().getFirst();
      return cluster
          + ": "
          + (worst.severity() == Severity.ERROR ? "ERROR: " : "")
          + shorten(worst.headline())
          + more;
    }
    if (bulletin.resolved().isEmpty()) {
      return cluster + ": The consequences of a known problem have changed";
    }
    Bulletin.Health now = bulletin.health();
    return cluster
        + ": Resolved: "
        + shorten(bulletin.resolved().getFirst())
        + more
        + (now == null || now.verdict() == Severity.OK ? "" : "; health is still " + now.verdict());
  }

  private static String shorten(String headline) {
    String shown = Terminal.harmless(headline);
    String cut = SafeText.of(shown, MAX_HEADLINE);
    return cut.length() < shown.length() ? cut + "..." : cut;
  }

  /**
   * @param origin a sentence that says who sent the message
   */
  String text(String origin) {
    List<String> lines = new ArrayList<>(List.of(title(), origin));
    bulletin.begun().stream().limit(MAX_CAUSES).forEach(cause -> describe(cause, lines));
    if (!bulletin.resolved().isEmpty()) {
      lines.addAll(List.of("", "Resolved:"));
      list(bulletin.resolved(), lines);
    }
    Bulletin.Health now = bulletin.health();
    if (now != null && now.open().isEmpty()) {
      lines.addAll(List.of("", "Health is now " + now.verdict() + ". No problem is open."));
    } else if (now != null) {
      lines.addAll(
          List.of(
              "",
              "Health is now " + now.verdict() + "; 'ashlar health' has the details. Still open:"));
      now.open().forEach(summary -> lines.add("- " + shorten(summary)));
    }
    return lines.stream().map(Terminal::harmless).collect(Collectors.joining("\n", "", "\n"));
  }

  private static void describe(Cause cause, List<String> lines) {
    lines.add("");
    lines.add(
        cause.problems().size() > 1
                || !cause.summary().equals(cause.problems().getFirst().message())
            ? cause.summary() + ":"
            : "Problem:");
    list(withCodes(cause.problems()), lines);
    if (!cause.consequences().isEmpty()) {
      lines.add("As a result:");
      list(withCodes(cause.consequences()), lines);
    }
    if (!cause.nextStep().isEmpty()) {
      lines.add("Next step: " + cause.nextStep() + ".");
    }
  }

  private static List<String> withCodes(List<HealthReason> reasons) {
    return reasons.stream().map(reason -> reason.message() + " (" + reason.code() + ")").toList();
  }

  private static void list(List<String> items, List<String> lines) {
    items.stream().limit(MAX_DETAILS).forEach(item -> lines.add("- " + item));
    if (items.size() > MAX_DETAILS) {
      lines.add("- and " + (items.size() - MAX_DETAILS) + " more");
    }
  }
}
