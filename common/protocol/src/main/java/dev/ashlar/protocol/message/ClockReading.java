package dev.ashlar.protocol.message;

/**
 * A leader's reading of the clocks, which advances the time by which snapshot locks expire. Clients
 * send {@link #NONE}, and the leader replaces whatever they send.
 *
 * @param leader a random id of one term of leadership
 * @param monotonicMs comparable only between readings of one leader
 * @param earliestMs the earliest of the cluster's wall clocks
 * @param latestMs the latest of them
 */
public record ClockReading(long leader, long monotonicMs, long earliestMs, long latestMs) {
  public static final ClockReading NONE = new ClockReading(0, 0, 0, 0);
}
