package dev.ashlar.cli.fsck;

/**
 * An array of longs with unsigned 64-bit indexes, all 0 at first: a radix tree in {@link
 * ScratchSpace}. Not thread-safe.
 */
final class SparseArray {
  private static final int NODE_BITS = 6;
  private static final int NODE_WORDS = 1 << NODE_BITS;

  private final ScratchSpace scratch;
  private long root;

  /** The index bits that the nodes below the root resolve. */
  private int rootShift;

  private long lastLeafNumber = -1;
  private long lastLeaf;

  SparseArray(ScratchSpace scratch) {
    this.scratch = scratch;
    root = scratch.allocate(NODE_WORDS);
  }

  long get(long index) {
    long leaf = covers(index) ? leaf(index, false) : 0;
    return leaf == 0 ? 0 : scratch.get(leaf + digit(index, 0));
  }

  void set(long index, long value) {
    while (!covers(index)) {
      long parent = scratch.allocate(NODE_WORDS);
      scratch.set(parent, root);
      root = parent;
      rootShift += NODE_BITS;
    }
    scratch.set(leaf(index, true) + digit(index, 0), value);
  }

  private boolean covers(long index) {
    return index >>> rootShift >>> NODE_BITS == 0;
  }

  private static long digit(long index, int shift) {
    return (index >>> shift) & (NODE_WORDS - 1);
  }

  /** The address of the leaf for an index, or 0 if there is none. */
  private long leaf(long index, boolean create) {
    if (index >>> NODE_BITS == lastLeafNumber) {
      return lastLeaf;
    }
    long node = root;
    for (int shift = rootShift; shift > 0; shift -= NODE_BITS) {
      long slot = node + digit(index, shift);
      node = scratch.get(slot);
      if (node == 0) {
        if (!create) {
          return 0;
        }
        node = scratch.allocate(NODE_WORDS);
        scratch.set(slot, node);
      }
    }
    lastLeafNumber = index >>> NODE_BITS;
    lastLeaf = node;
    return node;
  }
}
