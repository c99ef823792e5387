package dev.ashlar.erasure;

/**
 * Arithmetic of GF(2^8) on rows of bytes, eight to a word. These loops are so small that C2 makes
 * vector code of them within milliseconds, without the Vector API; with a few operations more it
 * would no longer unroll them. The start script names this class to the compiler.
 */
final class Words {
  private static final long HIGH_BITS = 0x8080808080808080L;

  /** What x^8 is in the field, in each byte. */
  private static final long REDUCTION = 0x1d1d1d1d1d1d1d1dL;

  private Words() {}

  /** sum = a + b. */
  static void set(long[] sum, long[] a, long[] b, int words) {
    for (int i = 0; i < words; i++) {
      sum[i] = a[i] ^ b[i];
    }
  }

  /** sum = sum + a + b. */
  static void add(long[] sum, long[] a, long[] b, int words) {
    for (int i = 0; i < words; i++) {
      sum[i] ^= a[i] ^ b[i];
    }
  }

  /** sum = 2 * sum + a + b. */
  static void doubleAndAdd(long[] sum, long[] a, long[] b, int words) {
    for (int i = 0; i < words; i++) {
      long word = sum[i];
      long high = word & HIGH_BITS;
      long overflows = high - (high >>> 7); // 0x7f in each byte that does
      sum[i] = ((word ^ high) << 1) ^ (overflows & REDUCTION) ^ a[i] ^ b[i];
    }
  }
}
