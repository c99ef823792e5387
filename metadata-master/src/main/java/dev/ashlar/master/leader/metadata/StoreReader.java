package dev.ashlar.master.leader.metadata;

import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.KeyValueStore;
import dev.ashlar.master.store.ReadTxn;
import java.util.function.Consumer;
import java.util.function.Function;

/** Reads the state that this master has applied, each time in a transaction of its own. */
record StoreReader(KeyValueStore store) {
  <T> T read(Function<Tables, T> query) {
    try (ReadTxn txn = store.read()) {
      return query.apply(SnapshotView.tables(txn));
    }
  }

  void inspect(Consumer<Tables> reader) {
    try (ReadTxn txn = store.read()) {
      reader.accept(SnapshotView.tables(txn));
    }
  }
}
