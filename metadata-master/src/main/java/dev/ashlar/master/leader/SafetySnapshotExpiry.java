package dev.ashlar.master.leader;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.snapshot.SafetyLimits;
import dev.ashlar.master.state.snapshot.SafetySnapshots;
import dev.ashlar.master.state.snapshot.SnapshotCommands;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.Tables;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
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

  /**
   * How long after an interrupted restore its snapshot gives way only to a write that has failed.
   */
  private static final long RESUME_NS = Duration.ofHours(1).toNanos();

  private static final int MAX_PER_ENTRY = 16;

  private final Metadata metadata;
  private final LongSupplier trustedMs;
  private final Consumer<String> events;

  /** Whether a write to the SSDs, or any other, has found no space since the last removal. */
  private volatile boolean ssdsWanted;

  private volatile boolean disksWanted;
  private volatile long gaveWayNs;

  /** When each snapshot was last seen in use, by its id. */
  private final Map<Long, Long> usedNs = new HashMap<>();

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

  /** The snapshots that nothing holds. For the SSDs, only those of directories with files there. */
  private List<SafetySnapshots.Row> removable(boolean onSsds) {
    return metadata.read(t ->
        SafetySnapshots.all(t).stream()
            .filter(row -> SafetySnapshots.isRemovable(t, row))
            .filter(
                row -> !onSsds || mayHaveSsdData(t, SafetySnapshots.snapshot(t, row).directory()))
            .toList());
  }

  private static boolean mayHaveSsdData(Tables t, long directory) {
    return t.inode(directory) == null || Inodes.policyFor(t, directory, "").ssd();
  }

  void run(BooleanSupplier shortOfSpace) {
    noteUse();
    boolean wanted = disksWanted || ssdsWanted;
    List<SafetySnapshots.Row> rows = removable(ssdsWanted && !disksWanted);
    if (rows.isEmpty()) {
      disksWanted = false;
      ssdsWanted = false;
      return;
    }
    long sinceNs = metadata.world().nanoTime() - gaveWayNs;
    List<SafetySnapshots.Row> unused =
        rows.stream().filter(row -> !usedNs.containsKey(row.id())).toList();
    if (wanted
        ? sinceNs >= SHORT_PAUSE_NS
        : sinceNs >= PAUSE_NS
            && metadata.read(t -> heldBytes(t, unused)) > 0
            && shortOfSpace.getAsBoolean()) {
      disksWanted = false;
      ssdsWanted = false;
      gaveWayNs = metadata.world().nanoTime();
      SafetySnapshots.Row victim =
          metadata.read(t -> chooseVictim(t, unused.isEmpty() ? rows : unused));
      metadata
          .read(t -> name(t, victim))
          .ifPresent(name ->
              events.accept("Removed the safety snapshot " + name + ", because space is short"));
      drop(List.of(victim));
    } else {
      long nowMs = trustedMs.getAsLong();
      drop(unused.stream().filter(row -> row.expiresMs() <= nowMs).limit(MAX_PER_ENTRY).toList());
    }
  }

  private void noteUse() {
    long nowNs = metadata.world().nanoTime();
    usedNs.values().removeIf(atNs -> nowNs - atNs > RESUME_NS);
    metadata.inspect(t ->
        SafetySnapshots.all(t).stream()
            .filter(row -> !SafetySnapshots.isRemovable(t, row))
            .forEach(row -> usedNs.put(row.id(), nowNs)));
  }

  /**
   * Chooses the oldest snapshot that keeps at least the average amount of data, because the removal
   * of a small one would not end the shortage. Snapshots whose data is not counted yet go last. The
   * snapshots of routine jobs go first, if they keep more than a tenth of the data.
   */
  private static SafetySnapshots.Row chooseVictim(Tables t, List<SafetySnapshots.Row> listed) {
    List<SafetySnapshots.Row> all =
        listed.stream().filter(row -> SnapshotRow.byId(t, row.id()) != null).toList();
    List<SafetySnapshots.Row> routine = new SafetyLimits(t).routine(all);
    List<SafetySnapshots.Row> rows =
        heldBytes(t, routine) > heldBytes(t, all) / 10 ? routine : listed;
    long average = Math.ceilDiv(heldBytes(t, rows), rows.size());
    return rows.stream().filter(row -> heldBytes(t, row) >= average).findFirst().orElseThrow();
  }

  private static long heldBytes(Tables t, List<SafetySnapshots.Row> rows) {
    return rows.stream().mapToLong(row -> heldBytes(t, row)).sum();
  }

  private static long heldBytes(Tables t, SafetySnapshots.Row row) {
    SnapshotRow snapshot = SnapshotRow.byId(t, row.id());
    return snapshot == null ? 0 : snapshot.heldBytes();
  }

  private static Optional<String> name(Tables t, SafetySnapshots.Row row) {
    return Optional.ofNullable(SnapshotRow.byId(t, row.id()))
        .map(snapshot -> SnapshotCommands.describe(t, snapshot).path() + "@" + snapshot.name());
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
