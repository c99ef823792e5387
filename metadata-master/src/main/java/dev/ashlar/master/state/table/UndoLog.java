package dev.ashlar.master.state.table;

import dev.ashlar.master.store.WriteTxn;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The old values of the rows that a command has written, for as long as it can be refused. */
final class UndoLog {
  private record Undo(byte[] key, byte @Nullable [] value) {}

  private final WriteTxn txn;
  private final List<Undo> rows = new ArrayList<>();
  private boolean accepted;

  UndoLog(WriteTxn txn) {
    this.txn = txn;
  }

  /** Saves a row before it is written. One that is known to be new needs no lookup. */
  void remember(byte[] key, boolean isNew) {
    if (!accepted) {
      rows.add(new Undo(key, isNew ? null : txn.get(key)));
    }
  }

  void accept() {
    accepted = true;
    rows.clear();
  }

  boolean isAccepted() {
    return accepted;
  }

  void rollBack() {
    if (accepted) {
      throw new IllegalStateException("A command was refused after it had been accepted");
    }
    for (Undo old : rows.reversed()) {
      if (old.value == null) {
        txn.delete(old.key);
      } else {
        txn.put(old.key, old.value);
      }
    }
  }
}
