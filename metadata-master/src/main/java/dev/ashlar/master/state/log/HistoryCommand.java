package dev.ashlar.master.state.log;

import dev.ashlar.protocol.codec.Tag;

/** The leader's commands that make a metadata rollback detectable, and recover from one. */
public sealed interface HistoryCommand extends LogCommand.History {
  /**
   * Marks a point in the history that disks can remember.
   *
   * @param leader random id of one term of leadership; Raft's term numbers repeat after a rollback
   */
  @Tag(1400)
  record Checkpoint(long leader) implements HistoryCommand {}

  /**
   * The operator gives up all changes that this metadata lacks.
   *
   * @param highestChunk the highest chunk id that any disk reported
   */
  @Tag(1401)
  record Accept(long highestChunk) implements HistoryCommand {}

  /** The operator allows deleting the blocks of the abandoned changes. */
  @Tag(1402)
  record Purge() implements HistoryCommand {}
}
