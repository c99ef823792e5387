package dev.ashlar.master.healing;

import java.util.Map;

/**
 * The progress of block moves for drains and rebalancing, as opposed to rebuilds after a failure.
 *
 * @param unevenBlocks blocks known to need a move for a better spread
 * @param unevenWithoutSpace groups that stay uneven for lack of free space
 * @param pendingBlocks blocks left in the drain and rebalancing moves that have started
 * @param blockedDrains by disk, why its drain cannot continue
 */
public record Movement(
    long unevenBlocks,
    int unevenWithoutSpace,
    long pendingBlocks,
    long pendingBytes,
    Map<Long, String> blockedDrains) {
  public static final Movement NONE = new Movement(0, 0, 0, 0, Map.of());
}
