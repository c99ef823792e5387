package dev.ashlar.master.alert;

import dev.ashlar.master.health.Problem;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.health.HealthReason.Severity;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Ends an admin's acknowledgement of a health warning once that warning has been gone for a minute,
 * so that it cannot hide a later case. Acknowledgements with a path stay. Not thread-safe.
 */
public final class AcknowledgementExpiry {
  private static final long UNUSED_NS = Duration.ofMinutes(1).toNanos();

  private final Map<Acknowledgement, Long> unusedSinceNs = new HashMap<>();

  /**
   * @param problems including the acknowledged ones
   */
  public List<Acknowledgement> expired(
      List<Acknowledgement> all, List<Problem> problems, long nowNs) {
    // During an outage, a warning can vanish although its risk remains. For example, data that is
    // already unreadable raises no HOST_LOSS_NOT_SURVIVED. So nothing expires then.
    boolean outage =
        problems.stream()
            .anyMatch(p -> p.severity() == Severity.ERROR || p.is(HealthCode.SERVER_DOWN));
    List<Acknowledgement> unused =
        all.stream()
            .filter(each -> !outage && each.path().isEmpty())
            .filter(each -> problems.stream().noneMatch(p -> p.code().equals(each.code())))
            .toList();
    unusedSinceNs.keySet().retainAll(unused);
    return unused.stream()
        .filter(each -> nowNs - unusedSinceNs.computeIfAbsent(each, _ -> nowNs) >= UNUSED_NS)
        .toList();
  }
}
