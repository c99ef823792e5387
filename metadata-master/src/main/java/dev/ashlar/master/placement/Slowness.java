package dev.ashlar.master.placement;

/**
 * Why a disk is {@link Ailment#SLOW}.
 *
 * @param peerMicros the usual value among its peers of the higher of its two latencies
 * @param hangs how often it has hung lately, if that is the reason; otherwise 0
 */
public record Slowness(long peerMicros, int hangs) {}
