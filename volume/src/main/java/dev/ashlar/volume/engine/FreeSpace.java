package dev.ashlar.volume.engine;

/**
 * The space of a cluster, in bytes of data under the policy of one volume.
 *
 * @param freeBytes available to ordinary writes
 * @param freeWithReserveBytes available to writes that may use the compaction reserve
 */
public record FreeSpace(long capacityBytes, long freeBytes, long freeWithReserveBytes) {}
