package dev.ashlar.erasure;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Translates a product into calls of {@link RowLoops}.
 *
 * <p>Plane j of a target is the sum of the sources whose coefficient has bit j. The target is the
 * sum of 2^j times plane j, evaluated by Horner's rule. A plane is derived from earlier planes
 * where that takes fewer additions.
 */
final class RowProgram {
  /** The row that holds a target after its steps. */
  static final int RESULT = Rows.ZEROS + 1;

  /** The row for the previous content of a target that is added to. */
  static final int PREVIOUS = RESULT + 1;

  static final int FIRST_SOURCE = PREVIOUS + 1;

  /** Planes kept for later targets. Bounds scratch memory and planning time. */
  private static final int MAX_SHARED_PLANES = 24;

  enum Loop {
    SUM2,
    SUM4,
    HORNER3,
    HORNER4
  }

  /** One loop with its output and input rows. */
  record Step(Loop loop, int out, int a, int b, int c, int d) {}

  private final Product product;

  /** Maps a set of sources to the row that holds their sum. */
  private final Map<BitSet, Integer> sums = new LinkedHashMap<>();

  private final List<Step> pending = new ArrayList<>();
  private final Step[][] steps;
  private int nextRow = FIRST_SOURCE;
  private int rowCount;

  RowProgram(Product product) {
    this.product = product;
    sums.put(new BitSet(), Rows.ZEROS);
    for (int s = 0; s < product.sources(); s++) {
      sums.put(SourceSums.single(s), nextRow++);
    }
    int sharedRows = nextRow + MAX_SHARED_PLANES;
    steps = new Step[product.targets()][];
    for (int target = 0; target < steps.length; target++) {
      translate(target);
      steps[target] = pending.toArray(new Step[0]);
      pending.clear();
      rowCount = Math.max(rowCount, nextRow);
      nextRow = Math.min(nextRow, sharedRows);
      sums.values().removeIf(row -> row >= sharedRows);
    }
  }

  /** The steps by target. Targets must be computed in order. */
  Step[][] steps() {
    return steps;
  }

  int rowCount() {
    return rowCount;
  }

  private void translate(int target) {
    List<BitSet> planes = product.planes(target);
    planes.stream().sorted(Comparator.comparingInt(BitSet::cardinality)).forEach(this::rowOf);
    List<Integer> terms = new ArrayList<>();
    for (BitSet plane : planes) {
      terms.add(rowOf(plane));
    }
    if (terms.size() == 2) {
      terms.addFirst(Rows.ZEROS);
    }
    if (terms.size() == 1) {
      emit(Loop.SUM2, RESULT, terms, 2);
    }
    while (terms.size() > 1) {
      if (terms.size() % 2 == 0) {
        emit(Loop.HORNER4, RESULT, terms, 4);
      } else {
        emit(Loop.HORNER3, RESULT, terms, 3);
      }
    }
    if (product.accumulate()) {
      terms.add(PREVIOUS);
      emit(Loop.SUM2, RESULT, terms, 2);
    }
  }

  /** The row with the sum of these sources; emits the steps for it if there is none yet. */
  private int rowOf(BitSet sources) {
    Integer known = sums.get(sources);
    if (known != null) {
      return known;
    }
    List<Integer> terms = new ArrayList<>();
    for (BitSet term : SourceSums.terms(sources, sums.keySet())) {
      terms.add(rowOf(term));
    }
    int row = nextRow++;
    while (terms.size() > 1) {
      emit(terms.size() == 2 ? Loop.SUM2 : Loop.SUM4, row, terms, 4);
    }
    sums.put(sources, row);
    return row;
  }

  /** Replaces up to {@code count} leading terms by the output of a step over them. */
  private void emit(Loop loop, int out, List<Integer> terms, int count) {
    int[] in = {Rows.ZEROS, Rows.ZEROS, Rows.ZEROS, Rows.ZEROS};
    for (int i = 0; i < count && !terms.isEmpty(); i++) {
      in[i] = terms.removeFirst();
    }
    pending.add(new Step(loop, out, in[0], in[1], in[2], in[3]));
    terms.addFirst(out);
  }
}
