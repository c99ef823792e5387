package dev.ashlar.client.internal.stripe;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;

/**
 * The errors of a chunk that could not be stored.
 *
 * @param name what is being written, for the user
 */
record WriteErrors(String name, Policy policy) {
  AshlarException noSpace(ChunkWrite chunk, String full) {
    return new AshlarException(
        ErrorCode.NO_SPACE,
        "No space for chunk "
            + chunk.index()
            + " of "
            + name
            + " (see 'ashlar health' for the holders of the space): "
            + full);
  }

  AshlarException tooFewServers(ChunkWrite chunk, String failures) {
    return new AshlarException(
        ErrorCode.UNAVAILABLE,
        "Too few chunk servers accepted chunk "
            + chunk.index()
            + " of "
            + name
            + " (it needs "
            + policy.minimumBlocks()
            + " blocks of "
            + policy.width()
            + "): "
            + failures
            + ". Check the servers with 'ashlar status'. If they are up, a firewall may block this host's connections to their ports, which 'ashlar doctor' tests. Then write it again");
  }

  /** The error for an abandoned chunk that is not in memory and cannot be read back either. */
  AshlarException unrecoverable(ChunkWrite chunk) {
    return dataEvicted(chunk, chunk.describeFailures());
  }

  /** The error to report if the data is not written again: NO_SPACE if full disks caused it. */
  static AshlarException finalError(AshlarException failure) {
    return failure.code() == ErrorCode.CONFLICT
            && failure.getCause() instanceof AshlarException cause
            && cause.code() == ErrorCode.NO_SPACE
        ? cause
        : failure;
  }

  /** CONFLICT tells the caller that the staged data is gone and must be written again. */
  AshlarException dataEvicted(ChunkWrite chunk, String failures) {
    String full = chunk.full();
    if (full != null) {
      return new AshlarException(
          ErrorCode.CONFLICT,
          "No space was left for "
              + name
              + " on the disks that it was being written to ("
              + full
              + "). Other disks may have space: write it again",
          noSpace(chunk, full));
    }
    return new AshlarException(
        ErrorCode.CONFLICT,
        "Too many chunk servers failed while chunk "
            + chunk.index()
            + " of "
            + name
            + " was written, and its first bytes are no longer in memory to send them elsewhere: "
            + failures
            + ". Write it again");
  }
}
