package dev.ashlar.cli.fsck;

import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Collects the problems of an fsck run. It counts all of them, keeps every loss and a bounded
 * number of others, and passes each kept problem to a listener at once. Thread-safe.
 */
final class Findings {
  /** The maximum number of kept problems other than losses. */
  static final int KEPT = 1_000;

  private final Map<Problem.Kind, Long> counts = new EnumMap<>(Problem.Kind.class);
  private final ScratchSpace scratch;
  private final List<Problem> kept;
  private final Consumer<Problem> listener;
  private final IdSet accepted;
  private boolean hasAccepted;
  private int others;

  Findings(ScratchSpace scratch, Consumer<Problem> listener) {
    this.scratch = scratch;
    accepted = new IdSet(scratch);
    kept = new ScratchList<>(scratch, Problem.class);
    this.listener = listener;
  }

  /** Notes a chunk whose loss an admin has accepted. Its problems then count no longer. */
  synchronized void accept(long chunk) {
    var _ = accepted.add(chunk);
    hasAccepted = true;
  }

  synchronized boolean isAccepted(long chunk) {
    return accepted.contains(chunk);
  }

  synchronized boolean hasAccepted() {
    return hasAccepted;
  }

  synchronized void add(Problem p) {
    if (hasAccepted
        && p.kind() != Problem.Kind.AWAY
        && !p.chunk().isEmpty()
        && isAccepted(Long.parseUnsignedLong(p.chunk(), 16))) {
      return;
    }
    counts.merge(p.kind(), 1L, Long::sum);
    if (p.kind().isLoss() || others < KEPT) {
      others += p.kind().isLoss() ? 0 : 1;
      kept.add(p);
      listener.accept(p);
    }
  }

  /** Records the failure of a background task, unless the cause is the local scratch space. */
  void taskFailed(Problem.Kind kind, String message) {
    if (scratch.isIntact()) { // otherwise the whole run fails
      add(new Problem(kind, "", -1, "", -1, "", "", message));
    }
  }

  synchronized Map<Problem.Kind, Long> counts() {
    return new EnumMap<>(counts);
  }

  /** A view that reads from the scratch space. */
  List<Problem> kept() {
    return Collections.unmodifiableList(kept);
  }
}
