package dev.ashlar.hadoop;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.BucketView;
import dev.ashlar.client.Guard;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.VolumeGuard;
import dev.ashlar.client.tree.TreeDeleter;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import org.apache.hadoop.fs.FileAlreadyExistsException;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.ParentNotDirectoryException;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.PathIsNotEmptyDirectoryException;
import org.apache.hadoop.fs.RemoteIterator;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.util.functional.RemoteIterators;
import org.jspecify.annotations.Nullable;

/** Finds, lists, renames and deletes by Hadoop's rules. All paths are absolute. Thread-safe. */
final class Names {
  static final long BLOCK_BYTES = 128 << 20;
  private static final int PAGE = 1_000;

  private final AshlarFileSystem fs;
  private final DeletedTrees deleted;
  private final VolumeGuard volumes;

  /** The names of owners that take precedence over the host's. */
  private final Map<Integer, String> owners;

  Names(AshlarFileSystem fs, Map<Integer, String> owners) {
    this.fs = fs;
    this.owners = owners;
    deleted = new DeletedTrees(fs, new TreeDeleter(fs, RealWorld.INSTANCE));
    volumes = new VolumeGuard(fs);
  }

  static String text(Path path) {
    return path.toUri().getPath();
  }

  private MasterReply.@Nullable Resolved find(Path path, boolean follow) throws AshlarException {
    return Calls.orNull(
        () -> fs.resolve(text(path), follow), ErrorCode.NOT_FOUND, ErrorCode.NOT_DIRECTORY);
  }

  private MasterReply.Resolved existing(Path path, boolean follow) throws IOException {
    MasterReply.Resolved found = find(path, follow);
    if (found == null) {
      throw new FileNotFoundException("File does not exist: " + path);
    }
    return found;
  }

  Attr attr(Path path) throws IOException {
    return existing(path, true).attr();
  }

  boolean isDirectory(Path path) throws AshlarException {
    MasterReply.Resolved found = find(path, true);
    return found != null && found.attr().isDirectory();
  }

  Attr changeableFile(Path path) throws IOException {
    MasterReply.Resolved found = existing(path, true);
    if (found.attr().isDirectory()) {
      throw new FileNotFoundException("Path is not a file: " + path);
    }
    volumes.check(found.parent(), found.name());
    return found.attr();
  }

  long parent(Path path) throws IOException {
    Attr parent = attr(path.getParent());
    if (!parent.isDirectory()) {
      throw new ParentNotDirectoryException(path.getParent() + " is not a directory");
    }
    return parent.inode();
  }

  /** Files count as erasure-coded, so that Hadoop neither sets nor awaits their replication. */
  FileStatus status(Path path, Attr attr) {
    return new FileStatus(
        attr.isDirectory() ? 0 : attr.size(),
        attr.isDirectory(),
        1,
        BLOCK_BYTES,
        TimeUnit.NANOSECONDS.toMillis(attr.modifiedNs()),
        TimeUnit.NANOSECONDS.toMillis(attr.accessedNs()),
        new FsPermission((short) (attr.mode() & 01777)),
        owners.containsKey(attr.uid()) ? owners.get(attr.uid()) : Accounts.USERS.name(attr.uid()),
        Accounts.GROUPS.name(attr.gid()),
        null,
        path,
        FileStatus.attributes(false, false, !attr.isDirectory(), false));
  }

  /** Fetches a page at a time. */
  RemoteIterator<FileStatus> list(Path path) throws IOException {
    Attr top = attr(path);
    if (!top.isDirectory()) {
      return RemoteIterators.remoteIteratorFromSingleton(status(path, top));
    }
    Snapshots.Watch watch = Errors.get(path, () -> fs.snapshots().watch(top.inode()));
    return new RemoteIterator<>() {
      private final Queue<FileStatus> page = new ArrayDeque<>();
      private @Nullable String after = "";

      @Override
      public boolean hasNext() throws IOException {
        while (page.isEmpty() && after != null) {
          String from = after;
          MasterReply.Entries entries =
              Errors.get(
                  path,
                  () ->
                      new BucketView(fs)
                          .page(top.inode(), from, name -> fs.readdir(top.inode(), name, PAGE)));
          Errors.run(path, watch::confirm);
          for (MasterReply.Entry entry : entries.entries()) {
            Errors.run(path, () -> show(path, top.inode(), entry).ifPresent(page::add));
          }
          after = entries.more() ? entries.entries().getLast().name() : null;
        }
        return !page.isEmpty();
      }

      @Override
      public FileStatus next() throws IOException {
        var _ = hasNext();
        return page.remove();
      }
    };
  }

