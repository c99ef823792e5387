package dev.ashlar.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.LocalPaths;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.remote.Destination;
import dev.ashlar.cli.remote.FileAttributes;
import dev.ashlar.cli.remote.Place;
import dev.ashlar.cli.remote.RemoteFiles;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.cli.walk.TreeWalk;
import dev.ashlar.cli.walk.TreeWalk.Node;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.access.Modes;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply.Entry;
import dev.ashlar.protocol.message.TreeReply.Totals;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.Semaphore;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Copies local files and trees into the cluster. Each file appears atomically. Not thread-safe;
 * {@link Tasks} copy the files concurrently.
 */
public final class Put {
  /**
   * Ctrl-C also kills the writer of a pipe, which looks like a normal end of input. The commit
   * waits this long, so that the signal reaches this process first.
   */
  private static final long SIGNAL_MS = 500;

  /** An interrupted transfer of a file of this size is resumed. */
  static final long MIN_RESUMED_BYTES = 32 << 20;

  private final RemoteFiles files;
  private final Tasks tasks;
  private final Semaphore large;
  private final Progress progress;
  private final StageOptions stage;
  private RemoteTree tree;

  private OwnMounts mounts = OwnMounts.NONE;

  /** The destination of a local directory. */
  private record Level(RemoteTree.Directory target, String targetPath, Tasks.Task finish) {}

  /**
   * @param tasks limits the number of files in flight, including small ones
   * @param large limits the number of large files in flight
   * @param stage the policy of new files; mode and size come from the sources
   */
  public Put(RemoteFiles files, Tasks tasks, int large, Progress progress, StageOptions stage) {
    this.files = files;
    this.tasks = tasks;
    this.large = new Semaphore(large);
    this.progress = progress;
    this.stage = stage;
    this.tree = new RemoteTree(files, tasks, new Targets(List.of()));
  }

  /** Keeps a tree that contains its destination from being copied into itself. */
  public void avoid(OwnMounts ownMounts) {
    mounts = ownMounts;
  }

  /** Copies one stream to a name. */
  public void stream(ReadableByteChannel source, Place place) throws IOException {
    tree.claim(place);
    writeStream(source, place, stage.withMode(Modes.masked(stage.mode())), tree.kept(place));
  }

  /**
   * Copies files, following symbolic links, and with {@code recursive} trees, keeping links, modes
   * and times.
   */
  public void copy(List<String> sources, Destination to, boolean recursive) throws IOException {
    List<String> names =
        sources.stream().map(s -> Objects.toString(LocalPaths.of(s).getFileName(), "")).toList();
    Targets targets = new Targets(names);
    if (recursive || sources.size() > 1) {
      CopyForecast.require(
          files,
          sources,
          targets,
          to,
          true,
          (source, forecast) -> forecast(source, to, recursive, forecast));
    }
    tree = new RemoteTree(files, tasks, targets);
    for (String source : sources) {
      tasks.guard(source, () -> copyOne(source, to, recursive));
    }
    tree.flush();
  }

  private static void forecast(
      String typed, Destination to, boolean recursive, CopyForecast forecast) throws IOException {
    Path source = LocalPaths.of(typed);
    BasicFileAttributes a = attributes(typed, recursive);
    Attr attr = LocalAttributes.stat(a.isSymbolicLink() ? source : source.toRealPath());
    forecast.add(
        new LocalSource(),
        Node.root(LocalPaths.text(source), attr),
        isContentsOnly(source) ? "" : name(source),
        to);
  }

  private static final class LocalSource implements CopyForecast.Source {
    @Override
    public Totals charge(Node entry, boolean exact) throws IOException {
      if (!exact || entry.type() != NodeType.FILE) {
        return entry.type().isSpecial()
            ? Totals.NONE
            : new Totals(0, exact ? 0 : entry.attr().size(), 0, 1);
      }
      Path path = LocalPaths.of(entry.path());
      try (SourceFile file = new SourceFile(path, SourceFile.Stat.of(path))) {
        return new Totals(0, file.findDataBytes(), 0, 1);
      }
    }

    @Override
    public Stream<Entry> list(Node directory, Tasks tasks) throws IOException {
      return LocalListing.list(directory.path(), tasks);
    }
  }

  private static boolean isContentsOnly(Path source) {
    Path name = source.getFileName();
    return name == null || name.toString().equals(".") || name.toString().equals("..");
  }

