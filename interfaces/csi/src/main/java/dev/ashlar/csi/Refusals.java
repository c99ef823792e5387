package dev.ashlar.csi;

import dev.ashlar.cli.Program;
import dev.ashlar.client.Snapshots;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.concurrent.TimeoutException;

/** Builds the gRPC errors that the CSI specification prescribes, also from Ashlar's errors. */
final class Refusals {
  private Refusals() {}

  static StatusRuntimeException of(Status status, String message) {
    return status.withDescription(message).asRuntimeException();
  }

  static StatusRuntimeException invalid(String message) {
    return of(Status.INVALID_ARGUMENT, message);
  }

  static StatusRuntimeException notFound(String subject) {
    return of(Status.NOT_FOUND, subject + " does not exist");
  }

  static String required(String field, String value) {
    if (value.isEmpty()) {
      throw invalid("The request lacks " + field);
    }
    return value;
  }

  /** Whether a caller may assume that the call has left nothing behind. */
  static boolean isFinal(Exception failure) {
    return switch (statusOf(failure).getCode()) {
      case UNAVAILABLE, ABORTED, DEADLINE_EXCEEDED -> false;
      default -> true;
    };
  }

  static Status statusOf(Exception failure) {
    if (failure instanceof StatusRuntimeException known) {
      return known.getStatus();
    }
    if (failure.getCause() instanceof TimeoutException && !(failure instanceof AshlarException)) {
      return Status.DEADLINE_EXCEEDED.withDescription(failure.getMessage());
    }
    Status status =
        switch (failure instanceof AshlarException e ? e.code() : ErrorCode.INTERNAL) {
          case NOT_FOUND -> Status.NOT_FOUND;
          case INVALID, NAME_TOO_LONG -> Status.INVALID_ARGUMENT;
          case TOO_LARGE -> Status.OUT_OF_RANGE;
          case PERMISSION ->
              failure instanceof AshlarException e && Snapshots.isProtected(e)
                  ? Status.FAILED_PRECONDITION
                  : Status.PERMISSION_DENIED;
          case NO_SPACE -> Status.RESOURCE_EXHAUSTED;
          case EXISTS, CONFLICT -> Status.ABORTED;
          case LEASE_LOST, NOT_EMPTY, UNSUPPORTED_VERSION -> Status.FAILED_PRECONDITION;
          case INTERNAL, CORRUPT, DATA_LOST -> Status.INTERNAL;
          default -> Status.UNAVAILABLE;
        };
    return status.withDescription(Program.explain(failure));
  }
}
