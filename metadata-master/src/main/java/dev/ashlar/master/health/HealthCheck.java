package dev.ashlar.master.health;

import dev.ashlar.master.placement.Topology;
import java.util.List;

/** A source of health reasons. Implementations are thread-safe, cheap and never wait. */
@FunctionalInterface
public interface HealthCheck {
  /** Returns the current problems, or an empty list. */
  List<Problem> reasons(Topology topology);
}
