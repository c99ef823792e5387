package dev.ashlar.erasure;

import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;

/**
 * Multiplies without tables, by Horner's rule over the bits of the coefficients: from the highest
 * bit down, double the sum and add the sources whose coefficient has that bit. Sums among three
 * neighbouring sources are made once for all bits and targets. Small coefficients take fewer steps,
 * and ones none but the additions.
 */
final class HornerTransform implements Transform {
  /** Sources whose sums are shared. */
  private static final int GROUP = 3;

  /** The row in which one target after the other is made. */
  private static final int SUM = Rows.ZEROS + 1;

  /** The row for what a target held that is added to. */
  private static final int OLD = SUM + 1;

  private static final int FIRST_SOURCE = OLD + 1;

  /** The loops of {@link Words}. */
  private enum Operation {
    SET,
    ADD,
    DOUBLE_AND_ADD
  }

  /** An operation and its rows. */
  private record Step(Operation operation, int sum, int a, int b) {}

  private final boolean accumulate;

  /** By target. Later ones use rows that earlier ones made. */
  private final Step[][] steps;

  private final int rowCount;

  HornerTransform(Product product) {
    Planner planner = new Planner(product);
    this.accumulate = product.accumulate();
    this.steps = new Step[product.targets()][];
    for (int target = 0; target < steps.length; target++) {
      steps[target] = planner.steps(target);
    }
    this.rowCount = planner.nextRow;
  }

  @Override
  public void apply(MemorySegment[] sources, MemorySegment[] targets, long length) {
    try (Rows rows = Rows.take(rowCount)) {
      for (long offset = 0; offset < length; offset += Rows.BYTES) {
        apply(sources, targets, offset, (int) Math.min(Rows.BYTES, length - offset), rows);
      }
    }
  }

  private void apply(
      MemorySegment[] sources, MemorySegment[] targets, long offset, int bytes, Rows rows) {
    for (int s = 0; s < sources.length; s++) {
      rows.load(FIRST_SOURCE + s, sources[s], offset, bytes);
    }
    int words = Math.ceilDiv(bytes, Long.BYTES);
    for (int t = 0; t < targets.length; t++) {
      if (accumulate) {
        rows.load(OLD, targets[t], offset, bytes);
      }
      for (Step step : steps[t]) {
        long[] sum = rows.words(step.sum);
        long[] a = rows.words(step.a);
        long[] b = rows.words(step.b);
        switch (step.operation) {
          case SET -> Words.set(sum, a, b, words);
          case ADD -> Words.add(sum, a, b, words);
          case DOUBLE_AND_ADD -> Words.doubleAndAdd(sum, a, b, words);
        }
      }
      rows.store(SUM, targets[t], offset, bytes);
    }
  }

  /** Turns coefficients into steps, target by target. */
  private static final class Planner {
    private final Product product;

    /** By group and set of its sources: the row with their sum, once there is a step for it. */
    private final int[][] sums;

    private final List<Step> steps = new ArrayList<>();
    private int nextRow;

    Planner(Product product) {
      this.product = product;
      this.sums = new int[Math.ceilDiv(product.sources(), GROUP)][1 << GROUP];
      for (int s = 0; s < product.sources(); s++) {
        sums[s / GROUP][1 << (s % GROUP)] = FIRST_SOURCE + s;
      }
      this.nextRow = FIRST_SOURCE + product.sources();
    }

    Step[] steps(int target) {
      steps.clear();
      boolean begun = false;
      for (int bit = Byte.SIZE - 1; bit >= 0; bit--) {
        List<Integer> terms = terms(target, bit);
        if (bit == 0 && product.accumulate()) {
          terms.add(OLD);
        }
        if (begun || !terms.isEmpty() || bit == 0) {
          step(begun ? Operation.DOUBLE_AND_ADD : Operation.SET, terms);
          begun = true;
        }
        while (!terms.isEmpty()) {
          step(Operation.ADD, terms);
        }
      }
      return steps.toArray(Step[]::new);
    }

    /** Takes up to two of the terms. */
    private void step(Operation operation, List<Integer> terms) {
      int a = terms.isEmpty() ? Rows.ZEROS : terms.removeLast();
      int b = terms.isEmpty() ? Rows.ZEROS : terms.removeLast();
      steps.add(new Step(operation, SUM, a, b));
    }

    /** Rows that together are the sources whose coefficient has this bit. */
    private List<Integer> terms(int target, int bit) {
      int[] sets = new int[sums.length];
      for (int s = 0; s < product.sources(); s++) {
        sets[s / GROUP] |= ((product.coefficients().at(target, s) >> bit) & 1) << (s % GROUP);
      }
      List<Integer> terms = new ArrayList<>();
      for (int group = 0; group < sets.length; group++) {
        if (sets[group] != 0) {
          terms.add(sum(sums[group], sets[group]));
        }
      }
      return terms;
    }

    private int sum(int[] group, int set) {
      if (group[set] == Rows.ZEROS) {
        int one = Integer.lowestOneBit(set);
        int others = sum(group, set ^ one);
        group[set] = nextRow++;
        steps.add(new Step(Operation.SET, group[set], group[one], others));
      }
      return group[set];
    }
  }
}
