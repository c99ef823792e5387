package dev.ashlar.volume.keeper;

import dev.ashlar.protocol.AshlarException;

/** Tells what a failure in the maintenance of a store means. */
final class Failures {
  private Failures() {}

  /** Whether a failure may only mean that a command, a writer or a deletion was not in step. */
  static boolean isRace(AshlarException e) {
    return switch (e.code()) {
      case NOT_FOUND, EXISTS, CONFLICT, LEASE_LOST, NO_SPACE -> true;
      default -> false;
    };
  }

  /** Whether one log is to blame, so that the others need not wait for it. */
  static boolean isBadLog(AshlarException e) {
    return switch (e.code()) {
      case CORRUPT, DATA_LOST, INVALID, TOO_LARGE, UNSUPPORTED_VERSION, VERSION_GONE -> true;
      default -> false;
    };
  }
}
