package dev.ashlar.master.placement;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * A disk as it will be once all replacements in progress have finished. Updated by {@link
 * DiskLoads}.
 */
final class DiskLoad {
  final long id;

  /** Number of its failure domain. */
  final int domain;

  /** Number of its host. */
  final int host;

  /** The space that Ashlar can use on it, at least 1. */
  final double capacity;

  /** Whether it may receive slots: it is writable and not draining. */
  final boolean eligible;

  /** The slots that it had when planning began. */
  final List<Slot> slots = new ArrayList<>();

  final Map<String, Integer> slotsByPolicy = new HashMap<>();
  long bytes;

  /** Free space above the floor of the {@link ClientShare} that no replacement has reserved. */
  long free;

  /** The bytes that replacements have yet to write to it. */
  long incoming;

  DiskLoad(long id, int domain, int host, long capacity, long free, boolean eligible) {
    this.id = id;
    this.domain = domain;
    this.host = host;
    this.capacity = (double) Math.max(1, capacity);
    this.free = free;
    this.eligible = eligible;
  }

  double fill() {
    return fillWith(0);
  }

  double fillWith(long moreBytes) {
    return (double) (bytes + moreBytes) / capacity;
  }

  int slotCount(String policy) {
    return slotsByPolicy.getOrDefault(policy, 0);
  }

  boolean fits(Slot slot) {
    return free >= slot.spaceNeeded();
  }
}
