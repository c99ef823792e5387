package dev.ashlar.cli.transfer;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.LocalPaths;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.output.CountedTarget;
import dev.ashlar.cli.posix.PathCalls;
import dev.ashlar.cli.remote.FileAttributes;
import dev.ashlar.cli.remote.RemoteFiles;
import dev.ashlar.cli.walk.PathTooLongException;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.cli.walk.TreeWalk;
import dev.ashlar.client.DataRange;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.Paths;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.access.Modes;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.WritableByteChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Copies files and trees out of the cluster. A file gets its final name only after it has been
 * written and synced, and its directory is synced at the end. Not thread-safe; {@link Tasks} copy
 * the files concurrently.
 */
public final class Get implements AutoCloseable {
  private static final int MAX_PENDING_DIRECTORIES = 2048;
  private static final int RANGES_PER_PAGE = 1024;
  private static final int OWNER_ALL = 0700;
  private static final int STICKY = 01000;

  private final RemoteFiles files;
  private final VolumeLogs volumes;
  private final Tasks tasks;
  private final Progress progress;
  private final @Nullable SalvagingCopy salvaging;
  private final TemporaryFiles temporary = new TemporaryFiles();

  /** Directories that still need their mode and time, each after its subdirectories. */
  private final LinkedHashMap<Path, Pending> directories = new LinkedHashMap<>();

  /** Directories with new entries, which are not durable until the directory is synced. */
  private final Set<Path> changed = ConcurrentHashMap.newKeySet();

  private final Set<String> lostAttributes = ConcurrentHashMap.newKeySet();

  private record Pending(int mode, long modifiedNs) {}

  private record Level(Path path, int mode) {}

  private Targets targets = new Targets(List.of());
  private OwnMounts mounts = OwnMounts.NONE;

  public Get(RemoteFiles files, Tasks tasks, Progress progress) {
    this(files, tasks, progress, null);
  }

  /**
   * @param salvaging null if a file with lost bytes is to fail
   */
  public Get(RemoteFiles files, Tasks tasks, Progress progress, @Nullable SalvagingCopy salvaging) {
    this.salvaging = salvaging;
    this.files = files;
    volumes = new VolumeLogs(files);
    this.tasks = tasks;
    this.progress = progress;
  }

  /** Keeps a tree that contains its destination from being copied into itself. */
  public void avoid(OwnMounts ownMounts) {
    mounts = ownMounts;
  }

  /** Writes one file's bytes in order. */
  public void stream(String remote, WritableByteChannel target) throws IOException {
    String path = Paths.normalize(remote);
    MasterReply.Resolved found = files.resolve(path, true);
    Attr attr = found.attr();
    requireFile(attr, remote);
    volumes.requireOutside(found.parent(), path);
    progress.expect(1, attr.size());
    try (FileReader reader = reader(attr, path, true)) {
      content(reader, remote, target);
    }
    progress.file();
  }

  /**
   * Copies files, following symbolic links, and with {@code recursive} trees, keeping links, modes
   * and times.
   */
  public void copy(List<String> remotes, LocalDestination to, boolean recursive)
      throws IOException {
    targets = new Targets(remotes.stream().map(Paths::normalize).map(Paths::name).toList());
    for (String remote : remotes) {
      tasks.guard(remote, () -> copyOne(remote, to, recursive));
    }
    flush();
  }

  /** Waits for all files, then sets the attributes of completed directories and syncs new names. */
  public void flush() throws IOException {
    tasks.join();
    directories.forEach(
        (path, pending) -> tasks.guard(path.toString(), () -> setAttributes(path, pending)));
    for (Path directory : changed) {
      tasks.start(directory.toString(), () -> sync(directory));
    }
    tasks.join();
    directories.clear();
    changed.clear();
  }

  private void copyOne(String remote, LocalDestination to, boolean recursive) throws IOException {
    String path = Paths.normalize(remote);
    boolean slash = Paths.meansDirectory(remote);
    MasterReply.Resolved r = files.resolve(path, !recursive || slash);
    Attr attr = r.attr();
    if (slash && !attr.isDirectory()) {
      throw new FailedException(path + " is not a directory");
    }
    if (attr.isDirectory()) {
      if (!recursive) {
        throw new FailedException(path + " is a directory; use get -r to copy it");
      }
      if (volumes.skips(attr.inode(), path)) {
        return;
      }
      Path target =
          r.name().isEmpty() || path.endsWith("/..") ? to.path() : to.forSource(Paths.name(path));
      directory(attr, path, target, target.equals(to.path()));
      return;
    }
    volumes.requireOutside(r.parent(), path);
    if (to.mustBeDirectory() && !to.directory()) {
      throw new FailedException("There is no directory " + to.path());
    }
    entry(attr, path, to.forSource(Paths.name(path)), recursive, !to.directory());
  }

