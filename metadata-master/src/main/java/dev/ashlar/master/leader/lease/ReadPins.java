package dev.ashlar.master.leader.lease;

import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.access.Caller;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The file versions that readers have open. A pin keeps the extents of one version of a file.
 *
 * <p>This is soft state: a pin lasts one lease term unless it is renewed, and a new leader reclaims
 * nothing until readers have had a term to renew theirs. Thread-safe.
 */
public final class ReadPins {
  private final long termNs;
  private final LongSupplier clock;
  private final Map<Long, Map<Long, Pin>> pins = new HashMap<>();
  private final Map<Long, Integer> opening = new HashMap<>();
  private long completeAtNs;

  private static final class Pin {
    long untilNs;

    /** The restricted callers that opened this version. */
    Set<Caller> readers = Set.of();
  }

  public ReadPins(long termNs, LongSupplier clock) {
    this.termNs = termNs;
    this.clock = clock;
    completeAtNs = clock.getAsLong() + termNs;
  }

  /** Protects every version of a file until {@link #endOpen}, while a reader learns its version. */
  public synchronized void beginOpen(long inode) {
    opening.merge(SnapshotIds.inode(inode), 1, Integer::sum);
  }

  public synchronized void endOpen(long inode) {
    opening.computeIfPresent(SnapshotIds.inode(inode), (_, count) -> count == 1 ? null : count - 1);
  }

  /** Creates or renews a pin. */
  public synchronized void pin(long inode, long version) {
    var _ = renewed(inode, version);
  }

  /** Creates or renews a pin, and remembers that this caller has the version open. */
  public synchronized void pinFor(Caller reader, long inode, long version) {
    Pin pin = renewed(inode, version);
    if (pin.readers.isEmpty()) {
      pin.readers = new HashSet<>();
    }
    pin.readers.add(reader);
  }

  public synchronized boolean isPinnedBy(Caller reader, long inode, long version) {
    Pin pin = of(inode).get(version);
    return pin != null && pin.readers.contains(reader);
  }

  /** Whether readers have had the time to tell a new leader of their pins. */
  public synchronized boolean isComplete() {
    return clock.getAsLong() - completeAtNs >= 0;
  }

  private Pin renewed(long inode, long version) {
    Pin pin =
        pins.computeIfAbsent(SnapshotIds.inode(inode), _ -> new HashMap<>())
            .computeIfAbsent(version, _ -> new Pin());
    pin.untilNs = clock.getAsLong() + termNs;
    return pin;
  }

  private Map<Long, Pin> of(long inode) {
    return pins.getOrDefault(SnapshotIds.inode(inode), Map.of());
  }

  /** The pinned versions of a file in ascending order, or null while they are not all known. */
  public synchronized long @Nullable [] versions(long inode) {
    if (!isComplete() || opening.containsKey(inode)) {
      return null;
    }
    return of(inode).keySet().stream().mapToLong(Long::longValue).sorted().toArray();
  }

  /** Drops the pins that were not renewed. */
  public synchronized void expire() {
    long now = clock.getAsLong();
    pins.values().forEach(file -> file.values().removeIf(pin -> now - pin.untilNs >= 0));
    pins.values().removeIf(Map::isEmpty);
  }

  /** Extends all deadlines after this process was paused and could not receive renewals. */
  synchronized void paused(long ns) {
    long latest = clock.getAsLong() + termNs;
    completeAtNs = Math.min(completeAtNs + ns, latest);
    pins.values()
        .forEach(
            file -> file.values().forEach(pin -> pin.untilNs = Math.min(pin.untilNs + ns, latest)));
  }
}
