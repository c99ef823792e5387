package dev.ashlar.protocol.message;

import org.jspecify.annotations.Nullable;

/**
 * What the masters know about the content of a volume's or a snapshot's log. An empty log has
 * exactly the content of its {@link #newest} base. Fields may only be appended.
 *
 * @param announced a base that the log is about to take, or has taken without the masters knowing
 * @param baseUnknown whether the log may build on any epoch of the store of {@code base}, because
 *     its footer has not been read
 * @param volumeBytes the size of the volume in the newest base; 0 if that is unknown
 * @param absorbedBytes a log of this length adds nothing to the newest base
 * @param sharedBytes the length of the part that it may share with the log of another volume
 * @param lanes the lanes of the store in which its bases can have blocks
 */
public record LogState(
    Base base,
    @Nullable Base announced,
    boolean baseUnknown,
    long volumeBytes,
    long absorbedBytes,
    long sharedBytes,
    int[] lanes) {
  /** The most lanes of one log. Each generation of clones adds one. */
  public static final int MAX_LANES = 4_096;

  /**
   * A state in a store.
   *
   * @param store 0 for none
   * @param epoch 0 for the state without data
   * @param floor the state includes all that the log has before this block
   */
  public record Base(long store, long epoch, long floor) {
    public static final Base NONE = new Base(0, 0, 0);
  }

  /** The state of an empty log. */
  public static LogState over(Base base, long volumeBytes, int[] lanes) {
    return new LogState(new Base(base.store, base.epoch, 0), null, false, volumeBytes, 0, 0, lanes);
  }

  /** The state of an empty log without data. */
  public static LogState blank(long volumeBytes) {
    return over(Base.NONE, volumeBytes, new int[0]);
  }

  public Base newest() {
    return announced == null ? base : announced;
  }

  /** The state of an empty log that has the content of the newest base. */
  public LogState emptied() {
    return over(newest(), volumeBytes, lanes);
  }

  /** Whether the log may build on an epoch. */
  public boolean permits(long store, long epoch) {
    return epoch == 0
        || (base.store == store && (baseUnknown || base.epoch == epoch))
        || (newest().store == store && newest().epoch == epoch);
  }

  /** The state once the log is known to have this base. */
  public LogState confirmed(Base present) {
    Base pending = present.equals(announced) ? null : announced;
    return new LogState(present, pending, false, volumeBytes, absorbedBytes, sharedBytes, lanes);
  }

  public LogState withSharedBytes(long bytes) {
    return new LogState(base, announced, baseUnknown, volumeBytes, absorbedBytes, bytes, lanes);
  }
}
