package dev.ashlar.master.raft;

import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.master.store.WriteTxn;

/** The state machine that the log is applied to. Called on the apply thread, in log order. */
public interface LogApplier {
  /**
   * Applies one command.
   *
   * @param timeNs the leader's wall clock at the proposal, ns since 1970
   * @return the reply to the proposer
   * @throws RuntimeException only for a bug or a broken store; the process then stops
   */
  byte[] apply(WriteTxn txn, long timeNs, byte[] command);

  /** Whether every master, now and later, runs a release that reads snapshot increments. */
  default boolean allowsIncrements(ReadTxn txn) {
    return false;
  }
}
