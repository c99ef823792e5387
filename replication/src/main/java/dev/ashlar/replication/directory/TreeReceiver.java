package dev.ashlar.replication.directory;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Paths;
import dev.ashlar.client.diff.PathDifferences;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.Overdraft;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.client.transfer.SideRoles;
import dev.ashlar.client.transfer.TransferMode;
import dev.ashlar.client.transfer.TreeEditor;
import dev.ashlar.client.transfer.TreeRestore;
import dev.ashlar.client.tree.NewDirectories;
import dev.ashlar.client.tree.RemovalCheck;
import dev.ashlar.client.tree.TreeLock;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply.Snapshot;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Receives one replicated snapshot into a directory. It first takes a <em>marker</em> snapshot,
 * which resolves base paths, is the rollback point on failure, and atomically becomes the new
 * snapshot at the end. After an interruption, the same transfer resumes from the marker, and any
 * other transfer rolls back to it first.
 */
public final class TreeReceiver implements Replica.Receiver {
  private final AshlarFileSystem fs;
  private final World world;
  private final String path;
  private final long directory;
  private final Change.Header header;
  private final Consumer<String> notices;
  private final TreeLock lock;

  /** The directories that this transfer has created, innermost first. */
  private final List<String> created;

  private @Nullable Snapshot marker;

  /** The safety snapshot with the changes that a forced transfer has undone, or null. */
  private @Nullable Snapshot forced;

  /** Whether those changes include a part of an interrupted transfer. */
  private boolean wasTorn;

  private @Nullable TreeEditor editor;
  private @Nullable Overdraft overdraft;

  private TreeReceiver(
      AshlarFileSystem fs,
      World world,
      String path,
      Change.Header header,
      Consumer<String> notices,
      List<String> created)
      throws AshlarException {
    this.created = created;
    this.fs = fs;
    this.world = world;
    this.path = path;
    this.header = header;
    this.notices = notices;

    directory =
        (header.base().isEmpty() ? fs.mkdirs(path, NewDirectories.MODE) : fs.resolve(path).attr())
            .inode();
    lock = new TreeLock(fs, directory);
  }

  /**
   * Checks that the directory is ready for a transfer, and begins it.
   *
   * @param force whether to undo the changes since the base, which a safety snapshot then keeps
   * @param notices receives messages for the user
   */
  public static TreeReceiver begin(
      AshlarFileSystem fs,
      World world,
      String path,
      Change.Header header,
      boolean force,
      Consumer<String> notices)
      throws IOException {
    if (header.volumeBytes() != 0) {
      throw new AshlarException(
          ErrorCode.INVALID, "This is the stream of a volume: use 'ashlar volume receive'");
    }
    List<String> missing = NewDirectories.upTo(fs, path).paths();
    TreeReceiver receiver = null;
    try {
      receiver = new TreeReceiver(fs, world, path, header, notices, missing);
      receiver.prepare(force);
      return receiver;
    } catch (IOException | RuntimeException e) {
      try (var _ = receiver) {
        removeEmpty(fs, missing);
        throw e;
      }
    }
  }

  public static boolean exists(AshlarFileSystem fs, String path) throws AshlarException {
    return Calls.attempt(() -> fs.resolve(path), ErrorCode.NOT_FOUND);
  }

  private static void removeEmpty(AshlarFileSystem fs, List<String> directories) {
    try {
      for (String directory : directories) {
        if (exists(fs, directory)) {
          fs.rmdir(fs.resolve(Paths.parent(directory)).attr().inode(), Paths.name(directory));
        }
      }
    } catch (AshlarException e) {
      // Another client uses the directory now, or the caller is already reporting an outage.
    }
  }

  /**
   * The identity of an interrupted transfer into a directory; see {@link Change.Header#transfer}.
   */
  public static OptionalLong interrupted(List<Snapshot> snapshots) {
    return snapshots.stream()
        .filter(snapshot -> snapshot.name().equals(ReceiveMarker.NAME))
        .mapToLong(Snapshot::guid)
        .findFirst();
  }

