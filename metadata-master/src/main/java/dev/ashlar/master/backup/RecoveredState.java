package dev.ashlar.master.backup;

import dev.ashlar.linux.LocalFiles;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.raft.RaftSettings;
import dev.ashlar.master.state.MetadataState;
import dev.ashlar.master.state.cluster.HistoryTable;
import dev.ashlar.master.state.cluster.Roster;
import dev.ashlar.master.state.table.Encoding;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.Applied;
import dev.ashlar.master.store.EnvironmentFaults;
import dev.ashlar.master.store.LmdbStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.master.store.StoreException;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.job.ProgressMeter;
import dev.ashlar.protocol.message.RecoveryReply.BackupInfo;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A state of the metadata that a recovery could use, read from a surviving master's directory or
 * from a backup. It lives in a scratch store, which closing deletes. Not thread-safe.
 */
public final class RecoveredState implements AutoCloseable {
  private static final String ACCEPT_FOLLOWS = ", to be accepted at once";

  private final Path scratch;
  private final LmdbStore store;
  private final BackupInfo info;
  private final StatePosition position;

  /**
   * @param origin counts in place of the store's position if that was restored and never accepted,
   *     because the elections of read-only masters add no changes
   */
  private RecoveredState(Path scratch, LmdbStore store, Optional<StatePosition> origin) {
    this.scratch = scratch;
    this.store = store;
    try (ReadTxn txn = store.read()) {
      info = BackupPages.describe(txn);
      HistoryTable history = new HistoryTable(SnapshotView.tables(txn));
      long timeline = history.recovery().firstChunk();
      HistoryTable.Position restored = history.restoredFrom();
      position =
          history.recovery().restored()
              ? origin.orElse(
                  new StatePosition(timeline, 0, restored == null ? 0 : restored.index()))
              : new StatePosition(timeline, info.term(), info.index());
    }
  }

  /**
   * Reads the directory of a master that has stopped or has no leader; see {@link
   * SurvivingDirectory}. Returns null if it has no usable state.
   */
  public static @Nullable RecoveredState ofDirectory(
      Path dir, Path scratch, ProgressMeter progress, Consumer<String> damage) throws IOException {
    LocalFiles.delete(scratch);
    try {
      LocalFiles.createPrivateDirectory(scratch);
      SurvivingDirectory survivor = new SurvivingDirectory(dir, progress, damage);
      Optional<StatePosition> origin = survivor.origin();
      RecoveredState state = new RecoveredState(scratch, survivor.read(scratch), origin);
      if (state.info.cluster() != 0) {
        return state;
      }
      state.close();
    } catch (IOException | StoreException e) {
      LocalFiles.discard(scratch);
      if (EnvironmentFaults.caused(e)
          || (e instanceof AshlarException known && known.code() == ErrorCode.NO_SPACE)) {
        throw new AshlarException(
            ErrorCode.UNAVAILABLE, "Cannot copy " + dir + " to " + scratch + ": " + e, e);
      }
      damage.accept(String.valueOf(e.getMessage()));
    }
    return null;
  }

  /** Checks a backup file, and returns the position of its state. */
  public static StatePosition positionOf(Path backup, ProgressMeter progress) throws IOException {
    byte[] key = Keys.Table.RECOVERY.key();
    long[] timeline = {0};
    BackupInfo end =
        BackupFile.read(
            backup,
            page ->
                page.rows().stream()
                    .filter(row -> Arrays.equals(row.key(), key))
                    .map(row -> Encoding.decode(HistoryTable.RecoveryRow.class, row.value()))
                    .forEach(row -> timeline[0] = row.firstChunk()),
            _ -> {},
            progress);
    return new StatePosition(timeline[0], end.term(), end.index());
  }

  public static RecoveredState ofBackup(Path backup, Path scratch, ProgressMeter progress)
      throws IOException {
    LocalFiles.delete(scratch);
    LocalFiles.createPrivateDirectory(scratch);
    LmdbStore store = null;
    try {
      store = new LmdbStore(scratch, RaftSettings.DEFAULT.mapSizeBytes());
      Replay replay = new Replay(store);
      BackupInfo end = BackupFile.read(backup, replay::add, replay::apply, progress);
      try (WriteTxn txn = store.write()) {
        txn.setApplied(new Applied(end.term(), end.index()));
        txn.commit();
      }
      RecoveredState state = new RecoveredState(scratch, store, Optional.empty());
      store = null;
      return state;
    } catch (StoreException e) {
      throw cannotWrite(scratch, e);
    } finally {
      if (store != null) {
        store.close();
        LocalFiles.discard(scratch);
      }
    }
  }

  private static AshlarException cannotWrite(Path dir, StoreException e) {
    return new AshlarException(
        ErrorCode.UNAVAILABLE, "Cannot restore into " + dir + ": " + e.getMessage(), e);
  }

  public BackupInfo info() {
    return info;
  }

  public StatePosition position() {
    return position;
  }

  public Topology topology() {
    return read(Topology::load);
  }

  /** The members, as far as the metadata lists them. */
  public List<Roster.MasterRow> masters() {
    return read(Roster::all).stream().filter(row -> !row.retired()).toList();
  }

  /** See {@link HistoryTable#checkpointsUntil}. */
  public long checkpointsUntil(HistoryTable.Stamp stamp) {
    return read(tables -> new HistoryTable(tables).checkpointsUntil(stamp));
  }

  private <T> T read(Function<Tables, T> query) {
    try (ReadTxn txn = store.read()) {
      return query.apply(SnapshotView.tables(txn));
    }
  }

  /**
   * Fills an empty directory for a new master.
   *
   * @param acceptFollows whether the caller accepts the state as soon as the master runs
   */
  public void writeTo(Path dir, boolean acceptFollows, ProgressMeter progress) throws IOException {
    writeTo(dir, ", at " + position + (acceptFollows ? ACCEPT_FOLLOWS : ""), progress);
  }

  /** See {@link #writeTo} and {@link RestoredDirectory#pendingBackup}. */
  public static boolean acceptFollows(String pendingBackup) {
    return pendingBackup.endsWith(ACCEPT_FOLLOWS);
  }

  /**
   * @param suffix of the text that identifies the state
   */
  void writeTo(Path dir, String suffix, ProgressMeter progress) throws IOException {
    try {
      try (WriteTxn txn = store.write()) {
        MetadataState.markRestored(txn, info.timeMs(), position.index());
        txn.setApplied(new Applied(info.term(), info.index()));
        txn.commit();
      }
      RestoredDirectory.write(
          store,
          "the backup of cluster %x at log index %d (%s)%s"
              .formatted(info.cluster(), info.index(), Instant.ofEpochMilli(info.timeMs()), suffix),
          dir,
          progress);
    } catch (StoreException e) {
      throw cannotWrite(dir, e);
    }
  }

  @Override
  public void close() {
    store.close();
    LocalFiles.discard(scratch);
  }

  /** Restores a backup into a new or empty directory. */
  public static void restore(Path backup, Path dir) throws IOException {
    ProgressMeter progress = ProgressMeter.unobserved();
    RestoredDirectory.prepare(dir);
    try (RecoveredState state =
        ofBackup(backup, RestoredDirectory.scratchDirectory(dir), progress)) {
      state.writeTo(dir, "", progress);
    }
  }
}
