package dev.ashlar.master.placement;

/** The leader's verdict on a disk that has not failed. The most serious one applies. */
public enum Ailment {
  NONE,
  /** It has damaged many blocks lately. It serves reads as before, and is not drained for that. */
  DAMAGING,
  /** It is much slower than its peers. */
  SLOW,
  /** It keeps returning I/O errors. */
  ERRORS,
  READ_ONLY,
  /** A request has been at the disk for many seconds. It counts as away until that ends. */
  HUNG;

  /** Whether the disk is read only if the others do not suffice. */
  public boolean isReadLast() {
    return this != NONE && this != DAMAGING && this != READ_ONLY;
  }
}