  /** A symbolic link appears as its target, if that exists. */
  private Optional<FileStatus> show(Path directory, long inode, MasterReply.Entry entry)
      throws AshlarException {
    if (DeletedTrees.isHidden(entry)) {
      deleted.purgeIfOwnAndOld(inode, entry);
      return Optional.empty();
    }
    Path path = new Path(directory, new Path(null, null, "./" + entry.name()));
    return entry.attr().type() == FileType.SYMLINK
        ? Optional.ofNullable(find(path, true)).map(target -> status(path, target.attr()))
        : Optional.of(status(path, entry.attr()));
  }

  /** Returns false where HDFS does. */
  boolean rename(Path source, Path target) throws IOException {
    MasterReply.Resolved from = find(source, false);
    if (from == null || source.isRoot()) {
      return false;
    }
    MasterReply.Resolved existing = find(target, true);
    Path to =
        existing != null && existing.attr().isDirectory()
            ? new Path(target, new Path(null, null, "./" + source.getName()))
            : target;
    if (to.equals(source)) {
      return true;
    }
    MasterReply.Resolved parent = find(to.getParent(), true);
    return parent != null
        && Calls.attempt(
            () -> move(from, parent.attr().inode(), to.getName(), false),
            ErrorCode.NOT_FOUND,
            ErrorCode.NOT_DIRECTORY,
            ErrorCode.EXISTS,
            ErrorCode.INVALID);
  }

  /** Renames to exactly this path, and throws instead of returning false. */
  void renameExactly(Path source, Path target, boolean overwrite) throws IOException {
    MasterReply.Resolved from = existing(source, false);
    if (source.isRoot() || target.isRoot()) {
      throw new IOException("Cannot rename " + source + " to " + target + ": one is the root");
    }
    if (source.equals(target)) {
      throw new FileAlreadyExistsException("The source and the target are both " + source);
    }
    move(from, parent(target), target.getName(), overwrite);
  }

  private void move(MasterReply.Resolved from, long parent, String name, boolean overwrite)
      throws AshlarException {
    volumes.check(from.parent(), from.name());
    volumes.check(parent, name);
    change(from, () -> fs.rename(from.parent(), from.name(), parent, name, !overwrite, false));
  }

  /** Fails with NOT_FOUND if the object has lost its name, even if another one has that now. */
  private void change(MasterReply.Resolved found, Guard.Action<AshlarException> step)
      throws AshlarException {
    if (!guard(found).attempt(step)) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND, "'" + found.name() + "' was removed or replaced meanwhile");
    }
  }

  private Guard guard(MasterReply.Resolved found) {
    return fs.guard().named(found.parent(), found.name(), found.attr().inode());
  }

  boolean delete(Path path, boolean recursive) throws IOException {
    MasterReply.Resolved found = find(path, false);
    if (found == null) {
      MasterReply.Resolved parent = recursive ? find(path.getParent(), true) : null;
      if (parent != null && parent.attr().isDirectory()) {
        // This may repeat a delete that was interrupted.
        deleted.purgeOwn(parent.attr().inode());
      }
      return false;
    }
    boolean directory = found.attr().isDirectory();
    if (directory && !recursive && list(path).hasNext()) {
      throw new PathIsNotEmptyDirectoryException(path.toString());
    }
    if (path.isRoot()) {
      return false;
    }
    volumes.check(found.parent(), found.name());
    try {
      if (!directory) {
        guard(found).run(() -> fs.unlink(found.parent(), found.name()));
      } else if (recursive && found.attr().size() > 0) {
        deleted.delete(found);
      } else {
        deleteEmpty(found, recursive);
      }
      return true;
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.NOT_EMPTY && recursive) {
        throw new IOException(path + ": " + e.getMessage(), e);
      }
      if (e.reason() != ErrorReason.TARGET_CHANGED && !e.isMissing(found.parent())) {
        throw e;
      }
      return false;
    }
  }

  /** Deletes a file, or a link to it, unless it has been changed or replaced. */
  void deleteUnchanged(Path path, Attr expected) throws IOException {
    MasterReply.Resolved found = find(path, false);
    if (found == null
        || (found.attr().type() != FileType.SYMLINK && !same(found.attr(), expected))) {
      return;
    }
    var _ =
        guard(found).unchanged(found.attr()).attempt(() -> fs.unlink(found.parent(), found.name()));
  }

  private static boolean same(Attr a, Attr b) {
    return a.inode() == b.inode() && a.version() == b.version();
  }

  private void deleteEmpty(MasterReply.Resolved directory, boolean recursive) throws IOException {
    if (directory.attr().size() > 0) {
      deleted.purgeOwn(directory.attr().inode());
    }
    try {
      guard(directory).run(() -> fs.rmdir(directory.parent(), directory.name()));
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NOT_EMPTY || !recursive) {
        throw e;
      }
      deleted.delete(directory);
    }
  }
}
