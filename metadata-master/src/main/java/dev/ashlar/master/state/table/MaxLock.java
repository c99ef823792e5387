package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;

/** The value of MAX_LOCK: the leader's settings, for the locks that the state machine starts. */
public record MaxLock(long termMs, long limitedTermMs) {
  public static MaxLock of(Tables t) {
    return t.getOrDefault(
        MaxLock.class, Table.MAX_LOCK.key(), new MaxLock(Long.MAX_VALUE, Long.MAX_VALUE));
  }

  public void store(Changes c) {
    c.put(Table.MAX_LOCK.key(), this);
  }
}