  /** Undoes an interrupted transfer for good. A safety snapshot keeps the state before. */
  public static void abandon(
      AshlarFileSystem fs, World world, TreeLock lock, String path, Consumer<String> notices)
      throws IOException {
    long directory = fs.resolve(path).attr().inode();
    Snapshot left =
        find(
            fs.snapshots().list(directory), snapshot -> snapshot.name().equals(ReceiveMarker.NAME));
    if (left == null) {
      return;
    }
    TreeRestore restorer = new TreeRestore(fs, world, lock, left);
    Snapshot safety = restorer.takeSafety();
    restorer.restoreAll(safety);
    notices.accept(
        "An unfinished round was undone; "
            + path
            + "@"
            + safety.name()
            + " keeps the previous state");
    fs.snapshots().delete(left);
  }

  private static @Nullable Snapshot find(List<Snapshot> snapshots, Predicate<Snapshot> wanted) {
    return snapshots.stream().filter(wanted).findFirst().orElse(null);
  }

  private void prepare(boolean force) throws IOException {
    List<Snapshot> snapshots = fs.snapshots().list(directory);
    Snapshot taken = find(snapshots, snapshot -> snapshot.name().equals(header.name()));
    if (header.name().equals(ReceiveMarker.NAME)
        || (taken != null && taken.guid() != header.guid())) {
      throw new AshlarException(
          ErrorCode.EXISTS,
          path
              + "@"
              + header.name()
              + " exists and is another snapshot than the one that is sent: remove it first");
    }
    if (taken != null) {
      notices.accept(path + "@" + header.name() + " was received before");
      return;
    }
    Snapshot base =
        header.base().isEmpty()
            ? null
            : find(snapshots, snapshot -> snapshot.guid() == header.baseGuid());
    if (base == null && !header.base().isEmpty()) {
      throw new AshlarException(
          ErrorCode.CONFLICT,
          "The stream has the changes since the snapshot '"
              + header.base()
              + "', which "
              + path
              + " has not received: send that first, or give --since a snapshot that both sides have");
    }
    Snapshot left = find(snapshots, snapshot -> snapshot.name().equals(ReceiveMarker.NAME));
    if (left != null && base != null && base.id() > left.id()) {
      fs.snapshots().delete(left); // this transfer starts from what that one left
      left = null;
    }
    Snapshot frozen = left == null ? createMarker() : left;
    TreeRestore restorer = base == null ? null : new TreeRestore(fs, world, lock, base);
    try {
      if (mustUndo(base, frozen, force)) {
        forced = Objects.requireNonNull(restorer).takeSafety();
      }
    } catch (AshlarException e) {
      if (left == null) {
        fs.snapshots().delete(frozen);
      }
      throw e;
    }
    boolean resumes = false;
    if (forced != null) {
      notices.accept(
          "Undoing the changes since '"
              + header.base()
              + "'; "
              + path
              + "@"
              + forced.name()
              + " keeps the previous state");
      wasTorn = left != null;
      Objects.requireNonNull(restorer).restoreAll(forced);
      fs.snapshots().delete(frozen);
      frozen = createMarker();
    } else if (left != null) {
      resumes = resumeOrUndo(left, snapshots);
      frozen = resumes ? left : createMarker();
    }
    marker = frozen;
    overdraft = Overdraft.forReceive(fs, directory, resumes);

    editor =
        new TreeEditor(
            fs,
            lock.posix(),
            world,
            frozen.root(),
            frozen,
            resumes ? TransferMode.RESUME : TransferMode.RECEIVE);
  }

