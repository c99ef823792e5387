package dev.ashlar.cli.fsck;

/** A set of ids in {@link ScratchSpace}, one bit each where they are dense. Not thread-safe. */
final class IdSet {
  private final SparseArray words;

  IdSet(ScratchSpace scratch) {
    words = new SparseArray(scratch);
  }

  boolean contains(long id) {
    return (words.get(word(id)) & bit(id)) != 0;
  }

  /** Returns whether the id is new. */
  boolean add(long id) {
    long before = words.get(word(id));
    words.set(word(id), before | bit(id));
    return (before & bit(id)) == 0;
  }

  private static long word(long id) {
    return Long.divideUnsigned(id, Long.SIZE);
  }

  private static long bit(long id) {
    return 1L << Long.remainderUnsigned(id, Long.SIZE);
  }
}
