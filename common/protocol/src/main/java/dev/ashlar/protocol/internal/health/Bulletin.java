package dev.ashlar.protocol.internal.health;

import dev.ashlar.protocol.internal.health.HealthReason.Severity;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The content of one notification: what has changed, and the state of the cluster now.
 *
 * @param begun the causes that are new or have become worse, the most severe first
 * @param resolved the summaries of the causes that have ended
 * @param health the state of the cluster now; null if the sender does not know it
 */
public record Bulletin(List<Cause> begun, List<String> resolved, @Nullable Health health) {
  /**
   * @param open the summaries of all causes that exist
   */
  public record Health(Severity verdict, List<String> open) {}
}