  /** Reads the attributes of a source operand, and fails if it cannot be copied. */
  private static BasicFileAttributes attributes(String typed, boolean recursive)
      throws IOException {
    Path source = LocalPaths.of(typed);
    boolean slash = typed.endsWith("/");
    BasicFileAttributes a =
        recursive && !slash
            ? Files.readAttributes(source, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS)
            : Files.readAttributes(source, BasicFileAttributes.class);
    if (slash && !a.isDirectory()) {
      throw new FailedException(source + " is not a directory");
    }
    if (a.isDirectory() && !recursive) {
      throw new FailedException(source + " is a directory; use put -r to copy it");
    }
    return a;
  }

  private void copyOne(String typed, Destination to, boolean recursive) throws IOException {
    Path source = LocalPaths.of(typed);
    BasicFileAttributes a = attributes(typed, recursive);
    if (a.isDirectory()) {
      directoryOperand(source, to);
      return;
    }
    if (to.mustBeDirectory() && to.place() != null) {
      throw new FailedException("There is no directory " + to.place().path());
    }
    Place place = to.forSource(files, name(source));
    if (recursive) {
      file(Node.root(LocalPaths.text(source), LocalAttributes.stat(source)), place);
    } else {
      tree.claim(place);
      tasks.start(
          source.toString(),
          () -> file(source, SourceFile.Stat.of(source), place, false, tree.kept(place)));
    }
  }

  private void directoryOperand(Path source, Destination to) throws IOException {
    Node top = Node.root(LocalPaths.text(source), LocalAttributes.stat(source.toRealPath()));
    Attr directory = to.directory();
    Level level =
        isContentsOnly(source) && directory != null
            ? new Level(RemoteTree.Directory.existing(directory), to.directoryPath(), () -> {})
            : directory(top, to.place() != null ? to.place() : to.forSource(files, name(source)));
    Predicate<Node> isLoop = mounts.loopsOfUpload(top.path(), level.targetPath, progress);
    TreeWalk.Visitor<Level> visitor =
        new TreeWalk.Visitor<>() {
          @Override
          public @Nullable Level enter(Node child, Level parent) throws IOException {
            return isLoop.test(child) ? null : directory(child, place(child, parent));
          }

          @Override
          public void entry(Node child, Level parent) throws IOException {
            if (!child.attr().isDirectory()) {
              file(child, place(child, parent));
            }
          }

          @Override
          public void leave(Node child, Level own) throws IOException {
            own.finish.run(); // also an unreadable directory gets its mode and time
          }
        };
    TreeWalk.walk(tasks, top, level, (each, _) -> LocalListing.list(each.path(), tasks), visitor);
  }

  private Place place(Node child, Level parent) throws IOException {
    return tree.child(parent.target, child.name(), Place.below(parent.targetPath, child.name()));
  }

  /**
   * Copies an entry of a tree that is no directory. A symbolic link at the target is replaced, not
   * followed: an earlier put may have stored it.
   */
  private void file(Node entry, Place place) throws IOException {
    if (tasks.stopped()) {
      return;
    }
    Path source = LocalPaths.of(entry.path());
    if (entry.type() == NodeType.SYMLINK) {
      tree.claim(place);
      tasks.start(source.toString(), () -> link(entry, place));
    } else if (entry.type() == NodeType.FILE) {
      tree.claim(place);
      progress.expect(1, entry.attr().size());
      tasks.start(
          source.toString(),
          () -> file(source, SourceFile.Stat.of(source), place, true, tree.kept(place)));
    } else {
      throw new FailedException(
          source + " was skipped: it is not a regular file, directory or symbolic link");
    }
  }

  private Level directory(Node source, Place place) throws IOException {
    long modifiedNs = LocalAttributes.modifiedNs(source, progress);
    int mode = LocalAttributes.modeOfCopy(LocalPaths.of(source.path()), source.attr().mode());
    RemoteTree.Directory target = tree.openDirectory(place, mode);
    return new Level(
        target, place.path(), () -> tree.closeDirectory(target, place.path(), mode, modifiedNs));
  }

  /**
   * Copies one file. Thread-safe.
   *
   * @param keep whether it keeps its time, and its mode in spite of the umask
   * @param given null for the mode of the source
   */
  public void file(
      Path source, SourceFile.Stat seen, Place place, boolean keep, @Nullable FileAttributes given)
      throws IOException {
    boolean small = seen.size() <= ClientConfig.PACK_BYTES; // mostly waits for a batch
    if (!small) {
      large.acquireUninterruptibly(); // each holder's own calls have deadlines
    }
    try {
      SourceFile.Stat stat = small ? seen : SourceFile.Stat.of(source); // it may have waited
      if (!stat.key().equals(seen.key())) {
        throw SourceChangedException.replaced(source.toString());
      }
      contents(source, stat, place, keep, given);
    } finally {
      if (!small) {
        large.release();
      }
    }
  }

