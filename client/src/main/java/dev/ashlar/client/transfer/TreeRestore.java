package dev.ashlar.client.transfer;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.DirectoryQuotas;
import dev.ashlar.client.Paths;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.diff.PathDifferences;
import dev.ashlar.client.diff.TreeDifferences;
import dev.ashlar.client.tree.NameLookups;
import dev.ashlar.client.tree.RemovalCheck;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.client.tree.TreeDeleter;
import dev.ashlar.client.tree.TreeLock;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ClusterDirectories;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeReply.Snapshot;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Returns a live tree to one of its snapshots, by undoing the differences. Data is cloned, never
 * copied. It is not atomic; after an interruption, run it again.
 */
public final class TreeRestore {
  /** Starts the name of the snapshot that keeps what a restore replaces. */
  public static final String SAFETY_PREFIX = "before-restore-";

  private final AshlarFileSystem fs;
  private final World world;
  private final TreeLock lock;
  private final Snapshot snapshot;

  public TreeRestore(AshlarFileSystem fs, World world, TreeLock lock, Snapshot snapshot) {
    this.fs = fs;
    this.world = world;
    this.lock = lock;
    this.snapshot = snapshot;
  }

  /**
   * Restores a snapshot, except for the cluster's own directories in it. Refuses a result that does
   * not fit into a quota. If only a concurrent change makes it so, the restore undoes its work.
   *
   * @param path the names that lead to the part to restore; empty for everything
   * @param onSafety receives the safety snapshot before anything is changed
   * @param notices receives a message for each quota and schedule that is restored or cannot be
   */
  public static void restore(
      AshlarFileSystem fs,
      World world,
      Snapshot snapshot,
      List<String> path,
      Consumer<Snapshot> onSafety,
      Consumer<String> notices)
      throws IOException {
    try (Snapshots.Hold _ = fs.snapshots().pin(snapshot)) {
      restorePinned(fs, world, snapshot, path, onSafety, notices);
    }
  }

