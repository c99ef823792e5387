package dev.ashlar.protocol.message;

import java.util.SplittableRandom;

/**
 * One of the parts into which the maintenance processes divide the volumes.
 *
 * @param index -1 for a process that gets no part
 * @param count 0 from a sender that does not divide the work
 */
public record WorkShare(int index, int count) {
  public static final WorkShare ALL = new WorkShare(0, 1);

  /** Whether it includes the work that is done only once in the cluster. */
  public boolean isFirst() {
    return index == 0;
  }

  /**
   * Whether it includes the store or the volume with an id. Ids often come in equal steps, so they
   * are mixed first.
   */
  public boolean includes(long id) {
    return new SplittableRandom(id).nextInt(Math.max(1, count)) == index;
  }
}
