package dev.ashlar.cli.fsck;

import java.util.AbstractList;
import java.util.Objects;

/** A list of records in {@link ScratchSpace}, which can only grow. Thread-safe. */
final class ScratchList<T extends Record> extends AbstractList<T> {
  private final ScratchSpace scratch;
  private final Class<T> type;
  private final SparseArray addresses;
  private int size;

  ScratchList(ScratchSpace scratch, Class<T> type) {
    this.scratch = scratch;
    this.type = type;
    addresses = new SparseArray(scratch);
  }

  @Override
  public synchronized boolean add(T element) {
    addresses.set(size++, scratch.write(element));
    return true;
  }

  @Override
  public synchronized T get(int index) {
    return scratch.read(type, addresses.get(Objects.checkIndex(index, size)));
  }

  @Override
  public synchronized int size() {
    return size;
  }
}
