package dev.ashlar.volume.store;

import dev.ashlar.volume.log.NumberList;

/**
 * A pointer to a page in the index of a volume's store.
 *
 * @param position in blocks
 * @param newest the highest number of an epoch below the page, which lets a comparison skip it
 */
record PageRef(long position, int blocks, int newest) {
  /** Stands for a leaf without versions. */
  static final PageRef NONE = new PageRef(0, 0, 0);

  void encode(NumberList out) {
    out.add(position);
    out.add(blocks);
    out.add(newest);
  }

  static PageRef decode(NumberList in) {
    return new PageRef(in.next(), in.nextInt(), in.nextInt());
  }
}
