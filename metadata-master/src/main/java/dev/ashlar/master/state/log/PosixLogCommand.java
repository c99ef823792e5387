package dev.ashlar.master.state.log;

import dev.ashlar.protocol.codec.Tag;

/** The leader's commands on client leases. */
public sealed interface PosixLogCommand extends LogCommand.Posix {
  /** Starts the grace period of a client lease that was not renewed. */
  @Tag(3002)
  record Lapse(long clientLease) implements PosixLogCommand {}

  /** Drops holds of a lapsed client lease, so that the space of deleted files comes back. */
  @Tag(3003)
  record DropLapsedHolds(long clientLease, long[] ids) implements PosixLogCommand {}

  /** Recalls a delegation that blocks a query, or revokes it if its lease has lapsed. */
  @Tag(3004)
  record RecallDelegation(long end) implements PosixLogCommand {}

  /** Revokes a recalled delegation, unless it has committed an operation after {@code sequence}. */
  @Tag(3005)
  record RevokeDelegation(long end, long sequence) implements PosixLogCommand {}
}
