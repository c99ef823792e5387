package dev.ashlar.erasure;

/**
 * GF(2^8) arithmetic on rows of bytes, four to an int. C2 vectorizes these loops without the Vector
 * API. They use ints because C2 unrolls a loop of this size only if it has several int XORs. The
 * output may be one of the inputs.
 */
final class RowLoops {
  private RowLoops() {}

  static void sum2(int[] out, int[] a, int[] b, int words) {
    for (int i = 0; i < words; i++) {
      out[i] = a[i] ^ b[i];
    }
  }

  static void sum4(int[] out, int[] a, int[] b, int[] c, int[] d, int words) {
    for (int i = 0; i < words; i++) {
      out[i] = a[i] ^ b[i] ^ c[i] ^ d[i];
    }
  }

  /** out = 4a + 2b + c. */
  static void horner3(int[] out, int[] a, int[] b, int[] c, int words) {
    for (int i = 0; i < words; i++) {
      out[i] = twice(twice(a[i]) ^ b[i]) ^ c[i];
    }
  }

  /** out = 8a + 4b + 2c + d. */
  static void horner4(int[] out, int[] a, int[] b, int[] c, int[] d, int words) {
    for (int i = 0; i < words; i++) {
      out[i] = twice(twice(twice(a[i]) ^ b[i]) ^ c[i]) ^ d[i];
    }
  }

  private static int twice(int word) {
    return ((word & 0x7f7f7f7f) << 1) ^ ((word >>> 7) & 0x01010101) * 0x1d;
  }
}
