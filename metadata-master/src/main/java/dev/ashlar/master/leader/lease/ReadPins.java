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
 * The file versions that readers have open. A pin keeps the extents of one version of a file. Level
 * 1 has no retired extents, so a pin can also keep the blocks that the file released from some time
 * on.
 *
 * <p>This is soft state: a pin lasts one lease term unless it is renewed, and a new leader reclaims
 * nothing until readers have had a term to renew theirs. Thread-safe.
 */
public final class ReadPins {
  private final long termNs;
  private final LongSupplier clock;
  private final Map<Long, Map<Key, Pin>> pins = new HashMap<>();
  private final Map<Long, Integer> opening = new HashMap<>();
  private long completeAtNs;

  /** Identifies a pin of one file: by version, or by a log time if the reader names no version. */
  private record Key(boolean isVersion, long value) {}

  private static final class Pin {
    long untilNs;
    long keepsBlocksFromNs = Long.MAX_VALUE;

    /** The pin of the file's level-1 pack, which is renewed together with this one. */
    @Nullable Pin pack;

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
    Pin pin = renewed(inode, new Key(true, version));
    if (pin.pack != null) {
      pin.pack.untilNs = pin.untilNs;
    }
  }

  /**
   * Makes the pin of a version keep blocks too, for a cluster at level 1.
   *
   * @param pack the pack that holds the file's first bytes, or 0
   * @param fromNs log time from which released blocks stay, unless the pin has one already
   */
  public synchronized void pinBlocks(long inode, long version, long pack, long fromNs) {
    Pin pin = renewed(inode, new Key(true, version));
    if (pin.keepsBlocksFromNs == Long.MAX_VALUE) {
      pin.keepsBlocksFromNs = fromNs;
    }
    if (pack != 0) {
      pin.pack = renewedFrom(pack, Long.MIN_VALUE);
    }
  }

  /** Keeps the blocks that a file released from a log time on, for a client of level 1. */
  synchronized void pinBlocks(long inode, long fromNs) {
    var _ = renewedFrom(inode, fromNs);
  }

  /** Creates or renews a pin, and remembers that this caller has the version open. */
  public synchronized void pinFor(Caller reader, long inode, long version) {
    Pin pin = renewed(inode, new Key(true, version));
    if (pin.readers.isEmpty()) {
      pin.readers = new HashSet<>();
    }
    pin.readers.add(reader);
  }

  public synchronized boolean isPinnedBy(Caller reader, long inode, long version) {
    Pin pin = of(inode).get(new Key(true, version));
    return pin != null && pin.readers.contains(reader);
  }

  /** Whether readers have had the time to tell a new leader of their pins. */
  public synchronized boolean isComplete() {
    return clock.getAsLong() - completeAtNs >= 0;
  }

  private Pin renewedFrom(long inode, long fromNs) {
    Pin pin = renewed(inode, new Key(false, fromNs));
    pin.keepsBlocksFromNs = fromNs;
    return pin;
  }

  private Pin renewed(long inode, Key key) {
    Pin pin =
        pins.computeIfAbsent(SnapshotIds.inode(inode), _ -> new HashMap<>())
            .computeIfAbsent(key, _ -> new Pin());
    pin.untilNs = clock.getAsLong() + termNs;
    return pin;
  }

  private Map<Key, Pin> of(long inode) {
    return pins.getOrDefault(SnapshotIds.inode(inode), Map.of());
  }

  /** Whether blocks that an inode released at this log time must stay. */
  synchronized boolean keepsBlocks(long inode, long releasedNs) {
    return opening.containsKey(inode)
        || of(inode).values().stream().anyMatch(pin -> pin.keepsBlocksFromNs <= releasedNs);
  }

  /** The pinned versions of a file in ascending order, or null while they are not all known. */
  public synchronized long @Nullable [] versions(long inode) {
    if (!isComplete() || opening.containsKey(inode)) {
      return null;
    }
    return of(inode).keySet().stream()
        .filter(Key::isVersion)
        .mapToLong(Key::value)
        .sorted()
        .toArray();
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
