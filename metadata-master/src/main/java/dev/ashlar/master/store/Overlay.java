package dev.ashlar.master.store;

import dev.ashlar.master.store.KeyTree.Node;
import dev.ashlar.master.store.ReadTxn.Visitor;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An immutable set of buffered puts and deletes, laid over the stored rows. Reads give the same
 * result whether or not those rows already include the changes.
 *
 * @param puts rows that were added or replaced
 * @param hidden ranges of deleted rows below, from the first deleted key to the next remaining one.
 *     With a marker for each row, every scan of a queue would step over all that were consumed
 * @param bytes the size of all changes, overwritten ones included; it bounds memory and replay
 */
record Overlay(KeyTree puts, KeyTree hidden, long bytes) {
  static final Overlay EMPTY = new Overlay(KeyTree.EMPTY, KeyTree.EMPTY, 0);

  /** Heap that a change takes besides its key and value. */
  private static final int OVERHEAD = 96;

  private static final int DELETE_BATCH = 1_024;
  private static final byte[] FIRST = {0};

  /** Sorts after every valid key. */
  private static final byte[] END = new byte[KeyBuffers.KEY_BYTES + 1];

  static {
    Arrays.fill(END, (byte) 0xFF);
  }

  /** The rows beneath an overlay. The methods are those of {@link ReadTxn}. */
  interface Rows {
    byte @Nullable [] get(byte[] key);

    void scan(byte[] from, byte @Nullable [] toExclusive, Visitor visitor);
  }

  Overlay put(byte[] key, byte[] value) {
    return new Overlay(
        puts.put(key.clone(), value.clone()), hidden, bytes + key.length + value.length + OVERHEAD);
  }

  Overlay delete(Rows below, byte[] key) {
    return new Overlay(puts.remove(key), hide(below, key), bytes + key.length + OVERHEAD);
  }

  private KeyTree hide(Rows below, byte[] key) {
    Node before = hidden.floor(key);
    if (before != null && less(key, before.value)) {
      return hidden;
    }
    List<byte[]> found = new ArrayList<>(2);
    below.scan(key, null, (k, _) -> found.add(k) && Arrays.equals(k, key));
    if (found.isEmpty() || !Arrays.equals(found.getFirst(), key)) {
      return hidden;
    }
    byte[] from =
        before != null && Arrays.equals(before.value, key) ? before.key : found.getFirst();
    byte[] to = found.size() > 1 ? found.getLast() : END;
    Node after = hidden.get(to);
    return after == null ? hidden.put(from, to) : hidden.remove(to).put(from, after.value);
  }

  /** A view of the given rows with these changes applied. */
  Rows over(Rows below) {
    return bytes == 0 ? below : new View(this, below);
  }

  void writeTo(WriteTxn txn) {
    for (Node n = hidden.above(FIRST, true); n != null; n = hidden.above(n.key, false)) {
      List<byte[]> keys = new ArrayList<>();
      do {
        keys.clear();
        txn.scan(n.key, n.value, (key, _) -> keys.add(key) && keys.size() < DELETE_BATCH);
        keys.forEach(txn::delete);
      } while (keys.size() == DELETE_BATCH);
    }
    for (Node n = puts.above(FIRST, true); n != null; n = puts.above(n.key, false)) {
      txn.put(n.key, n.value);
    }
  }

  private static boolean less(byte[] a, byte[] b) {
    return Arrays.compareUnsigned(a, b) < 0;
  }

  private record View(Overlay changes, Rows below) implements Rows {
    @Override
    public byte @Nullable [] get(byte[] key) {
      Node put = changes.puts.get(key);
      if (put != null) {
        return put.value.clone();
      }
      Node range = changes.hidden.floor(key);
      return range != null && less(key, range.value) ? null : below.get(key);
    }

    @Override
    public void scan(byte[] from, byte @Nullable [] toExclusive, Visitor visitor) {
      byte[] to = toExclusive == null || less(END, toExclusive) ? END : toExclusive;
      Merge merge = new Merge(changes.puts, from, visitor);
      Node first = changes.hidden.floor(from);
      byte[] at = first != null && less(from, first.value) ? first.value : from;
      while (less(at, to) && merge.putsBefore(at)) {
        Node range = changes.hidden.above(at, true);
        below.scan(at, range != null && less(range.key, to) ? range.key : to, merge);
        at = range == null ? to : range.value;
      }
      merge.putsBefore(to);
    }
  }

  /** Merges the overlay's puts into a scan of the underlying rows, in key order. */
  private static final class Merge implements Visitor {
    private final KeyTree puts;
    private final Visitor visitor;
    private @Nullable Node next;
    private boolean more = true;

    Merge(KeyTree puts, byte[] from, Visitor visitor) {
      this.puts = puts;
      this.visitor = visitor;
      next = puts.above(from, true);
    }

    /** Returns whether the visitor wants more. */
    boolean putsBefore(byte[] key) {
      while (more && next != null && less(next.key, key)) {
        visitPut(next);
      }
      return more;
    }

    private void visitPut(Node put) {
      more = visitor.visit(put.key.clone(), put.value.clone());
      next = more ? puts.above(put.key, false) : null;
    }

    @Override
    public boolean visit(byte[] key, byte[] value) {
      if (putsBefore(key)) {
        if (next != null && Arrays.equals(next.key, key)) {
          visitPut(next);
        } else {
          more = visitor.visit(key, value);
        }
      }
      return more;
    }
  }
}
