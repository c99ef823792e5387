package dev.ashlar.master.placement;

import dev.ashlar.protocol.Policy;
import java.util.ArrayList;
import java.util.List;

/**
 * The other disks of a placement group, seen from one of its slots.
 *
 * <p>The <i>crowding</i> of a candidate disk counts the neighbors in its domain and, less
 * significantly, those on its host. Moving a slot to a disk with lower crowding lowers the group's
 * sum of squared block counts per domain, or else per host. That sum is convex and hosts nest in
 * domains, so a group that no single move improves has the most even spread possible.
 */
final class Neighbors {
  private static final int DOMAIN_WEIGHT = Policy.MAX_WIDTH * Policy.MAX_WIDTH;

  private final List<DiskLoad> disks = new ArrayList<>();

  void add(DiskLoad disk) {
    disks.add(disk);
  }

  boolean contains(DiskLoad disk) {
    return disks.contains(disk);
  }

  int crowding(DiskLoad candidate) {
    int crowding = minCrowding(candidate.domain);
    for (DiskLoad disk : disks) {
      crowding += disk.host == candidate.host ? 1 : 0;
    }
    return crowding;
  }

  /** A lower bound for the crowding of every disk in a domain. */
  int minCrowding(int domain) {
    int crowding = 0;
    for (DiskLoad disk : disks) {
      crowding += disk.domain == domain ? DOMAIN_WEIGHT : 0;
    }
    return crowding;
  }
}
