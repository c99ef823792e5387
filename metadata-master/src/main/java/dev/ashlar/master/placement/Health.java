package dev.ashlar.master.placement;

/** The leader's current assessment of a disk. This is soft state. */
public enum Health {
  /** In service. */
  UP,
  /** In service for reads and deletions, but without free space. */
  FULL,
  /** Readable, but passed over by new data because of an {@link Ailment}. */
  AILING,
  /**
   * It hangs, or its server misses heartbeats, is still opening it, or has not yet reported to a
   * new leader. It gets no new blocks, but is not yet given up.
   */
  SUSPECT,
  /**
   * Has been SUSPECT for longer than down-after: its blocks are rebuilt elsewhere, and used again
   * if it returns.
   */
  DOWN,
  /** Failed, or no longer listed by its server. Its blocks count as lost. */
  LOST;

  public boolean readable() {
    return inService() || this == AILING;
  }

  /** Whether it takes new blocks whenever it has space. */
  public boolean inService() {
    return this == UP || this == FULL;
  }

  /** Whether it is out of service, but may return. More space would not help writers then. */
  public boolean isAbsent() {
    return isSilent() || this == AILING;
  }

  /** Whether it is unavailable, but may return with its blocks. */
  public boolean isSilent() {
    return this == SUSPECT || this == DOWN;
  }

  /** Whether its blocks should be rebuilt elsewhere. */
  public boolean gone() {
    return this == DOWN || this == LOST;
  }
}