  private void contents(
      Path source, SourceFile.Stat stat, Place place, boolean keep, @Nullable FileAttributes given)
      throws IOException {
    if (!keep) {
      progress.expect(1, stat.size());
    }
    if (stat.regular()) {
      try {
        if (!Calls.attempt(
            () -> writeFile(source, stat, place, keep, given, true),
            ErrorCode.CONFLICT,
            ErrorCode.LEASE_LOST)) {
          // Disks failed or the lease ended. Nothing was published, so the file is read again.
          writeFile(source, stat, place, keep, given, false);
        }
      } catch (IOException e) {
        if (stat.size() >= MIN_RESUMED_BYTES
            && (e instanceof FailedException
                || (e instanceof AshlarException a && a.code() == ErrorCode.NO_SPACE))) {
          files.discardPart(place.parent(), place.name());
        }
        throw e;
      }
    } else {
      try (FileChannel in = FileChannel.open(source, StandardOpenOption.READ)) {
        writeStream(in, place, stage.withMode(Modes.masked(stat.mode() & 0666)), given);
      }
    }
    progress.file();
  }

  /**
   * @param fences false for a repetition, so that two processes cannot take turns
   */
  private void writeFile(
      Path source,
      SourceFile.Stat stat,
      Place place,
      boolean keep,
      @Nullable FileAttributes given,
      boolean fences)
      throws IOException {
    StageOptions options =
        stage
            .withMode(given == null ? modeOfNew(source, stat, keep) : given.mode())
            .withExpectedSize(stat.size());
    if (keep) {
      options = options.withModified(LocalAttributes.modifiedNs(source, stat.modified(), progress));
    }
    try (SourceFile in = new SourceFile(source, stat);
        FileWriter writer =
            stat.size() >= MIN_RESUMED_BYTES && in.isSettled()
                ? files.stageResumable(
                    place.parent(), place.name(), options, identity(source, stat, options), fences)
                : files.stage(place.parent(), place.name(), options)) {
      boolean grew = in.copyTo(writer, progress);
      Attr stored = commit(writer, place, given);
      tree.ensureModified(stored, options);
      if (grew) {
        progress.warn(
            source + " grew while it was being read; stored its first " + stored.size() + " bytes");
      }
    }
  }

  /** The copy has a new owner, so it loses the set-ID bits. */
  private static int modeOfNew(Path source, SourceFile.Stat stat, boolean keep) throws IOException {
    int mode = LocalAttributes.modeOfCopy(source, stat.mode() & 01777);
    return keep ? mode : Modes.masked(mode);
  }

  /** Changes with the file and its options. A device may get another number at the next boot. */
  private static String identity(Path source, SourceFile.Stat stat, StageOptions options) {
    String text =
        List.of(
                source.toAbsolutePath().normalize(),
                stat.inode(),
                stat.modified(),
                stat.changed(),
                options)
            .toString();
    return UUID.nameUUIDFromBytes(text.getBytes(UTF_8)).toString();
  }

  private void writeStream(
      ReadableByteChannel in, Place place, StageOptions options, @Nullable FileAttributes given)
      throws IOException {
    try (FileWriter writer =
        files.stage(
            place.parent(),
            place.name(),
            given == null ? options : options.withMode(given.mode()))) {
      writer.transferFrom(new CountedSource(in, progress, null));
      awaitSignal(place);
      var _ = commit(writer, place, given);
    }
  }

  /** A volume may have been attached during the upload. */
  private Attr commit(FileWriter writer, Place place, @Nullable FileAttributes given)
      throws IOException {
    files.protectVolumes(place.parent(), place.name());
    return files.commit(writer, given, stage.policy());
  }

  private static void awaitSignal(Place place) throws IOException {
    try {
      Thread.sleep(SIGNAL_MS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new FailedException("Interrupted before " + place.path() + " was written", e);
    }
  }

  private void link(Node source, Place place) throws IOException {
    String target = LocalPaths.text(Files.readSymbolicLink(LocalPaths.of(source.path())));
    tree.symlink(place, target, LocalAttributes.modifiedNs(source, progress));
  }

  /** Returns the name that a source gets in the target directory. */
  private static String name(Path source) throws IOException {
    @Nullable Path last = source.toAbsolutePath().normalize().getFileName();
    if (last == null) {
      throw new FailedException(source + " has no file name: specify the full target path");
    }
    return LocalPaths.text(last);
  }
}
