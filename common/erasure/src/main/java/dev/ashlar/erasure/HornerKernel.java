package dev.ashlar.erasure;

import java.util.Arrays;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Multiplies by Horner's rule over the bits of the coefficients (see {@link Product#planes}). It
 * needs no byte shuffles, which the Vector API makes slow on AVX2. The coefficients are part of the
 * generated code, so each matrix is compiled separately.
 */
final class HornerKernel extends VectorKernel {
  private final int bits;

  HornerKernel(int bits) {
    this.bits = bits;
  }

  @Override
  public String name() {
    return "vector" + bits;
  }

  @Override
  int maxSources(int targets) {
    return 12; // bounds compile time and register spills
  }

  @Override
  Pass pass(Product part) {
    return PassGenerator.generate(
        part.shape(), bits, 1, 1, (loop, vector) -> new Iteration(loop, vector).emit(part));
  }

  /** The reduction polynomial. As a constant in the code, C2 would load it at each use. */
  @Override
  byte[] tables(Product part) {
    byte[] reduction = new byte[Pass.TABLE_BYTES];
    Arrays.fill(reduction, (byte) Galois.POLYNOMIAL);
    return reduction;
  }

  /** One iteration of the loop. Values are local variables of the generated code. */
  private static final class Iteration {
    private final PassGenerator loop;
    private final PassEmitter vector;
    private final int zero;
    private final Map<BitSet, Integer> sums = new LinkedHashMap<>();

    Iteration(PassGenerator loop, PassEmitter vector) {
      this.loop = loop;
      this.vector = vector;
      this.zero = vector.constant(0);
    }

    void emit(Product part) {
      sums.put(new BitSet(), zero);
      for (int s = 0; s < part.sources(); s++) {
        sums.put(SourceSums.single(s), loop.load(s, 0));
      }
      for (int t = 0; t < part.targets(); t++) {
        List<BitSet> planes = part.planes(t);
        int value = sum(planes.removeFirst());
        for (BitSet plane : planes) {
          value = doubleAndAdd(value, plane);
        }
        loop.store(loop.accumulated(value, t, 0), t, 0);
      }
    }

    private int doubleAndAdd(int value, BitSet plane) {
      int shifted = vector.add(value, value);
      int added = plane.isEmpty() ? shifted : vector.xor(shifted, sum(plane));
      return vector.xor(added, vector.whereNegative(value, loop.table(0), zero));
    }

    private int sum(BitSet sources) {
      Integer sum = sums.get(sources);
      if (sum == null) {
        BitSet term = SourceSums.terms(sources, sums.keySet()).getFirst();
        sum = vector.xor(sum(term), sum(SourceSums.xor(sources, term)));
        sums.put(sources, sum);
      }
      return sum;
    }
  }
}
