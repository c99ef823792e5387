package dev.ashlar.protocol.message;

import java.util.List;

/**
 * The state of a background job or a duty of the leader. Times are in ms since 1970 by the runner's
 * clock, and 0 means never.
 *
 * @param runner the process that runs the job
 * @param running whether a round is in progress
 * @param failing whether the last round has failed, as a whole or for any item
 */
public record JobStatus(
    String name,
    String runner,
    boolean running,
    boolean failing,
    long rounds,
    List<Count> progress,
    long lastSuccessMs,
    long lastErrorMs,
    String lastError) {
  /** One measure of progress, such as {@code chunks_left}. */
  public record Count(String name, long value) {}
}