  /**
   * @param keep whether modes, times and links are preserved
   * @param typed whether the target is the operand itself; only then are local links followed
   */
  private void entry(Attr attr, String path, Path target, boolean keep, boolean typed)
      throws IOException {
    switch (attr.type()) {
      case DIRECTORY -> directory(attr, path, target, typed);
      case SYMLINK -> {
        targets.take(target);
        tasks.start(path, () -> link(attr, target, null));
      }
      case FILE -> {
        refuseSpecial(attr, path);
        targets.take(target);
        progress.expect(1, attr.size());
        tasks.start(path, () -> file(attr, path, target, keep, typed, null));
      }
      case PACK -> throw new FailedException(path + " is an internal pack, not a file");
    }
  }

  private void directory(Attr attr, String path, Path target, boolean typed) throws IOException {
    // A directory that the user named keeps its attributes, unless it is an earlier read-only copy.
    boolean untouched = typed && Files.isDirectory(target) && !isReadOnlyCopy(target, attr);
    if (untouched) {
      PartFile.removeUnresumable(target);
    }
    Level top = untouched ? new Level(target, 0) : open(target, attr);
    Predicate<TreeWalk.Node> isLoop = mounts.loopsOfDownload(path, target, progress);
    TreeWalk.Visitor<Level> visitor =
        new TreeWalk.Visitor<>() {
          @Override
          public @Nullable Level enter(TreeWalk.Node directory, Level parent) throws IOException {
            if (isLoop.test(directory)
                || volumes.skips(directory.attr().inode(), directory.path())) {
              return null;
            }
            return open(below(parent.path, directory.name()), directory.attr());
          }

          @Override
          public void entry(TreeWalk.Node entry, Level parent) throws IOException {
            if (!entry.attr().isDirectory()) {
              Get.this.entry(
                  entry.attr(), entry.path(), below(parent.path, entry.name()), true, false);
            }
          }

          @Override
          public void leave(TreeWalk.Node directory, Level local) throws IOException {
            if (!untouched || !local.equals(top)) {
              directories.putLast(
                  local.path, new Pending(local.mode, directory.attr().modifiedNs()));
            }
            if (directories.size() >= MAX_PENDING_DIRECTORIES) {
              flush();
            }
          }
        };
    TreeWalk.walk(files::listCurrent, tasks, TreeWalk.Node.root(path, attr), top, visitor);
  }

  /**
   * Prepares a directory, which is never open to more users than its source or than it was before.
   */
  private Level open(Path target, Attr source) throws IOException {
    int mode = RemoteTree.modeWithoutAcl(files, source);
    if (Files.isDirectory(target, LinkOption.NOFOLLOW_LINKS)) {
      int present = LocalAttributes.mode(target);
      mode = Modes.within(mode, present) | (present & STICKY);
      if (Modes.within(present, mode) != present) {
        LocalAttributes.setMode(target, Modes.within(present, mode));
      }
      PartFile.removeUnresumable(target);
    }
    prepareDirectory(target, mode);
    return new Level(target, mode);
  }

  private static boolean isReadOnlyCopy(Path directory, Attr source) throws IOException {
    int mode = LocalAttributes.mode(directory, LinkOption.NOFOLLOW_LINKS);
    return (mode & OWNER_ALL) != OWNER_ALL && (mode & 0777) == (source.mode() & 0777);
  }

  /** Creates a directory, or makes an existing one writable until it gets its final mode. */
  public void prepareDirectory(Path target) throws IOException {
    prepareDirectory(target, OWNER_ALL);
  }

