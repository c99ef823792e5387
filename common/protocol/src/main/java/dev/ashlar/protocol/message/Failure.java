package dev.ashlar.protocol.message;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;

/** The reply to a failed request. Only {@link TypedError} has a machine-readable reason. */
public sealed interface Failure extends Message permits ErrorReply, TypedError {
  ErrorCode code();

  /** A one-sentence message; for NOT_LEADER the leader's client address as host:port, or empty. */
  String detail();

  AshlarException exception();
}
