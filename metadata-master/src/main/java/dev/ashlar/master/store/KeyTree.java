package dev.ashlar.master.store;

import java.util.Arrays;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/** An immutable sorted map of byte strings (a treap). A change shares all but one path. */
final class KeyTree {
  static final KeyTree EMPTY = new KeyTree(null);

  /** One entry. Its arrays must not be changed. */
  static final class Node {
    final byte[] key;
    final byte[] value;

    /** The first 16 bytes of the key. They decide most comparisons without a load of the array. */
    private final long high;

    private final long low;
    private final int priority;
    private final @Nullable Node left;
    private final @Nullable Node right;

    private Node(byte[] key, byte[] value, int priority) {
      this.key = key;
      this.value = value;
      this.priority = priority;
      high = word(key, 0);
      low = word(key, Long.BYTES);
      left = null;
      right = null;
    }

    private Node(Node old, byte[] value, @Nullable Node left, @Nullable Node right) {
      key = old.key;
      high = old.high;
      low = old.low;
      priority = old.priority;
      this.value = value;
      this.left = left;
      this.right = right;
    }

    /** Eight bytes, padded with zeros, as a number whose signed order is that of the bytes. */
    private static long word(byte[] key, int from) {
      long word = 0;
      for (int i = from; i < from + Long.BYTES; i++) {
        word = word << 8 | (i < key.length ? key[i] & 0xFF : 0);
      }
      return word ^ Long.MIN_VALUE;
    }

    private static Node probe(byte[] key) {
      return new Node(key, key, 0);
    }

    private int compareKey(Node other) {
      if (high != other.high) {
        return high < other.high ? -1 : 1;
      }
      if (low != other.low) {
        return low < other.low ? -1 : 1;
      }
      return Arrays.compareUnsigned(key, other.key);
    }

    private Node with(@Nullable Node newLeft, @Nullable Node newRight) {
      return new Node(this, value, newLeft, newRight);
    }
  }

  private final @Nullable Node root;

  private KeyTree(@Nullable Node root) {
    this.root = root;
  }

  /** The entry with the greatest key that is at most this one. */
  @Nullable Node floor(byte[] key) {
    Node probe = Node.probe(key);
    Node best = null;
    for (Node n = root; n != null; ) {
      int order = n.compareKey(probe);
      if (order == 0) {
        return n;
      }
      best = order < 0 ? n : best;
      n = order < 0 ? n.right : n.left;
    }
    return best;
  }

  /** The entry with the least key above this one, or equal to it if inclusive. */
  @Nullable Node above(byte[] key, boolean inclusive) {
    Node probe = Node.probe(key);
    Node best = null;
    for (Node n = root; n != null; ) {
      int order = n.compareKey(probe);
      if (order == 0 && inclusive) {
        return n;
      }
      best = order > 0 ? n : best;
      n = order > 0 ? n.left : n.right;
    }
    return best;
  }

  @Nullable Node get(byte[] key) {
    Node n = floor(key);
    return n != null && Arrays.equals(n.key, key) ? n : null;
  }

  KeyTree put(byte[] key, byte[] value) {
    // The random priority balances the tree, and never changes a result.
    return new KeyTree(put(root, new Node(key, value, ThreadLocalRandom.current().nextInt())));
  }

  KeyTree remove(byte[] key) {
    return get(key) == null ? this : new KeyTree(remove(root, Node.probe(key)));
  }

  private static Node put(@Nullable Node n, Node entry) {
    if (n == null) {
      return entry;
    }
    int order = entry.compareKey(n);
    if (order == 0) {
      return new Node(n, entry.value, n.left, n.right);
    }
    if (order < 0) {
      Node child = put(n.left, entry);
      return child.priority > n.priority
          ? child.with(child.left, n.with(child.right, n.right))
          : n.with(child, n.right);
    }
    Node child = put(n.right, entry);
    return child.priority > n.priority
        ? child.with(n.with(n.left, child.left), child.right)
        : n.with(n.left, child);
  }

  private static @Nullable Node remove(@Nullable Node n, Node entry) {
    if (n == null) {
      return null;
    }
    int order = entry.compareKey(n);
    if (order == 0) {
      return join(n.left, n.right);
    }
    return order < 0
        ? n.with(remove(n.left, entry), n.right)
        : n.with(n.left, remove(n.right, entry));
  }

  private static @Nullable Node join(@Nullable Node low, @Nullable Node high) {
    if (low == null || high == null) {
      return low == null ? high : low;
    }
    return low.priority > high.priority
        ? low.with(low.left, join(low.right, high))
        : high.with(join(low, high.left), high.right);
  }
}
