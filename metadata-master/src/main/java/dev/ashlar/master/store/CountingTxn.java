package dev.ashlar.master.store;

import org.jspecify.annotations.Nullable;

/** Counts the rows that are read, written or deleted through a transaction, to verify bounds. */
public final class CountingTxn implements WriteTxn {
  private final WriteTxn txn;
  private long rows;

  public CountingTxn(WriteTxn txn) {
    this.txn = txn;
  }

  public long rows() {
    return rows;
  }

  @Override
  public byte @Nullable [] get(byte[] key) {
    rows++;
    return txn.get(key);
  }

  @Override
  public void scan(byte[] from, byte @Nullable [] toExclusive, Visitor visitor) {
    rows++;
    txn.scan(
        from,
        toExclusive,
        (key, value) -> {
          rows++;
          return visitor.visit(key, value);
        });
  }

  @Override
  public void put(byte[] key, byte[] value) {
    rows++;
    txn.put(key, value);
  }

  @Override
  public void delete(byte[] key) {
    rows++;
    txn.delete(key);
  }

  @Override
  public Applied applied() {
    return txn.applied();
  }

  @Override
  public void setApplied(Applied position) {
    txn.setApplied(position);
  }

  @Override
  public void commit() {
    txn.commit();
  }

  @Override
  public void close() {
    txn.close();
  }
}