  private static void restorePinned(
      AshlarFileSystem fs,
      World world,
      Snapshot snapshot,
      List<String> path,
      Consumer<Snapshot> onSafety,
      Consumer<String> notices)
      throws IOException {
    String whole = Paths.normalize(Subtrees.child(snapshot.path(), String.join("/", path)));
    String volumes = volumePath(fs) + "/";
    if ((whole + "/").startsWith(volumes)) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "Volumes are restored one by one: use "
              + ShellWords.command("ashlar volume rollback NAME@%s", snapshot.name())
              + " or 'ashlar volume clone'");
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
      new RemovalCheck(fs).requirePart(snapshot.directory(), snapshot.root(), skipped);
    } else if (live.size() == path.size() && live.getLast().attr().isDirectory()) {
      long old = wanted.getLast().attr().inode();
      new RemovalCheck(fs)
          .requirePart(
              live.getLast().attr().inode(),
              SnapshotIds.inode(old) == live.getLast().attr().inode() ? old : 0,
              skipped);
    }

    SideRoles roles = SideRoles.of(fs, snapshot.directory());
    if (!path.isEmpty() || !roles.undoesTransfer(snapshot.name())) {
      roles.requireNoCopy();
    }
    boolean expiring = isExpiring(fs, snapshot);
    try (Snapshots.Hold _ = holdIf(expiring, fs, snapshot);
        TreeLock lock = new TreeLock(fs, snapshot.directory())) {
      TreeRestore restorer = new TreeRestore(fs, world, lock, snapshot);
      restorer.requireFit(path, skipped);
      restorer.restoreOrUndo(path, skipped, expiring, onSafety, notices);
      fs.guard()
          .snapshot(snapshot)
          .run(() -> restorer.restoreSettings(path, live.size(), skipped, notices));
      if (path.isEmpty()) {
        // Last, because its marker may be the snapshot that is restored.
        forgetInterrupted(fs, snapshot.directory());
      }
    }
  }

  private static boolean isExpiring(AshlarFileSystem fs, Snapshot snapshot) throws AshlarException {
    return fs.snapshots().safetySnapshots(snapshot.directory()).stream()
        .anyMatch(each -> each.snapshot().id() == snapshot.id());
  }

  /** A snapshot that expires must not give way in the middle of a restore that reads it. */
  private static Snapshots.Hold holdIf(boolean expiring, AshlarFileSystem fs, Snapshot snapshot)
      throws AshlarException {
    return expiring
        ? fs.snapshots().holdWhileOpen(snapshot.directory(), snapshot.name())
        : () -> {};
  }

  /** Returns a copy to an earlier round if it differs, under the lock of its promotion. */
  public static void revertCopy(
      AshlarFileSystem fs, World world, TreeLock lock, Snapshot round, Consumer<String> notices)
      throws IOException {
    if (PathDifferences.firstChange(fs, round, round.directory()) != null) {
      TreeRestore restorer = new TreeRestore(fs, world, lock, round);
      Snapshot safety = restorer.takeSafety();
      notices.accept(
          "It returns to the last complete round; " + safety.name() + " keeps the previous state");
      restorer.restoreAll(safety);
    }
  }

  private void requireFit(List<String> path, Predicate<String> skipped) throws IOException {
    Part part = part(snapshot.directory(), path);
    TransferCheck check = new TransferCheck(fs, world, part.top);
    TransferCheck.Records records = sink -> part.send(TreeSender.outline(fs, world, sink), skipped);
    if (check.isNeeded() && check.add(part.top, records)) {
      check.requireFit();
    }
  }

  /**
   * @param expiring whether the snapshot of the state before shall expire, as the restored one does
   */
  private void restoreOrUndo(
      List<String> path,
      Predicate<String> skipped,
      boolean expiring,
      Consumer<Snapshot> onSafety,
      Consumer<String> notices)
      throws IOException {
    try (Overdraft overdraft = Overdraft.forRestore(fs, snapshot.directory())) {
      Snapshot safety = expiring ? takeExpiringSafety() : takeSafety();
      Snapshot undone = null;
      try (Snapshots.Hold _ = holdIf(expiring, fs, safety)) {
        onSafety.accept(safety);
        if (expiring) {
          notices.accept(
              safety.name()
                  + " is a safety snapshot: it expires in a week, or sooner if space is short. Copy from it whatever you still need");
        }
        try {
          restorePart(safety, path, skipped, TransferMode.RESTORE, notices);
          overdraft.requireFit();
        } catch (AshlarException e) {
          if (DirectoryQuotas.isExceeded(e) && overdraft.isOpen()) {
            undone = new TreeRestore(fs, world, lock, safety).undo(path, skipped);
            notices.accept(
                "The restore was undone. In place of "
                    + safety.name()
                    + ", "
                    + undone.name()
                    + " now has its result, and anything that others wrote meanwhile");
          }
          throw e;
        }
      } finally {
        if (undone != null) {
          var _ =
              Calls.attempt(
                  () -> fs.snapshots().delete(safety), ErrorCode.CONFLICT, ErrorCode.PERMISSION);
        }
      }
    }
  }

  private void restorePart(
      Snapshot safety,
      List<String> path,
      Predicate<String> skipped,
      TransferMode mode,
      Consumer<String> notices)
      throws IOException {
    Part part;
    try (Snapshots.Hold _ = fs.snapshots().pin(safety)) {
      part = part(safety.root(), path);
    }
    try (Snapshots.Hold _ = fs.snapshots().pin(snapshot);
        TreeEditor editor = new TreeEditor(fs, lock.posix(), world, part.top, safety, mode);
        TreeSender sender = new TreeSender(fs, world, editor, editor)) {
      sender.skip(skipped, notices);
      part.records.visit(sender);
      if (editor.keptPrivate() > 0) {
        notices.accept(
            "Public access was not restored for "
                + editor.keptPrivate()
                + " of the buckets and objects: an S3 client can set their policies and ACLs again");
      }
    }
  }

  /**
   * Reverts a failed restore to this safety snapshot. Returns a snapshot of the state that it
   * replaced.
   */
  private Snapshot undo(List<String> path, Predicate<String> skipped) throws IOException {
    Snapshot failed = takeSafety();
    List<MasterReply.Entry> before = follow(fs, snapshot.root(), path);
    boolean leadsOn = before.isEmpty() || before.getLast().attr().isDirectory();
    if (before.size() == path.size() || !leadsOn) {
      restorePart(failed, path.subList(0, before.size()), skipped, TransferMode.REVERT, _ -> {});
    } else { // the restore has created the next name
      long parent = before.isEmpty() ? snapshot.root() : before.getLast().attr().inode();
      String created = path.get(before.size());
      Attr found = NameLookups.find(fs, SnapshotIds.inode(parent), created);
      if (found != null && !found.isDirectory()) {
        fs.guard()
            .named(SnapshotIds.inode(parent), created, found.inode())
            .run(() -> fs.unlink(SnapshotIds.inode(parent), created));
      } else if (found != null) {
        new TreeDeleter(fs, world, true).delete(SnapshotIds.inode(parent), created, found);
      }
    }
    return failed;
  }

  /**
   * Restores the quotas and schedules of the path, and of the parents that the restore created.
   *
   * @param existed how many names of the path existed before
   */
  private void restoreSettings(
      List<String> path, int existed, Predicate<String> skipped, Consumer<String> notices)
      throws AshlarException {
    List<TreeReply.FrozenSettings> settings = fs.snapshots().settings(snapshot.root());
    for (TreeReply.FrozenSettings old : settings) {
      List<String> names =
          Stream.of(old.path().split("/", -1)).filter(name -> !name.isEmpty()).toList();
      int common = Math.min(names.size(), path.size());
      if (names.size() < Math.min(path.size(), existed + 1)
          || !names.subList(0, common).equals(path.subList(0, common))
          || skipped.test("/" + String.join("/", names.subList(common, names.size())))) {
        continue;
      }
      List<MasterReply.Entry> live = follow(fs, snapshot.directory(), names);
      if (live.size() == names.size() && (live.isEmpty() || live.getLast().attr().isDirectory())) {
        new SettingsRestorer(fs, snapshot, notices)
            .restore(
                live.isEmpty() ? snapshot.directory() : live.getLast().attr().inode(),
                Paths.normalize(snapshot.path() + old.path()),
                old);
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

  /** Returns the entries of the longest existing prefix of a path. Follows no symbolic link. */
  private static List<MasterReply.Entry> follow(AshlarFileSystem fs, long root, List<String> path)
      throws AshlarException {
    List<MasterReply.Entry> found = new ArrayList<>();
    for (String name : path) {
      Attr next =
          found.isEmpty() || found.getLast().attr().isDirectory()
              ? NameLookups.find(fs, found.isEmpty() ? root : found.getLast().attr().inode(), name)
              : null;
      if (next == null) {
        break;
      }
      found.add(new MasterReply.Entry(name, next));
    }
    return found;
  }

  public Snapshot takeSafety() throws AshlarException {
    return fs.snapshots().create(snapshot.directory(), unusedSafetyName());
  }

  /** Falls back to an ordinary snapshot if the cluster has no room for one that expires. */
  private Snapshot takeExpiringSafety() throws AshlarException {
    // Its effect is unknown, and restores are no routine.
    Snapshot taken =
        Calls.orNull(
            () -> fs.snapshots().createSafetySnapshot(snapshot.directory(), SAFETY_PREFIX, 0, 0, 0),
            ErrorCode.TOO_LARGE);
    return taken == null ? takeSafety() : taken;
  }

  private String unusedSafetyName() throws AshlarException {
    List<String> taken =
        fs.snapshots().listWithSafetySnapshots(snapshot.directory()).stream()
            .map(Snapshot::name)
            .toList();
    return SnapshotNames.unused(SAFETY_PREFIX, world.wallMs(), taken);
  }

  /** Restores everything, including volumes, which must be detached. */
  public void restoreAll(Snapshot safety) throws IOException {
    try (Overdraft _ = Overdraft.forRestore(fs, snapshot.directory())) {
      restorePart(safety, List.of(), _ -> false, TransferMode.REVERT, _ -> {});
    }
  }

  /**
   * @param top the directory of the present state to which the records refer
   */
  private record Part(long top, Snapshots.Visitor<TreeSender> records) {
    /** Closes the sender. */
    void send(TreeSender sender, Predicate<String> skipped) throws IOException {
      try (sender) {
        sender.skip(skipped);
        records.visit(sender);
      }
    }
  }

  /**
   * @param root the present state of the directory, live or in a snapshot
   */
  private Part part(long root, List<String> path) throws AshlarException {
    if (path.isEmpty()) {
      return new Part(root, sender -> sender.sendTree(root, snapshot.root()));
    }
    List<MasterReply.Entry> wanted = follow(fs, snapshot.root(), path);
    List<MasterReply.Entry> present = follow(fs, root, path);
    Attr target = wanted.getLast().attr();
    Attr now = present.size() == wanted.size() ? present.getLast().attr() : null;
    if (now != null && now.isDirectory() && TreeDifferences.isSameInode(now, target)) {
      return new Part(now.inode(), sender -> sender.sendTree(now.inode(), target.inode()));
    }
    int kept =
        (int)
            present.stream()
                .limit(wanted.size() - 1)
                .takeWhile(entry -> entry.attr().isDirectory())
                .count();
    return new Part(
        kept == 0 ? root : present.get(kept - 1).attr().inode(),
        sender ->
            sender.sendEntry(
                kept < present.size() ? present.get(kept).attr() : null,
                wanted.subList(kept, wanted.size() - 1),
                wanted.getLast()));
  }

  /** Keeps an interrupted transfer from being resumed after its work was replaced. */
  private static void forgetInterrupted(AshlarFileSystem fs, long directory)
      throws AshlarException {
    for (Snapshot left : fs.snapshots().list(directory)) {
      if (left.name().equals(ReceiveMarker.NAME)) {
        fs.snapshots().delete(left);
      }
    }
  }
}
