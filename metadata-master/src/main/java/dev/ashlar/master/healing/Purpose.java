package dev.ashlar.master.healing;

/** Why a block is copied to a disk, in descending priority. */
public enum Purpose {
  /** Restores redundancy. */
  REBUILD,
  /** Spreads a placement group more evenly over domains and hosts. */
  SPREAD,
  /** Empties a disk at an operator's request. */
  DRAIN,
  /** Evens out disk usage. */
  BALANCE;

  /** Whether the data is fully protected without this work. */
  public boolean background() {
    return this == DRAIN || this == BALANCE;
  }
}