  /** Whether the directory has changed since the base. Fails unless that may be undone. */
  private boolean mustUndo(@Nullable Snapshot base, Snapshot frozen, boolean force)
      throws IOException {
    String changed = PathDifferences.firstChange(fs, base, frozen.root());
    if (changed == null) {
      return false;
    }
    if (base == null) {
      throw new AshlarException(
          ErrorCode.NOT_EMPTY,
          path
              + " is not empty, and has no snapshot in common with the source: give a new or empty directory, or let 'ashlar replicate --force' compare the two and replace its content");
    }
    if (!force) {
      throw new AshlarException(
          ErrorCode.CONFLICT,
          path
              + " has changed since its snapshot '"
              + base.name()
              + "', for example "
              + changed
              + ": see 'ashlar snapshot diff'. To keep the changes, run 'ashlar promote' there unless the job was ended, and replicate in the other direction. Otherwise add --force to undo the changes");
    }
    new RemovalCheck(fs).requirePart(directory, base.root(), _ -> false);
    return true;
  }

  private Snapshot createMarker() throws AshlarException {
    return fs.snapshots()
        .create(
            new TreeCommand.CreateSnapshot(
                directory, ReceiveMarker.NAME, header.transfer(), true, 0));
  }

  /**
   * Returns whether an interrupted transfer can be resumed. If not, it is undone and its marker
   * removed.
   */
  private boolean resumeOrUndo(Snapshot left, List<Snapshot> snapshots) throws IOException {
    boolean wasUndoing =
        snapshots.stream()
            .anyMatch(each ->
                each.id() > left.id()
                    && SnapshotNames.isTimed(TreeRestore.SAFETY_PREFIX, each.name()));
    // Unless the masters have fenced the directory, others may have written to it meanwhile.
    if (!wasUndoing
        && left.guid() == header.transfer()
        && SideRoles.of(fs, directory).isReceiving()) {
      return true;
    }
    new RemovalCheck(fs).requirePart(directory, left.root(), _ -> false);
    var _ = returnTo(left, "Undoing an interrupted transfer");
    fs.snapshots().delete(left);
    return false;
  }

  /**
   * Reverts the directory to an earlier snapshot, and returns the safety snapshot.
   *
   * @param notice a message for the user, or null
   */
  private Snapshot returnTo(Snapshot earlier, @Nullable String notice) throws IOException {
    TreeRestore restorer = new TreeRestore(fs, world, lock, earlier);
    Snapshot safety = restorer.takeSafety();
    if (notice != null) {
      notices.accept(notice + "; " + path + "@" + safety.name() + " keeps the previous state");
    }
    restorer.restoreAll(safety);
    return safety;
  }

  @Override
  public void accept(Change change) throws IOException {
    if (editor == null) {
      return;
    }
    lock.check();

    editor.accept(change);
    if (change instanceof Change.End) {
      Objects.requireNonNull(overdraft).requireFit();
      long replaced = Objects.requireNonNull(marker).id();
      editor = null;
      var _ =
          fs.snapshots()
              .create(
                  new TreeCommand.CreateSnapshot(
                      directory, header.name(), header.guid(), true, replaced));
    }
  }

  @Override
  public long delivered() {
    return editor == null ? 0 : editor.delivered();
  }

  @Override
  public boolean acceptsClones() {
    return true;
  }

  @Override
  public @Nullable Destination destination() {
    return editor == null ? null : editor.destination();
  }

  @Override
  public void undo() {
    if (editor == null) {
      return;
    }
    editor.close();
    try {
      lock.check();
      Snapshot earlier = forced == null ? Objects.requireNonNull(marker) : forced;
      fs.snapshots().delete(returnTo(earlier, null));
      fs.snapshots().delete(Objects.requireNonNull(marker));
      if (wasTorn) {
        var _ = fs.snapshots().create(directory, ReceiveMarker.NAME);
      }
      if (forced != null) {
        fs.snapshots().delete(forced);
        notices.accept(path + " has its changes back");
      }
      removeEmpty(fs, created);
    } catch (IOException e) {
      notices.accept(
          path
              + " has a part of the changes, which the next receive completes or undoes: "
              + e.getMessage());
    }
  }

  @Override
  public void close() throws AshlarException {
    try (lock;
        var _ = overdraft) {
      if (editor != null) {
        editor.close();
      }
    }
  }
}
