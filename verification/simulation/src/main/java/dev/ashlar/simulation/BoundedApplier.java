package dev.ashlar.simulation;

import dev.ashlar.master.raft.LogApplier;
import dev.ashlar.master.server.EmbeddedMaster;
import dev.ashlar.master.state.MetadataState;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.ReadMeter;
import dev.ashlar.master.store.CountingTxn;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;

/**
 * Checks that the master does bounded work per Raft log entry. It applies each command under a
 * given work budget, and fails if it touches more rows than the budget and its own size allow.
 */
final class BoundedApplier implements LogApplier {
  private static final int ROWS_PER_UNIT = 48;
  private static final int ROWS_PER_BYTE = 8;
  private static final int FIXED_ROWS = 256;

  private final int budget;
  private final LogApplier real;

  BoundedApplier(int budget) {
    this.budget = budget;
    real = EmbeddedMaster.applier(new MetadataState(budget));
  }

  /** Most seeds get a budget so small that ordinary commands take several entries. */
  static int budgetFor(long seed) {
    return switch (Math.floorMod(seed, 5)) {
      case 0 -> Changes.ENTRY_BUDGET;
      case 1 -> 4;
      default -> 16;
    };
  }

  @Override
  public byte[] apply(WriteTxn txn, long timeNs, byte[] command) {
    CountingTxn counting = new CountingTxn(txn);
    byte[] reply = real.apply(counting, timeNs, command);
    if (counting.rows() > limit(budget, command)) {
      LogCommand decoded = decode(command);
      // These commands have always had a page size of their own.
      boolean paged =
          decoded instanceof ContentLogCommand.PurgeFiles
              || decoded instanceof ContentLogCommand.Migrate
              || decoded instanceof LogCommand.ComputeDigests;
      // Cleanup after a snapshot is deleted searches all older snapshots for one directory.
      boolean cleanup = decoded.equals(new ContentLogCommand.Continue(Continuation.Owner.NONE));
      long limit =
          limit(paged ? Changes.ENTRY_BUDGET : budget, command)
              + (cleanup ? (long) ReadMeter.MAX_ROWS_PER_UNIT * budget : 0);
      if (counting.rows() > limit) {
        throw new Violation(
            "One entry touched "
                + counting.rows()
                + " rows with a budget of "
                + budget
                + ": "
                + decoded);
      }
    }
    return reply;
  }

  private static long limit(int units, byte[] command) {
    return FIXED_ROWS + (long) ROWS_PER_UNIT * units + (long) ROWS_PER_BYTE * command.length;
  }

  private static LogCommand decode(byte[] command) {
    try {
      return RecordCodec.decodeTagged(LogCommand.class, command);
    } catch (DecodeException e) {
      throw new Violation("A committed command cannot be read", e);
    }
  }
}
