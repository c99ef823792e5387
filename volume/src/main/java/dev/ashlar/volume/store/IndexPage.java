package dev.ashlar.volume.store;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.NumberList;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * An immutable node of the index of a volume's store. The index is a B+ tree over block addresses,
 * and a leaf has every {@link Version} of the blocks in its range.
 */
sealed interface IndexPage {
  long memoryBytes();

  ByteBuffer encode();

  static IndexPage decode(byte[] bytes, long position) throws AshlarException {
    NumberList in = NumberList.decode(bytes, "index page", position);
    boolean leaf = in.next() == 0;
    int size = in.nextInt();
    if (leaf) {
      long[] rows = new long[size * Leaf.FIELDS];
      for (int i = 0; i < rows.length; i++) {
        rows[i] = in.next() + (i < Leaf.FIELDS ? 0 : rows[i - Leaf.FIELDS]);
      }
      return new Leaf(rows);
    }
    List<Child> children = new ArrayList<>(size);
    for (int i = 0; i < size; i++) {
      long start = in.next() + (i == 0 ? 0 : children.getLast().start);
      children.add(new Child(start, PageRef.decode(in)));
    }
    return new Branch(children);
  }

  /** A page and its first block. The first child of a branch also covers all lower blocks. */
  record Child(long start, PageRef page) {}

  record Branch(List<Child> children) implements IndexPage {
    /** The index of the child that covers a block. */
    int find(long block) {
      int low = 0;
      for (int high = children.size() - 1; low < high; ) {
        int middle = (low + high + 1) >>> 1;
        if (children.get(middle).start <= block) {
          low = middle;
        } else {
          high = middle - 1;
        }
      }
      return low;
    }

    @Override
    public long memoryBytes() {
      return 128 + 60L * children.size();
    }

    @Override
    public ByteBuffer encode() {
      NumberList out = new NumberList();
      out.add(1);
      out.add(children.size());
      long previous = 0;
      for (Child child : children) {
        out.add(child.start - previous);
        child.page.encode(out);
        previous = child.start;
      }
      return out.encode();
    }
  }

  /**
   * All versions of a range of blocks, sorted by their first block.
   *
   * @param rows the block, count, line, number and position of each version
   */
  record Leaf(long[] rows) implements IndexPage {
    static final Leaf EMPTY = new Leaf(new long[0]);

    private static final int FIELDS = 5;

    static Leaf of(List<Version> versions) {
      long[] rows = new long[versions.size() * FIELDS];
      int at = 0;
      for (Version version : versions) {
        rows[at++] = version.block();
        rows[at++] = version.count();
        rows[at++] = version.epoch().line();
        rows[at++] = version.epoch().number();
        rows[at++] = version.position();
      }
      return new Leaf(rows);
    }

    List<Version> versions() {
      return versions(0, Long.MAX_VALUE);
    }

    /** The versions that overlap a range, cut to it. */
    List<Version> versions(long from, long to) {
      List<Version> found = new ArrayList<>();
      for (int at = 0; at < rows.length && rows[at] < to; at += FIELDS) {
        if (rows[at] + rows[at + 1] > from) {
          Epoch epoch = Epoch.of((int) rows[at + 2], (int) rows[at + 3]);
          found.add(
              new Version(rows[at], (int) rows[at + 1], epoch, new LanePosition(rows[at + 4]))
                  .clip(from, to));
        }
      }
      return found;
    }

    /** The data that an epoch sees in a range, in address order. */
    List<Version> visible(long from, long to, Lineage.Ancestry ancestry) {
      List<Version> candidates = versions(from, to);
      candidates.removeIf(version -> !ancestry.contains(version.epoch()));
      List<Version> visible = new ArrayList<>();
      Overlaps.forEach(
          candidates,
          (start, end, stack) -> {
            if (stack.getLast().hasData()) {
              append(visible, stack.getLast().clip(start, end));
            }
          });
      return visible;
    }

    private static void append(List<Version> versions, Version next) {
      if (!versions.isEmpty() && versions.getLast().isContinuedBy(next)) {
        versions.add(versions.removeLast().extendedBy(next));
      } else {
        versions.add(next);
      }
    }

    @Override
    public long memoryBytes() {
      return 128 + (long) Long.BYTES * rows.length;
    }

    @Override
    public ByteBuffer encode() {
      NumberList out = new NumberList();
      out.add(0);
      out.add(rows.length / FIELDS);
      for (int i = 0; i < rows.length; i++) {
        out.add(rows[i] - (i < FIELDS ? 0 : rows[i - FIELDS]));
      }
      return out.encode();
    }
  }
}
