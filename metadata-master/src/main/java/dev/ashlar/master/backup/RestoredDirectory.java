package dev.ashlar.master.backup;

import dev.ashlar.linux.AtomicFile;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.master.raft.RaftSettings;
import dev.ashlar.master.raft.RaftSetup;
import dev.ashlar.master.raft.snapshot.InitialSnapshot;
import dev.ashlar.master.state.HistoryTable;
import dev.ashlar.master.store.Applied;
import dev.ashlar.master.store.LmdbStore;
import dev.ashlar.master.store.StoreException;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.RecoveryReply.BackupInfo;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.stream.Stream;

/**
 * A master directory made from a backup. It has no identity or vote, so restored masters form a new
 * Raft group under any names and addresses, and can never vote together with the old ones.
 */
public final class RestoredDirectory {
  private static final String READY = "restored";
  private static final String PARTIAL = "restoring";
  private static final String DOWNLOAD = "downloaded-backup";
  private static final String ID_FILE = "backup-id";

  private RestoredDirectory() {}

  /** Refuses a directory that holds anything but an interrupted restore. */
  public static void requireEmpty(Path dir) throws IOException {
    if (Files.notExists(dir)) {
      return;
    }
    try (Stream<Path> entries = Files.list(dir)) {
      if (entries.anyMatch(
          e -> !e.endsWith(PARTIAL) && !e.endsWith(DOWNLOAD) && !e.endsWith("lost+found"))) {
        throw new AshlarException(
            ErrorCode.NOT_EMPTY,
            dir
                + " is not empty, and a restore never overwrites anything: stop its master and move the directory aside, or give another --dir");
      }
    }
  }

  /** A temporary file for a backup that is about to be restored. The caller deletes it. */
  public static Path scratchFile(Path dir) throws IOException {
    return Files.createDirectories(dir).resolve(DOWNLOAD);
  }

  /** Restores a backup into a new or empty directory. */
  public static void create(Path backup, Path dir) throws IOException {
    requireEmpty(dir);
    Path partial = dir.resolve(PARTIAL);
    Path scratch = partial.resolve("store");
    LocalFiles.delete(partial);
    try (LmdbStore store = new LmdbStore(scratch, RaftSettings.DEFAULT.mapSizeBytes())) {
      BackupInfo info = load(backup, store);
      InitialSnapshot.write(store, partial);
      LocalFiles.sync(
          Files.writeString(
              partial.resolve(ID_FILE),
              "the backup of cluster "
                  + Long.toHexString(info.cluster())
                  + " at log index "
                  + info.index()
                  + " ("
                  + Instant.ofEpochMilli(info.timeMs())
                  + ")"));
    } catch (StoreException e) {
      throw new AshlarException(
          ErrorCode.UNAVAILABLE, "Cannot restore into " + dir + ": " + e.getMessage(), e);
    } finally {
      LocalFiles.discard(scratch);
    }
    AtomicFile.install(partial, dir.resolve(READY));
    LocalFiles.syncParent(dir);
  }

  private static BackupInfo load(Path backup, LmdbStore store) throws IOException {
    Replay replay = new Replay(store);
    BackupInfo info = BackupFile.read(backup, replay::add, replay::apply);
    try (WriteTxn txn = store.write()) {
      HistoryTable.markRestored(txn, info.timeMs(), info.index());
      txn.setApplied(new Applied(info.term(), info.index()));
      txn.commit();
    }
    return info;
  }

  /** Names the backup that awaits the first start of this directory; empty if there is none. */
  public static String pendingBackup(Path dir) throws AshlarException {
    if (Files.exists(dir.resolve(PARTIAL))
        || (Files.exists(dir.resolve(DOWNLOAD)) && Files.notExists(dir.resolve(READY)))) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "The restore into "
              + dir
              + " did not finish: run 'ashlar metadata restore' or 'recover' again");
    }
    Path ready = dir.resolve(READY);
    try {
      return Files.exists(ready) ? Files.readString(ready.resolve(ID_FILE)) : "";
    } catch (IOException e) {
      throw unusable(dir, e);
    }
  }

  /** Hands a pending backup to Raft. Does nothing if there is none. */
  public static void install(RaftSetup setup) throws AshlarException {
    Path ready = setup.dir().resolve(READY);
    try {
      if (Files.exists(ready)) {
        InitialSnapshot.install(ready, setup);
      }
    } catch (IOException e) {
      throw unusable(setup.dir(), e);
    }
  }

  private static AshlarException unusable(Path dir, IOException e) {
    return new AshlarException(
        ErrorCode.UNAVAILABLE,
        "Cannot use the restored metadata in "
            + dir
            + " ("
            + e
            + "): check that it belongs to the user who runs the master",
        e);
  }
}
