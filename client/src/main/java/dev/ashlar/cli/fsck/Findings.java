package dev.ashlar.cli.fsck;

import java.util.AbstractList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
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
  private final SparseArray addresses;
  private final Consumer<Problem> listener;
  private int kept;
  private int others;

  Findings(ScratchSpace scratch, Consumer<Problem> listener) {
    this.scratch = scratch;
    addresses = new SparseArray(scratch);
    this.listener = listener;
  }

  synchronized void add(Problem p) {
    counts.merge(p.kind(), 1L, Long::sum);
    if (p.kind().isLoss() || others < KEPT) {
      others += p.kind().isLoss() ? 0 : 1;
      addresses.set(kept, scratch.write(p));
      kept++;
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
  synchronized List<Problem> kept() {
    int size = kept;
    return new AbstractList<>() {
      @Override
      public Problem get(int index) {
        return problem(Objects.checkIndex(index, size));
      }

      @Override
      public int size() {
        return size;
      }
    };
  }

  private synchronized Problem problem(int index) {
    return scratch.read(Problem.class, addresses.get(index));
  }
}
