package dev.ashlar.master.backup;

import dev.ashlar.linux.AtomicFile;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.master.raft.RaftSetup;
import dev.ashlar.master.raft.snapshot.InitialSnapshot;
import dev.ashlar.master.store.LmdbStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.job.ProgressMeter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/**
 * A master directory made from a backup. It has no identity or vote, so restored masters form a new
 * Raft group under any names and addresses, and can never vote together with the old ones.
 */
public final class RestoredDirectory {
  static final String READY = "restored";

  /** A complete newer state from another master, which is about to replace {@link #READY}. */
  static final String FETCHED = "fetched";

  private static final String PARTIAL = "restoring";
  private static final String SCRATCH = "downloaded-backup";
  static final String ID_FILE = "backup-id";

  private RestoredDirectory() {}

  /**
   * Whether a directory has no metadata, or only an interrupted restore. Unreadable ones have some.
   */
  public static boolean isEmpty(Path dir) {
    try {
      requireEmpty(dir);
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /** Refuses a directory that holds anything but an interrupted restore. */
  public static void requireEmpty(Path dir) throws IOException {
    if (Files.notExists(dir)) {
      return;
    }
    try (Stream<Path> entries = Files.list(dir)) {
      if (entries.anyMatch(
          e -> !e.endsWith(PARTIAL) && !e.endsWith(SCRATCH) && !e.endsWith("lost+found"))) {
        throw new AshlarException(
            ErrorCode.NOT_EMPTY,
            dir
                + " is not empty, and a restore never overwrites anything: give another --dir. 'ashlar recover' and 'ashlar metadata recover --from' use a surviving directory");
      }
    }
  }

  /** A place for the temporary files of a restore into this directory. The caller deletes it. */
  public static Path scratchDirectory(Path dir) {
    return dir.resolve(SCRATCH);
  }

  static void write(LmdbStore store, String id, Path dir, ProgressMeter progress)
      throws IOException {
    requireEmpty(dir);
    Path partial = dir.resolve(PARTIAL);
    LocalFiles.delete(partial);
    LocalFiles.createPrivateDirectory(dir);
    LocalFiles.createPrivateDirectory(partial);
    InitialSnapshot.write(store, partial, progress);
    LocalFiles.sync(Files.writeString(partial.resolve(ID_FILE), id));
    AtomicFile.install(partial, dir.resolve(READY));
    LocalFiles.syncParent(dir);
  }

  /** Names the backup that awaits the first start of this directory; empty if there is none. */
  public static String pendingBackup(Path dir) throws AshlarException {
    if (Files.exists(dir.resolve(PARTIAL))
        || (Files.exists(dir.resolve(SCRATCH))
            && Files.notExists(dir.resolve(READY))
            && Files.notExists(dir.resolve(FETCHED)))) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "The restore into "
              + dir
              + " did not finish: run 'ashlar metadata restore' or 'recover' again");
    }
    Path ready = dir.resolve(READY);
    try {
      if (Files.exists(dir.resolve(FETCHED))) {
        LocalFiles.delete(ready);
        AtomicFile.rename(dir.resolve(FETCHED), ready);
      }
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
        LocalFiles.delete(scratchDirectory(setup.dir()));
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

  /** Refuses a directory that is in use, and marks it as incomplete. */
  static void prepare(Path dir) throws IOException {
    requireEmpty(dir);
    LocalFiles.delete(dir.resolve(PARTIAL));
    Files.createDirectories(dir.resolve(PARTIAL));
  }
}
