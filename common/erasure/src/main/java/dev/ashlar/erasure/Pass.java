package dev.ashlar.erasure;

/**
 * A generated vector loop that computes part of a {@link Product}: it multiplies a few source
 * shards and writes or adds the sums to at most four targets. Reads native memory by address.
 */
interface Pass {
  /** Passes work on multiples of this length. */
  int STEP_BYTES = 128;

  /** Each constant vector takes a cache line, whatever the vector length. */
  int TABLE_BYTES = 64;

  /**
   * Works on {@code bytes} bytes from {@code offset} of each shard.
   *
   * @param sources addresses, of which those from {@code firstSource} are read
   * @param targets addresses, of which those from {@code firstTarget} are written
   * @param bytes a multiple of {@link #STEP_BYTES}
   * @param tables address of its {@link VectorKernel#tables}
   */
  void run(
      long[] sources,
      int firstSource,
      long[] targets,
      int firstTarget,
      long offset,
      int bytes,
      long tables);
}
