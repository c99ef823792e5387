package dev.ashlar.replication;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.access.VolumeFiles;
import dev.ashlar.protocol.internal.ClusterDirectories;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeReply.Snapshot;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import org.jspecify.annotations.NullMarked;

/**
 * Returns a live tree to one of its snapshots, by undoing the differences. Data is cloned, never
 * copied. It is not atomic; after an interruption, run it again.
 */
@NullMarked
public final class Restorer {
  /** Starts the name of the snapshot that keeps what a restore replaces. */
  public static final String SAFETY_PREFIX = "before-restore-";

  private final AshlarFileSystem fs;
  private final World world;
  private final TreeLock lock;
  private final Snapshot snapshot;

  Restorer(AshlarFileSystem fs, World world, TreeLock lock, Snapshot snapshot) {
    this.fs = fs;
    this.world = world;
    this.lock = lock;
    this.snapshot = snapshot;
  }

  /**
   * Restores a snapshot, except for the cluster's own directories in it.
   *
   * @param path the names that lead to the part to restore; empty for everything
   * @param onSafety receives the safety snapshot before anything is changed
   */
  public static void restore(
      AshlarFileSystem fs,
      World world,
      Snapshot snapshot,
      List<String> path,
      Consumer<Snapshot> onSafety)
      throws IOException {
    String whole = Paths.normalize(Subtrees.child(snapshot.path(), String.join("/", path)));
    String volumes = volumePath(fs) + "/";
    if ((whole + "/").startsWith(volumes)) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "Volumes are restored one by one: use 'ashlar volume rollback NAME@"
              + snapshot.name()
              + "' or 'ashlar volume clone'");
    }
    if (ClusterDirectories.closedLength(whole) > 0
        && !whole.startsWith(ClusterDirectories.CSI_CLAIMS + "/")) {
      throw new AshlarException(
          ErrorCode.INVALID,
          whole
              + " belongs to the cluster and cannot be restored, except for the files of one claim in "
              + ClusterDirectories.CSI_CLAIMS);
    }
    Predicate<String> skipped =
        ClusterDirectories.below(whole)
            .or(below -> (Paths.normalize(whole + below) + "/").startsWith(volumes));
    List<MasterReply.Entry> wanted = follow(fs, snapshot.root(), path);
    if (wanted.size() < path.size()) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND,
          String.join("/", path) + " is not in the snapshot " + snapshot.name());
    }
    List<MasterReply.Entry> live = follow(fs, snapshot.directory(), path);
    if (path.isEmpty()) {
      requireRemovable(fs, snapshot.directory(), snapshot.root(), skipped);
    } else if (live.size() == path.size() && live.getLast().attr().isDirectory()) {
      long old = wanted.getLast().attr().inode();
      requireRemovable(
          fs,
          live.getLast().attr().inode(),
          SnapshotIds.inode(old) == live.getLast().attr().inode() ? old : 0,
          skipped);
    }

    try (TreeLock lock = new TreeLock(fs, snapshot.directory())) {
      Restorer restorer = new Restorer(fs, world, lock, snapshot);
      Snapshot safety = restorer.takeSafety();
      onSafety.accept(safety);
      if (path.isEmpty()) {
        restorer.restoreTree(safety, safety.root(), snapshot.root(), skipped);
        TreeReceiver.forgetInterrupted(fs, snapshot.directory());
      } else {
        restorer.restorePath(safety, wanted, follow(fs, safety.root(), path), skipped);
      }
    }
  }

  /** Where the volumes are, which may be behind a symbolic link. */
  private static String volumePath(AshlarFileSystem fs) throws AshlarException {
    try {
      long directory = fs.resolve(VolumeFiles.DIRECTORY).attr().inode();
      TreeReply.Located real = fs.snapshots().locate(Attr.ROOT, directory).get(directory);
      return real == null ? VolumeFiles.DIRECTORY : real.path();
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NOT_FOUND && e.code() != ErrorCode.PERMISSION) {
        throw e;
      }
      return VolumeFiles.DIRECTORY;
    }
  }

  /**
   * Fails if a directory with snapshots, or with a quota that the caller cannot end, would have to
   * be removed.
   *
   * @param live the top of what may be removed
   * @param kept a frozen tree whose directories stay, or 0
   * @param skipped the paths below the top that stay too
   */
  static void requireRemovable(AshlarFileSystem fs, long live, long kept, Predicate<String> skipped)
      throws AshlarException {
    List<Snapshot> all = fs.snapshots().list(0);
    List<TreeReply.Quota> quotas =
        fs.featureLevel() < FeatureLevel.GUARDS ? List.of() : fs.quotas().list();
    long[] directories =
        LongStream.concat(
                all.stream().mapToLong(Snapshot::directory),
                quotas.stream().mapToLong(TreeReply.Quota::directory))
            .distinct()
            .toArray();
    Map<Long, TreeReply.Located> removed = new HashMap<>(fs.snapshots().locate(live, directories));
    removed.values().removeIf(directory -> skipped.test(directory.path()));
    if (kept != 0) {
      removed.keySet().removeAll(fs.snapshots().locate(kept, directories).keySet());
    }
    for (Snapshot snapshot : all) {
      if (removed.containsKey(snapshot.directory())) {
        throw wouldRemove(snapshot);
      }
    }
    for (TreeReply.Quota quota : quotas) {
      if (removed.containsKey(quota.directory())) {
        requireMayRemove(fs, quota);
      }
    }
  }

  /** Setting a quota to its own limits changes nothing, and needs the same right as removing it. */
  private static void requireMayRemove(AshlarFileSystem fs, TreeReply.Quota quota)
      throws AshlarException {
    try {
      fs.quotas().set(quota.directory(), quota.maxBytes(), quota.maxFiles());
    } catch (AshlarException e) {
      throw e.code() != ErrorCode.PERMISSION
          ? e
          : new AshlarException(
              ErrorCode.NOT_EMPTY,
              "This would remove "
                  + quota.path()
                  + ", which has a quota: have an admin remove that first, with 'ashlar quota rm'",
              e);
    }
  }

  static AshlarException wouldRemove(Snapshot snapshot) {
    return new AshlarException(
        ErrorCode.NOT_EMPTY,
        snapshot.path()
            + " would be removed, but has the snapshot '"
            + snapshot.name()
            + "': remove its snapshots first");
  }

  /** The entries of the longest start of a path that exists. It follows no link. */
  private static List<MasterReply.Entry> follow(AshlarFileSystem fs, long root, List<String> path)
      throws AshlarException {
    List<MasterReply.Entry> found = new ArrayList<>();
    for (String name : path) {
      Attr next =
          found.isEmpty() || found.getLast().attr().isDirectory()
              ? TreeEditor.find(fs, found.isEmpty() ? root : found.getLast().attr().inode(), name)
              : null;
      if (next == null) {
        break;
      }
      found.add(new MasterReply.Entry(name, next));
    }
    return found;
  }

  Snapshot takeSafety() throws AshlarException {
    List<String> taken =
        fs.snapshots().list(snapshot.directory()).stream().map(Snapshot::name).toList();
    return fs.snapshots()
        .create(snapshot.directory(), SnapshotNames.unused(SAFETY_PREFIX, world.wallMs(), taken));
  }

  /** Restores everything, including volumes, which must be detached. */
  void restoreAll(Snapshot safety) throws IOException {
    restoreTree(safety, safety.root(), snapshot.root(), _ -> false);
  }

  private void restoreTree(Snapshot safety, long from, long to, Predicate<String> skipped)
      throws IOException {
    try (TreeEditor editor = editor(safety, from);
        TreeSender sender = new TreeSender(fs, world, editor, editor)) {
      sender.skip(skipped);
      sender.sendTree(from, to);
    }
  }

  private TreeEditor editor(Snapshot safety, long frozen) {
    return new TreeEditor(fs, lock.posix(), world, frozen, safety.id(), TreeEditor.Mode.RESTORE);
  }

  private void restorePath(
      Snapshot safety,
      List<MasterReply.Entry> wanted,
      List<MasterReply.Entry> present,
      Predicate<String> skipped)
      throws IOException {
    Attr target = wanted.getLast().attr();
    Attr now = present.size() == wanted.size() ? present.getLast().attr() : null;
    if (now != null
        && now.isDirectory()
        && SnapshotIds.inode(now.inode()) == SnapshotIds.inode(target.inode())) {
      restoreTree(safety, now.inode(), target.inode(), skipped);
      return;
    }
    int kept =
        (int)
            present.stream()
                .limit(wanted.size() - 1)
                .takeWhile(entry -> entry.attr().isDirectory())
                .count();
    try (TreeEditor editor =
            editor(safety, kept == 0 ? safety.root() : present.get(kept - 1).attr().inode());
        TreeSender sender = new TreeSender(fs, world, editor, editor)) {
      sender.skip(skipped);
      sender.sendEntry(
          kept < present.size() ? present.get(kept).attr() : null,
          wanted.subList(kept, wanted.size() - 1),
          wanted.getLast());
    }
  }
}
