package dev.ashlar.master.placement;

/** What the leader thinks of a disk now. Soft state. */
public enum Health {
  /** In service. */
  UP,
  /** In service for reading and deleting; has no room. */
  FULL,
  /**
   * Its server is silent or still opens it, or this leader is too new to know: no new blocks, no
   * verdict yet.
   */
  SUSPECT,
  /**
   * Has been SUSPECT for longer than down-after: its blocks are rebuilt elsewhere, and used again
   * if it returns.
   */
  DOWN,
  /** Failed, or its server no longer lists it: nothing on it can be counted on. */
  LOST;

  public boolean readable() {
    return this == UP || this == FULL;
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
