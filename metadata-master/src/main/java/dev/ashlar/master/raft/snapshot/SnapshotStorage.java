package dev.ashlar.master.raft.snapshot;

import dev.ashlar.linux.AtomicFile;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.master.raft.log.LogVerifier;
import dev.ashlar.master.raft.snapshot.SnapshotFiles.Snapshot;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.apache.ratis.io.MD5Hash;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.SnapshotRetentionPolicy;
import org.apache.ratis.statemachine.StateMachineStorage;
import org.apache.ratis.statemachine.impl.FileListSnapshotInfo;
import org.apache.ratis.statemachine.impl.SimpleStateMachineStorage;
import org.apache.ratis.util.MD5FileUtil;
import org.jspecify.annotations.Nullable;

/**
 * The snapshot directory. Ratis sees the newest {@link SnapshotFiles#chain} as one snapshot of
 * several files. It sends them to a follower with their stored checksums, so the follower refuses a
 * damaged file.
 */
public final class SnapshotStorage implements StateMachineStorage {
  /** Two, because the older copy may still be in transfer to a follower. */
  private static final int COPIES_KEPT = 2;

  private final Path dir;
  private volatile List<Snapshot> chain = List.of();
  private volatile @Nullable SnapshotInfo latest;

  public SnapshotStorage(Path dir) {
    this.dir = dir;
  }

  Path dir() {
    return dir;
  }

  public List<Snapshot> chain() {
    return chain;
  }

  @Override
  public void init(RaftStorage storage) throws IOException {
    load();
  }

  @Override
  public void format() {}

  @Override
  public @Nullable SnapshotInfo getLatestSnapshot() {
    return latest;
  }

  /** Reads the directory again. */
  public synchronized void load() throws IOException {
    List<Snapshot> found = SnapshotFiles.chain(SnapshotFiles.unverified(dir));
    if (SnapshotFiles.end(found) < SnapshotFiles.end(chain)) {
      // Ratis may have dropped its log up to there, or is replacing the directory right now.
      throw new IOException(dir + " no longer reaches entry " + SnapshotFiles.end(chain));
    }
    List<FileInfo> files = new ArrayList<>();
    for (Snapshot s : found) {
      files.add(new FileInfo(s.path(), MD5FileUtil.readStoredMd5ForFile(s.path().toFile())));
    }
    if (!found.isEmpty()) {
      latest = new FileListSnapshotInfo(files, found.getLast().term(), found.getLast().index());
      chain = found;
    }
  }

  /**
   * Publishes a finished copy durably. The checksum is written first, so that a visible snapshot
   * can always be verified.
   */
  synchronized Path add(Path copy, MD5Hash md5, long term, long index) throws IOException {
    Path target = dir.resolve(SimpleStateMachineStorage.getSnapshotFileName(term, index));
    MD5FileUtil.saveMD5File(target.toFile(), md5);
    AtomicFile.rename(copy, target);
    load();
    return target;
  }

  /**
   * Keeps a closed and committed log segment as an increment. Durable when it returns.
   *
   * @param work a directory on the same file system
   */
  void addIncrement(LogVerifier.Segment segment, long term, MD5Hash md5, Path work)
      throws IOException {
    Path file = Files.createDirectories(work).resolve("increment");
    Files.deleteIfExists(file);
    try {
      Files.createLink(file, segment.path());
    } catch (FileSystemException | UnsupportedOperationException noHardLinks) {
      Files.copy(segment.path(), file);
    }
    LocalFiles.sync(file);
    synchronized (this) {
      Path target = dir.resolve("increment." + segment.from() + "." + term + "_" + segment.to());
      MD5FileUtil.saveMD5File(target.toFile(), md5);
      AtomicFile.rename(file, target);
      load();
    }
  }

  /** Does nothing: Ratis calls this on its apply thread, which must not wait for deletions. */
  @Override
  public void cleanupOldSnapshots(SnapshotRetentionPolicy policy) {}

  /** Deletes all but the newest copies and their increments, and checksums without a file. */
  synchronized void deleteOld() throws IOException {
    List<Snapshot> all = SnapshotFiles.unverified(dir);
    List<Snapshot> kept = all.stream().filter(Snapshot::full).limit(COPIES_KEPT).toList();
    for (Snapshot s : all) {
      if (!kept.isEmpty() && !kept.contains(s) && s.index() <= kept.getLast().index()) {
        Files.delete(s.path());
      }
    }
    try (DirectoryStream<Path> sums = Files.newDirectoryStream(dir, "{snapshot,increment}.*.md5")) {
      for (Path sum : sums) {
        String name = String.valueOf(sum.getFileName());
        if (Files.notExists(dir.resolve(name.substring(0, name.lastIndexOf('.'))))) {
          Files.delete(sum);
        }
      }
    }
  }
}