  private void prepareDirectory(Path target, int newMode) throws IOException {
    if (Files.isDirectory(target, LinkOption.NOFOLLOW_LINKS)) {
      int mode = LocalAttributes.mode(target);
      if ((mode & OWNER_ALL) != OWNER_ALL) {
        LocalAttributes.setMode(target, mode | OWNER_ALL);
      }
    } else if (Files.isSymbolicLink(target)) {
      throw new FailedException(
          target + " is a symbolic link; refusing to copy a directory through it");
    } else if (Files.exists(target)) {
      throw new FailedException(
          target + " is in the way: cannot replace a non-directory with a directory");
    } else {
      try {
        Files.createDirectory(
            target,
            PosixFilePermissions.asFileAttribute(LocalAttributes.permissions(newMode | OWNER_ALL)));
      } catch (FileSystemException e) {
        throw RefusedNames.explain(e, target, target.resolveSibling("."));
      }
      changed.add(target.resolveSibling("."));
    }
  }

  /**
   * Resolves a remote name in a local directory. The masters allow no unsafe names, but they are
   * checked again so that a reply cannot cause path traversal.
   */
  public static Path below(Path directory, String name) throws IOException {
    if (name.isEmpty()
        || name.equals(".")
        || name.equals("..")
        || name.indexOf('/') >= 0
        || !FileNames.isByteString(name)) {
      throw new FailedException("'" + name + "' is not a valid local file name");
    }
    return PathTooLongException.check(directory.resolve(LocalPaths.of(name)));
  }

  /** Copies a symbolic link. Thread-safe. */
  public void link(Attr attr, Path target, @Nullable FileAttributes given) throws IOException {
    if (Files.isDirectory(target, LinkOption.NOFOLLOW_LINKS)) {
      throw new FailedException(target + " is a directory and cannot be overwritten");
    }
    String text = files.readlink(attr.inode());
    replace(
        target,
        fresh -> {
          if (!FileNames.hasEscapes(text) && Path.of(text).toString().equals(text)) {
            Files.createSymbolicLink(fresh, Path.of(text));
          } else {
            PathCalls.symlink(text, fresh); // Path drops trailing and repeated slashes
          }
          LocalAttributes.setModified(fresh, attr.modifiedNs(), target, progress);
          if (given != null) {
            apply(fresh, given);
          }
        });
  }

  /** Gives a file a further name. */
  public void hardLink(Path existing, Path target) throws IOException {
    replace(target, fresh -> Files.createLink(fresh, existing));
  }

  private interface Creator {
    void create(Path path) throws IOException;
  }

  /**
   * Creates a link under a temporary name, and renames it. A link cannot be locked, so it is
   * created again if another process has taken it for abandoned.
   */
  private void replace(Path target, Creator creator) throws IOException {
    for (boolean first = true; ; first = false) {
      Path fresh = temporary.beside(target);
      try {
        creator.create(fresh);
        publish(fresh, target);
        return;
      } catch (FileSystemException e) {
        if (!first || Files.exists(fresh, LinkOption.NOFOLLOW_LINKS)) {
          // The user has never heard of the temporary name.
          throw e.getReason() == null
              ? e
              : new FileSystemException(
                  target.toString(), null, "cannot create the link: " + e.getReason());
        }
      } finally {
        temporary.discard(fresh);
      }
    }
  }

  /** Thread-safe. */
  public void apply(Path file, FileAttributes attributes) throws IOException {
    LocalAttributes.apply(
        file,
        attributes,
        lost -> {
          if (lostAttributes.add(lost)) {
            progress.warn(
                "cannot set " + lost + " in " + file.resolveSibling("") + ", so they are left out");
          }
        });
  }

  /**
   * Copies one file. Thread-safe.
   *
   * @param given null for those of the file that it replaces, as with cp
   */
  public void file(
      Attr attr,
      String path,
      Path target,
      boolean keep,
      boolean typed,
      @Nullable FileAttributes given)
      throws IOException {
    requireFile(attr, path);
    Path file = LocalDestination.file(target, typed);
    try (FileReader reader = reader(attr, path, !keep)) {
      if (given != null && reader.attr().inode() != attr.inode()) {
        throw SourceChangedException.replaced(path);
      }
      if (file == null) {
        try (FileChannel out =
            FileChannel.open(target, StandardOpenOption.WRITE, StandardOpenOption.APPEND)) {
          content(reader, path, out);
        }
      } else {
        copyAtomically(reader, path, file, keep, given != null ? given : kept(file));
      }
    }
    progress.file();
  }

