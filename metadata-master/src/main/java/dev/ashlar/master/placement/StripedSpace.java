package dev.ashlar.master.placement;

import java.util.Arrays;

/**
 * The part of the disks' free space that stripes with one parity block can fill, regardless of
 * hosts. No code with redundancy fits more data into that space.
 *
 * @param dataBytes the data that fits, with the best number of blocks in a stripe
 * @param bytesPerPosition the most that one disk contributes to those stripes
 * @param maxWidth the number of blocks in the widest stripes that the disks and the policy allow
 */
record StripedSpace(long dataBytes, long bytesPerPosition, int maxWidth) {
  /**
   * @param free the free bytes of each disk
   */
  static StripedSpace of(long[] free, int widthLimit) {
    int maxWidth = Math.max(2, Math.min(widthLimit, free.length));
    long[] sorted = free.clone();
    Arrays.sort(sorted);
    long total = Arrays.stream(sorted).sum();
    StripedSpace best = new StripedSpace(0, 0, maxWidth);
    for (int width = 2; width <= Math.min(maxWidth, sorted.length); width++) {
      // A disk with more than the average of the positions fills one alone, and wastes the rest.
      long rest = total;
      int positions = width;
      for (int i = sorted.length - 1; sorted[i] > Math.ceilDiv(rest, positions); i--) {
        rest -= sorted[i];
        positions--;
      }
      long bytes = rest / positions;
      if ((width - 1) * bytes >= best.dataBytes) {
        best = new StripedSpace((width - 1) * bytes, bytes, maxWidth);
      }
    }
    return best;
  }

  /** The raw space that the same data would take on equal disks. */
  long rawBytes() {
    return dataBytes / (maxWidth - 1) * maxWidth;
  }
}
