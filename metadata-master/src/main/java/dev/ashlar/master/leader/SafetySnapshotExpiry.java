package dev.ashlar.master.leader;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.ContentLogCommand;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.tree.SafetySnapshots;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * Removes the {@link SafetySnapshots} that have expired, and the oldest ones while space is short.
 * Only the duty thread may call {@link #run}; {@link #canFreeSpace} is thread-safe.
 */
public final class SafetySnapshotExpiry {
  /** How long writers wait for the space of a removed snapshot to reach the deletion queue. */
  private static final long FREEING_NS = Duration.ofSeconds(20).toNanos();

  /** The time in which one removal can end a shortage that no writer has met yet. */
  private static final long PAUSE_NS = Duration.ofMinutes(1).toNanos();

  private static final int MAX_PER_ENTRY = 16;

  private final Metadata metadata;
  private final LongSupplier trustedMs;
  private final Consumer<String> events;
  private volatile boolean spaceWanted;
  private volatile long gaveWayNs;

  SafetySnapshotExpiry(Metadata metadata, LongSupplier trustedMs, Consumer<String> events) {
    this.metadata = metadata;
    this.trustedMs = trustedMs;
    this.events = events;
    gaveWayNs = metadata.world().nanoTime() - PAUSE_NS;
  }

  /** Records a write that found no space. Returns whether it should wait for snapshots to go. */
  boolean canFreeSpace() {
    boolean any = !removable().isEmpty();
    if (any) {
      spaceWanted = true;
    }
    return any || metadata.world().nanoTime() - gaveWayNs < FREEING_NS;
  }

  private List<SafetySnapshots.Row> removable() {
    return metadata.read(t ->
        SafetySnapshots.all(t).stream()
            .filter(row -> SafetySnapshots.isRemovable(t, row))
            .toList());
  }

  void run(BooleanSupplier shortOfSpace) {
    boolean wanted = spaceWanted;
    spaceWanted = false;
    List<SafetySnapshots.Row> rows = removable();
    if (rows.isEmpty()) {
      return;
    }
    long nowNs = metadata.world().nanoTime();
    if (wanted || (nowNs - gaveWayNs >= PAUSE_NS && shortOfSpace.getAsBoolean())) {
      gaveWayNs = nowNs;
      List<SafetySnapshots.Row> oldest = rows.stream().limit(wanted ? MAX_PER_ENTRY : 1).toList();
      metadata
          .read(t -> oldest.stream().flatMap(row -> name(t, row).stream()).toList())
          .forEach(name ->
              events.accept("Removed the safety snapshot " + name + ", because space is short"));
      drop(oldest);
    } else {
      long nowMs = trustedMs.getAsLong();
      drop(rows.stream().filter(row -> row.expiresMs() <= nowMs).limit(MAX_PER_ENTRY).toList());
    }
  }

  private static Optional<String> name(Tables t, SafetySnapshots.Row row) {
    return Optional.ofNullable(SnapshotRow.byId(t, row.id()))
        .map(snapshot -> Inodes.path(t, snapshot.directory()) + "@" + snapshot.name());
  }

  private void drop(List<SafetySnapshots.Row> rows) {
    if (!rows.isEmpty()) {
      var _ =
          metadata.propose(
              new ContentLogCommand.DropSafetySnapshots(
                  rows.stream().mapToLong(SafetySnapshots.Row::id).toArray()));
    }
  }
}
