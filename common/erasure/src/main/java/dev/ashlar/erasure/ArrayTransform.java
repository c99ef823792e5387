package dev.ashlar.erasure;

import dev.ashlar.erasure.RowProgram.Step;
import java.lang.foreign.MemorySegment;

/** Runs a {@link RowProgram} on heap copies of the shards, a few KiB at a time. */
final class ArrayTransform implements Transform {
  private final boolean accumulate;
  private final Step[][] steps;
  private final int rowCount;

  ArrayTransform(Product product) {
    RowProgram program = new RowProgram(product);
    this.accumulate = product.accumulate();
    this.steps = program.steps();
    this.rowCount = program.rowCount();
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
      rows.load(RowProgram.FIRST_SOURCE + s, sources[s], offset, bytes);
    }
    for (int t = 0; t < targets.length; t++) {
      if (accumulate) {
        rows.load(RowProgram.PREVIOUS, targets[t], offset, bytes);
      }
      run(steps[t], rows.words(), Math.ceilDiv(bytes, Integer.BYTES));
      rows.store(RowProgram.RESULT, targets[t], offset, bytes);
    }
  }

  private static void run(Step[] steps, int[][] rows, int words) {
    for (Step step : steps) {
      int[] out = rows[step.out()];
      int[] a = rows[step.a()];
      int[] b = rows[step.b()];
      switch (step.loop()) {
        case SUM2 -> RowLoops.sum2(out, a, b, words);
        case SUM4 -> RowLoops.sum4(out, a, b, rows[step.c()], rows[step.d()], words);
        case HORNER3 -> RowLoops.horner3(out, a, b, rows[step.c()], words);
        case HORNER4 -> RowLoops.horner4(out, a, b, rows[step.c()], rows[step.d()], words);
      }
    }
  }
}
