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
 * Removes the {@link SafetySnapshots} that have expired, and one after the other while space is
 * short. Only the duty thread may call {@link #run}; {@link #canFreeSpace} is thread-safe.
 */
public final class SafetySnapshotExpiry {
  /** How long writers wait for the space of a removed snapshot to reach the deletion queue. */
  private static final long FREEING_NS = Duration.ofSeconds(20).toNanos();

  /** The time in which one removal can end a shortage that no writer has met yet. */
  private static final long PAUSE_NS = Duration.ofMinutes(1).toNanos();

  /** The same while a writer waits. */
  private static final long SHORT_PAUSE_NS = Duration.ofSeconds(2).toNanos();

  private static final int MAX_PER_ENTRY = 16;

  private final Metadata metadata;
  private final LongSupplier trustedMs;
  private final Consumer<String> events;

  /** Whether a write to the SSDs, or any other, has found no space since the last removal. */
  private volatile boolean ssdsWanted;

  private volatile boolean disksWanted;
  private volatile long gaveWayNs;

  SafetySnapshotExpiry(Metadata metadata, LongSupplier trustedMs, Consumer<String> events) {
    this.metadata = metadata;
    this.trustedMs = trustedMs;
    this.events = events;
    gaveWayNs = metadata.world().nanoTime() - PAUSE_NS;
  }

  /** Records a write that found no space. Returns whether it should wait for snapshots to go. */
  boolean canFreeSpace(boolean onSsds) {
    boolean any = !removable(onSsds).isEmpty();
    if (any && onSsds) {
      ssdsWanted = true;
    } else if (any) {
      disksWanted = true;
    }
    return any || metadata.world().nanoTime() - gaveWayNs < FREEING_NS;
  }

  /**
   * Those that nothing holds. For the SSDs, only those of directories that keep their files there.
   */
  private List<SafetySnapshots.Row> removable(boolean onSsds) {
    return metadata.read(t ->
        SafetySnapshots.all(t).stream()
            .filter(row -> SafetySnapshots.isRemovable(t, row))
            .filter(row ->
                !onSsds
                    || Inodes.policyFor(t, SafetySnapshots.snapshot(t, row).directory(), "").ssd())
            .toList());
  }

  void run(BooleanSupplier shortOfSpace) {
    boolean wanted = disksWanted || ssdsWanted;
    List<SafetySnapshots.Row> rows = removable(ssdsWanted && !disksWanted);
    if (rows.isEmpty()) {
      disksWanted = false;
      ssdsWanted = false;
      return;
    }
    long sinceNs = metadata.world().nanoTime() - gaveWayNs;
    if (wanted ? sinceNs >= SHORT_PAUSE_NS : sinceNs >= PAUSE_NS && shortOfSpace.getAsBoolean()) {
      disksWanted = false;
      ssdsWanted = false;
      gaveWayNs = metadata.world().nanoTime();
      // The data of a young one may not be counted yet, so those without any go too, but last.
      SafetySnapshots.Row victim =
          metadata.read(t ->
              rows.stream().filter(row -> keepsData(t, row)).findFirst().orElse(rows.getFirst()));
      metadata
          .read(t -> name(t, victim))
          .ifPresent(name ->
              events.accept("Removed the safety snapshot " + name + ", because space is short"));
      drop(List.of(victim));
    } else {
      long nowMs = trustedMs.getAsLong();
      drop(rows.stream().filter(row -> row.expiresMs() <= nowMs).limit(MAX_PER_ENTRY).toList());
    }
  }

  private static boolean keepsData(Tables t, SafetySnapshots.Row row) {
    SnapshotRow snapshot = SnapshotRow.byId(t, row.id());
    return snapshot != null && snapshot.heldBytes() > 0;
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
