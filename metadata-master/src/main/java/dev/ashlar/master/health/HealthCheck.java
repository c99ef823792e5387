package dev.ashlar.master.health;

import dev.ashlar.master.placement.Topology;
import dev.ashlar.protocol.message.HealthReason;
import java.util.List;

/** A source of health reasons. Implementations are thread-safe, cheap and never wait. */
@FunctionalInterface
public interface HealthCheck {
  /** Returns the current problems, or an empty list. */
  List<HealthReason> reasons(Topology topology);
}
