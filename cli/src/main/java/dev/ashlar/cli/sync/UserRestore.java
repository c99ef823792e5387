package dev.ashlar.cli.sync;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.remote.ClusterFiles;
import dev.ashlar.cli.remote.FileAttributes;
import dev.ashlar.cli.remote.Place;
import dev.ashlar.cli.safety.SafetySnapshot;
import dev.ashlar.cli.transfer.Put;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.cli.walk.TreeWalk.Node;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.StageOptions;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.TreeReply.Snapshot;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Restores a snapshot for credentials with a uid. The masters list no differences for them, because
 * those would name the files of others. So this is a {@link Sync} from the snapshot, which clones
 * the files with the user's own permissions. The user owns everything that comes back.
 *
 * <p>It also restores a snapshot that has outlived its directory, into the one that has the path
 * now.
 *
 * @param user null for credentials without a uid, which restore the owners too
 */
public record UserRestore(
    Invocation in, AshlarFileSystem fs, @Nullable Caller user, Snapshot snapshot) {
  private static final int PARALLEL = 64;

  /** Serves as both sides of the sync. */
  static final class Tree extends ClusterSyncTree {
    private final ClusterFiles files;

    private Tree(ClusterFiles files, Tasks tasks, Progress progress) {
      super(files, new Put(files, tasks, 1, progress, StageOptions.DEFAULT), tasks);
      this.files = files;
    }

    @Override
    public boolean isOtherVersion(Node file, Node copy) {
      return file.type() == NodeType.FILE
          && (SnapshotIds.inode(file.attr().inode()) != copy.attr().inode()
              || file.attr().version() != copy.attr().version());
    }

    @Override
    public void copy(
        Node source, Node parent, String name, @Nullable Node old, FileAttributes attributes)
        throws IOException {
      Place place = claim(parent, name, old == null ? null : old.attr());
      long inode = source.attr().inode();
      if (source.type() == NodeType.SYMLINK) {
        symlink(source, parent, place, files.readlink(inode), attributes);
      } else {
        // A default retention locks the clone when it gets its name.
        long modifiedNs = source.attr().modifiedNs();
        StageOptions options =
            StageOptions.DEFAULT
                .withMode(attributes.mode())
                .withModified(modifiedNs)
                .withReplace(true);
        Attr clone = files.cloneFile(inode, place.parent(), name, options, attributes);
        if (!attributes.matches(clone) || clone.modifiedNs() != modifiedNs) {
          update(parent.child(name, clone), attributes, modifiedNs);
        }
      }
    }
  }

  /**
   * @param path the names that lead to the part to restore; empty for everything
   * @param onSafety receives the snapshot of the present state before anything is changed
   */
  public void run(List<String> path, Consumer<Snapshot> onSafety) throws IOException {
    Attr top = Calls.orNull(() -> fs.resolve(snapshot.path()).attr(), ErrorCode.NOT_FOUND);
    if (top == null || !top.isDirectory()) {
      throw new FailedException(snapshot.path() + " was removed: restore or create it first");
    }
    try (Progress progress = Progress.start("restore", in.terminal());
        Snapshots.Hold _ = fs.snapshots().pin(snapshot);
        Snapshots.Hold _ =
            top.inode() == snapshot.directory()
                ? fs.snapshots().holdWhileOpen(snapshot.directory(), snapshot.name())
                : () -> {}) {
      Tasks tasks = new Tasks(PARALLEL, sentence -> progress.say("ashlar snapshot: " + sentence));
      Tree tree = new Tree(new ClusterFiles(fs), tasks, progress);
      String frozenPath =
          Subtrees.child(snapshot.path(), SnapshotIds.DIRECTORY + "/" + snapshot.name());
      Node source = new Node(0, "", frozenPath, fs.snapshots().originalAttr(snapshot.root()));
      Node parent = new Node(0, "", snapshot.path(), top);
      Node old = parent;
      for (String name : path) {
        if (old == null || !old.attr().isDirectory()) {
          throw new FailedException(
              "There is no directory "
                  + Subtrees.child(parent.path(), source.name())
                  + ": restore or create it first");
        }
        source = source.attr().isDirectory() ? tree.lookup(source, name) : null;
        if (source == null) {
          throw new FailedException(
              String.join("/", path) + " is not in the snapshot " + snapshot.name());
        }
        parent = old;
        old = tree.lookup(parent, name);
      }
      onSafety.accept(
          keepPresent(
              old != null && old.attr().isDirectory() && source.attr().isDirectory()
                  ? old
                  : parent));
      var settings =
          new SyncSettings(
              true,
              true,
              Integer.MAX_VALUE,
              false,
              false,
              false,
              user == null,
              gid -> user == null || user.isMember(gid),
              user == null ? 07777 : 01777,
              new Filter(),
              FileList.EVERYTHING,
              _ -> false,
              _ -> false,
              _ -> {});
      var scope = new Safeguard.Scope(fs, parent, source.name(), frozenPath);
      new Sync(
              new SyncRun(
                  tree,
                  tree,
                  settings,
                  tasks,
                  progress,
                  new Counts(),
                  Safeguard.idle(in, progress, scope)))
          .run(source, parent, source.name(), old);
      if (tasks.failures() > 0) {
        throw new FailedException(
            "The restore is incomplete. Credentials without a uid can also restore the files of other users");
      }
    }
  }

  private Snapshot keepPresent(Node directory) throws IOException {
    try {
      return SafetySnapshot.take(
              fs, in, directory.attr().inode(), directory.path(), "restore", 0, 0)
          .snapshot();
    } catch (AshlarException e) {
      throw new FailedException(
          "Nothing was restored, because the present state cannot be kept (%s). Copy the files from %s instead"
              .formatted(
                  Program.explain(e), Subtrees.child(snapshot.path(), SnapshotIds.DIRECTORY)),
          e);
    }
  }
}
