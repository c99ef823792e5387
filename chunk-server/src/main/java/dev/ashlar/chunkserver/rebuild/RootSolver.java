package dev.ashlar.chunkserver.rebuild;

import dev.ashlar.protocol.Checksums;

/**
 * Finds the checksum that one slice must have for its block to have a given root. CRC32C is linear,
 * and a change within 32 adjacent bits always changes it, so there is exactly one.
 */
final class RootSolver {
  private RootSolver() {}

  static int checksumOf(int slice, int[] crcs, long length, int root) {
    int[] trial = crcs.clone();
    trial[slice] = 0;
    int base = Checksums.root(trial, trial.length, length);
    // Gaussian elimination. Each element has an effect on the root in its high half, and the bits
    // that cause it in its low half. It is stored under the highest bit of the effect.
    long[] basis = new long[Integer.SIZE];
    for (int bit = 0; bit < Integer.SIZE; bit++) {
      trial[slice] = 1 << bit;
      long effect = Checksums.root(trial, trial.length, length) ^ base;
      long reduced = reduce(basis, effect << Integer.SIZE | 1L << bit);
      basis[Long.numberOfLeadingZeros(reduced)] = reduced;
    }
    return (int) reduce(basis, (long) (root ^ base) << Integer.SIZE);
  }

  private static long reduce(long[] basis, long value) {
    long rest = value;
    for (int i = 0; i < basis.length; i++) {
      rest ^= rest << i < 0 ? basis[i] : 0;
    }
    return rest;
  }
}