  private static @Nullable FileAttributes kept(Path file) throws IOException {
    // A file can be replaced without the permission to read it, which user.* needs.
    Predicate<String> readable =
        name -> Files.isReadable(file) ? FileAttributes.isCopied(name) : Acl.isAttribute(name);
    return Files.exists(file) && Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)
        ? FileAttributes.keptFrom(
            LocalAttributes.stat(file), LocalAttributes.xattrs(file, readable))
        : null;
  }

  private void copyAtomically(
      FileReader reader, String path, Path target, boolean keep, @Nullable FileAttributes given)
      throws IOException {
    Attr attr = reader.attr();
    // The mode is set at creation, so that the umask applies.
    int sourceMode = given == null ? RemoteTree.modeWithoutAcl(files, attr) : 0;
    int mode = sourceMode | 0600;
    // A salvaged file is not resumed: the next run would not know of its zeros.
    try (PartFile part =
        salvaging == null
            ? PartFile.open(temporary, target, attr, mode)
            : PartFile.openOnce(temporary, target, attr, mode)) {
      sparseContent(reader, path, part);
      if (keep) { // the time first: setting it needs read permission
        LocalAttributes.setModified(part.path(), attr.modifiedNs(), target, progress);
      }
      if (given != null) {
        apply(part.path(), given);
      } else if (keep) {
        LocalAttributes.setMode(part.path(), sourceMode);
      }
      part.force();
      publish(part.path(), target);
    }
  }

  /**
   * Opens a listed file. It may have been replaced since the listing, which can be minutes old in a
   * large tree; in that case it is opened by path.
   */
  private FileReader reader(Attr seen, String path, boolean followLast) throws IOException {
    return Calls.recover(
        () -> files.reader(seen.inode()),
        () -> files.reader(path, followLast),
        ErrorCode.NOT_FOUND);
  }

  private void content(FileReader reader, String path, WritableByteChannel target)
      throws IOException {
    copyRange(reader, path, new DataRange(0, reader.size()), target);
  }

  /** Writes only the data ranges that the file still lacks, so that holes stay holes. */
  private void sparseContent(FileReader reader, String path, PartFile target) throws IOException {
    long size = reader.size();
    long position = target.start();
    progress.bytes(position);
    List<DataRange> ranges;
    do {
      ranges = reader.dataRanges(position, size - position, RANGES_PER_PAGE);
      for (DataRange range : ranges) {
        progress.bytes(range.offset() - position);
        copyRange(reader, path, range, target.at(range.offset()));
        position = range.end();
      }
    } while (ranges.size() == RANGES_PER_PAGE);
    progress.bytes(size - position);
    target.finish();
  }

  private void copyRange(
      FileReader reader, String path, DataRange range, WritableByteChannel target)
      throws IOException {
    CountedTarget counted = new CountedTarget(target, progress);
    long written =
        salvaging == null
            ? reader.transferTo(range.offset(), range.length(), counted)
            : salvaging.copy(reader, path, range, counted);
    if (written != range.length()) {
      throw new FailedException(
          path
              + " ended after "
              + (range.offset() + written)
              + " of "
              + reader.size()
              + " bytes; try again");
    }
  }

  /** A copy of a FIFO, socket or device would silently be an empty file. */
  static void refuseSpecial(Attr attr, String path) throws IOException {
    if (attr.nodeType().isSpecial()) {
      throw new FailedException(path + " is a special file; copy it through a mount");
    }
  }

  private void publish(Path fresh, Path target) throws IOException {
    try {
      Files.move(
          fresh, target, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    } catch (FileSystemException e) {
      throw RefusedNames.explain(e, target, fresh);
    }
    temporary.finished(fresh);
    changed.add(target.resolveSibling("."));
  }

  private static void requireFile(Attr attr, String path) throws IOException {
    refuseSpecial(attr, path);
    if (attr.type() != FileType.FILE) {
      throw new FailedException(
          path + " is a " + (attr.isDirectory() ? "directory" : "symbolic link") + ", not a file");
    }
  }

  private static void sync(Path directory) throws IOException {
    try {
      LocalFiles.sync(directory);
    } catch (AccessDeniedException e) {
      // A directory that is writable but not readable cannot be synced.
    } catch (IOException e) {
      // File systems that cannot sync directories return EINVAL.
      if (!"Invalid argument".equals(e.getMessage())) {
        throw e;
      }
    }
  }

  private void setAttributes(Path path, Pending pending) throws IOException {
    LocalAttributes.setModified(path, pending.modifiedNs, path, progress);
    LocalAttributes.setMode(path, pending.mode);
  }

  @Override
  public void close() {
    temporary.close();
  }
}
