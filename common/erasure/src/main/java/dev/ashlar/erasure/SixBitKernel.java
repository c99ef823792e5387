package dev.ashlar.erasure;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Multiplies by byte look-ups in 64-entry tables, which are one instruction with AVX-512 VBMI. A
 * look-up covers the six low bits of a source, and the high bits of three sources form one more
 * index. Table i of target t has the number {@code i * targets + t}.
 */
final class SixBitKernel extends VectorKernel {
  static final int BITS = 512;

  /** The coefficients are in the tables, so all products of a shape share a pass. */
  private final Map<Shape, Pass> passes = new ConcurrentHashMap<>();

  @Override
  public String name() {
    return "six-bit";
  }

  @Override
  int maxSources(int targets) {
    return targets <= 2 ? 6 : 3; // all tables stay in registers
  }

  @Override
  Pass pass(Product part) {
    return passes.computeIfAbsent(
        part.shape(),
        shape ->
            PassGenerator.generate(
                shape, BITS, 2, tableCount(shape.sources()) * shape.targets(), SixBitKernel::emit));
  }

  private static int tableCount(int sources) {
    return sources + Math.ceilDiv(sources, 3);
  }

  @Override
  byte[] tables(Product part) {
    byte[] tables = new byte[tableCount(part.sources()) * part.targets() * Pass.TABLE_BYTES];
    for (int i = 0; i < tables.length; i++) {
      int number = i / Pass.TABLE_BYTES;
      tables[i] =
          (byte)
              entry(part, number % part.targets(), number / part.targets(), i % Pass.TABLE_BYTES);
    }
    return tables;
  }

  private static int entry(Product part, int target, int table, int index) {
    if (table < part.sources()) {
      return Galois.multiply(part.coefficients().at(target, table), index);
    }
    int first = 3 * (table - part.sources());
    int sum = 0;
    for (int i = 0; i < 3 && first + i < part.sources(); i++) {
      sum ^=
          Galois.multiply(part.coefficients().at(target, first + i), (index >> (2 * i) & 3) << 6);
    }
    return sum;
  }

  private static void emit(PassGenerator loop, PassEmitter vector) {
    int[] masks = {vector.constant(0x03), vector.constant(0x0f)};
    int[] sums = new int[loop.shape().targets()];
    for (int column = 0; column < loop.columns(); column++) {
      int[] values = new int[loop.shape().sources()];
      for (int s = 0; s < values.length; s++) {
        values[s] = loop.load(s, column);
      }
      int[] indexes = indexes(vector, values, masks);
      for (int t = 0; t < sums.length; t++) {
        sums[t] = vector.lookUp(indexes[0], loop.table(t));
        for (int i = 1; i < indexes.length; i++) {
          sums[t] = vector.xor(sums[t], vector.lookUp(indexes[i], loop.table(i * sums.length + t)));
        }
        sums[t] = loop.accumulated(sums[t], t, column);
      }
      for (int t = 0; t < sums.length; t++) {
        loop.store(sums[t], t, column);
      }
    }
  }

  /**
   * Returns the table indexes: each source, of which a lookup uses the six low bits, and then the
   * high bits of three sources each. The lookup ignores all higher bits.
   */
  private static int[] indexes(PassEmitter vector, int[] values, int[] masks) {
    int[] indexes = new int[tableCount(values.length)];
    System.arraycopy(values, 0, indexes, 0, values.length);
    for (int q = values.length; q < indexes.length; q++) {
      int first = 3 * (q - values.length);
      highBits(vector, values, first, Math.min(3, values.length - first), masks);
      indexes[q] = vector.pop();
    }
    return indexes;
  }

  /**
   * Pushes the two high bits of {@code count} sources side by side, those of {@code first} lowest.
   */
  private static void highBits(
      PassEmitter vector, int[] values, int first, int count, int[] masks) {
    vector.shiftRight(values[first + count - 1], 8 - 2 * count);
    if (count > 1) {
      vector.blend(() -> highBits(vector, values, first, count - 1, masks), masks[count - 2]);
    }
  }
}
