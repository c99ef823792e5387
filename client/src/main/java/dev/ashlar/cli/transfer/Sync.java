package dev.ashlar.cli.transfer;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.internal.FileAttributes;
import dev.ashlar.cli.transfer.SyncTree.Item;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.replication.internal.Subtrees;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * Makes a tree equal to another, of which one is in the cluster. It lists each directory once, and
 * deletes at the end. Memory grows with the largest directory, the changed directories, the
 * deletions and the hard links. Not thread-safe; {@link Tasks} change the files concurrently.
 */
final class Sync {
  /**
   * @param copies false for a pass that only deletes
   * @param owners whether the copies get the owners of their sources
   * @param groups the groups that they may get
   * @param modeMask the bits of the mode that they get
   * @param log receives a line for each change, on any thread
   */
  record Settings(
      boolean copies,
      boolean deletes,
      int maxDeletions,
      boolean checksum,
      boolean dryRun,
      boolean owners,
      IntPredicate groups,
      int modeMask,
      Excludes excludes,
      Consumer<String> log) {}

  /** Directories count only as deleted. */
  record Counts(LongAdder copied, LongAdder updated, LongAdder deleted, LongAdder unchanged) {
    Counts() {
      this(new LongAdder(), new LongAdder(), new LongAdder(), new LongAdder());
    }
  }

  /** A directory of the destination. */
  private static final class Directory {
    final @Nullable Directory parent;

    /** Starts with a slash, which stands for the top. */
    final String path;

    /** Null if the source lacks it. */
    final @Nullable Item source;

    final Item target;
    boolean isNew;
    boolean isChanged;

    /** Whether an excluded entry keeps it from being deleted. */
    boolean isProtected;

    Directory(@Nullable Directory parent, String path, @Nullable Item source, Item target) {
      this.parent = parent;
      this.path = path;
      this.source = source;
      this.target = target;
    }
  }

  /** A file or symbolic link of the source, and the entry that has its place now. */
  private record Pair(Directory parent, String name, Item source, @Nullable Item old) {
    String path() {
      return Subtrees.child(parent.path, name);
    }
  }

  /** The names of one file. Only the first is copied. */
  private record Links(List<Pair> names, CompletableFuture<Boolean> wasCopied) {}

  /**
   * @param directory null unless the entry is one
   */
  private record Surplus(Directory parent, Item item, @Nullable Directory directory) {}

  private final SyncTree from;
  private final SyncTree to;
  private final Settings settings;
  private final Tasks tasks;
  private final Progress progress;
  private final Counts counts;

  /** An explicit stack, because a tree can be deeper than the thread's. */
  private final Deque<Directory> unvisited = new ArrayDeque<>();

  private final List<Directory> changed = new ArrayList<>();
  private final List<Surplus> surplus = new ArrayList<>();
  private final List<Item> abandoned = new ArrayList<>();
  private final List<Pair> afterDeletion = new ArrayList<>();
  private final Map<Object, Links> links = new LinkedHashMap<>();

  Sync(
      SyncTree from,
      SyncTree to,
      Settings settings,
      Tasks tasks,
      Progress progress,
      Counts counts) {
    this.from = from;
    this.to = to;
    this.settings = settings;
    this.tasks = tasks;
    this.progress = progress;
    this.counts = counts;
  }

  /**
   * @param parent the directory of the destination; may be the destination itself if that exists
   */
  void run(Item source, Item parent, String name, @Nullable Item old) throws IOException {
    Directory above = new Directory(null, "", null, parent);
    above.isChanged = true; // it keeps its attributes
    tasks.guard(source.path(), () -> visit(above, name, source, old));
    while (!unvisited.isEmpty() && !tasks.stopped()) {
      Directory directory = unvisited.pop();
      tasks.guard(directory.target.path(), () -> compare(directory));
    }
    linkAll();
    if (tasks.failures() == 0 && surplus.size() > settings.maxDeletions) {
      tasks.failed(
          source.path(),
          new FailedException(
              source.path()
                  + " lacks "
                  + surplus.size()
                  + " entries of the destination: check it, or raise --max-delete"));
    }
    if (tasks.failures() == 0) {
      delete();
      for (Pair pair : afterDeletion) {
        tasks.guard(pair.source.path(), () -> file(pair));
      }
      linkAll();
    } else if (!surplus.isEmpty()) {
      progress.warn(
          "nothing was deleted, because of the errors above"
              + (tasks.stopped() ? ". If space is short, add --delete-before" : ""));
    }
    // Their times are set last, and a mode must not lock this process out of a subdirectory.
    for (List<Directory> level : byDepth(changed, directory -> directory.path)) {
      for (Directory directory : level) {
        tasks.start(directory.target.path(), () -> finish(directory));
      }
      tasks.join();
    }
    to.finish();
  }

  /** Groups entries by their depth, the deepest first. */
  private static <T> Collection<List<T>> byDepth(List<T> entries, Function<T, String> path) {
    return entries.stream()
        .collect(
            Collectors.groupingBy(
                entry ->
                    path.apply(entry).equals("/")
                        ? 0
                        : -path.apply(entry).chars().filter(c -> c == '/').count(),
                TreeMap::new,
                Collectors.toList()))
        .values();
  }

  private void compare(Directory directory) throws IOException {
    Map<String, Item> present = new TreeMap<>();
    List<Item> wanted = directory.source == null ? List.of() : from.list(directory.source);
    for (Item item : directory.isNew ? List.<Item>of() : to.list(directory.target)) {
      present.put(item.name(), item);
    }
    for (Item source : wanted) {
      if (isReserved(directory, source)) {
        progress.warn(source.path() + " was skipped: the cluster reserves its name");
      } else if (!isExcluded(directory, source) && !TemporaryFiles.isTemporary(source.name())) {
        Item old = present.remove(source.name());
        tasks.guard(source.path(), () -> visit(directory, source.name(), source, old));
      }
    }
    for (Item item : present.values()) {
      if (TemporaryFiles.isTemporary(item.name())) {
        if (settings.copies || directory.source == null) { // else the next pass may resume it
          change(directory);
          abandoned.add(item);
        }
      } else if (isExcluded(directory, item) || isReserved(directory, item)) {
        for (Directory at = directory; at != null; at = at.parent) {
          at.isProtected = true;
        }
      } else if (settings.deletes) {
        addSurplus(directory, item);
      }
    }
  }

  private boolean isReserved(Directory parent, Item item) {
    return to.isReserved(parent.target, item.name())
        || (parent.source != null && from.isReserved(parent.source, item.name()));
  }

  private boolean isExcluded(Directory parent, Item item) {
    return settings.excludes.matches(
        Subtrees.child(parent.path, item.name()), item.attr().isDirectory());
  }

  private void addSurplus(Directory parent, Item item) {
    Directory directory =
        item.attr().isDirectory()
            ? new Directory(parent, Subtrees.child(parent.path, item.name()), null, item)
            : null;
    surplus.add(new Surplus(parent, item, directory));
    if (directory != null) {
      unvisited.push(directory);
    }
  }

  private void visit(Directory parent, String name, Item source, @Nullable Item old)
      throws IOException {
    boolean wasDirectory = old != null && old.attr().isDirectory();
    if (source.type().isSpecial()) {
      progress.warn(
          source.path() + " was skipped: it is not a regular file, directory or symbolic link");
    } else if (source.attr().isDirectory()) {
      if (wasDirectory || settings.copies) {
        directory(parent, name, source, old);
      }
    } else if (old == null || !wasDirectory) {
      file(new Pair(parent, name, source, old));
    } else if (settings.deletes || to.list(old).isEmpty()) {
      addSurplus(parent, old);
      afterDeletion.add(new Pair(parent, name, source, null));
    } else {
      throw new FailedException(
          old.path() + " is a directory with entries, and its source is none: add --delete");
    }
  }

  private void directory(Directory parent, String name, Item source, @Nullable Item old)
      throws IOException {
    String path = parent.path.isEmpty() ? "/" : Subtrees.child(parent.path, name);
    Directory directory;
    if (old != null && old.attr().isDirectory()) {
      directory = new Directory(parent, path, source, old);
      if (settings.copies && (!isSameTime(source, old) || mayDiffer(source, old))) {
        change(directory);
      }
    } else {
      change(parent);
      settings.log.accept("mkdir " + path);
      if (old != null && !settings.dryRun) {
        to.remove(old);
      }
      directory =
          new Directory(
              parent, path, source, settings.dryRun ? source : to.mkdir(parent.target, name));
      directory.isNew = true;
      change(directory);
    }
    unvisited.push(directory);
  }

  /** Call it before the entries of a directory change. */
  private void change(Directory directory) throws IOException {
    if (!directory.isChanged && !settings.dryRun) {
      directory.isChanged = true;
      changed.add(directory);
      if ((directory.target.attr().mode() & 0700) != 0700) {
        to.makeWritable(directory.target);
      }
    }
  }

  private void finish(Directory directory) throws IOException {
    if (directory.source != null && settings.copies) {
      to.update(
          directory.target, attributes(directory.source), directory.source.attr().modifiedNs());
    }
  }

  private FileAttributes attributes(Item source) throws IOException {
    return attributes(
        source.attr(), source.type() == NodeType.SYMLINK ? Map.of() : from.xattrs(source));
  }

  private FileAttributes attributes(Attr source, Map<String, byte[]> xattrs) {
    return new FileAttributes(
        source.mode() & settings.modeMask,
        settings.owners ? source.uid() : FileAttributes.ANY,
        settings.groups.test(source.gid()) ? source.gid() : FileAttributes.ANY,
        xattrs);
  }

  /** A local file system may have stored the time in microseconds or in seconds. */
  private static boolean isSameTime(Item source, Item old) {
    long ns = source.attr().modifiedNs();
    return LongStream.of(1, 100, 1_000, 1_000_000_000)
        .anyMatch(unit -> old.attr().modifiedNs() == ns - Math.floorMod(ns, unit));
  }

  /** Listings have no extended attributes, but a change of those sets the change time. */
  private boolean mayDiffer(Item source, Item old) {
    return settings.checksum
        || source.attr().changedNs() > old.attr().changedNs()
        || !attributes(source.attr(), Map.of()).matches(old.attr());
  }

  private void file(Pair pair) throws IOException {
    if (!settings.copies) {
      return;
    }
    Item source = pair.source;
    Links group = new Links(new ArrayList<>(), new CompletableFuture<>());
    if (source.attr().links() > 1 && source.type() == NodeType.FILE) {
      List<Pair> names = links.computeIfAbsent(from.identity(source), _ -> group).names;
      names.add(pair);
      if (names.size() > 1) {
        return;
      }
    }
    transfer(pair, group.wasCopied);
  }

  private void transfer(Pair pair, CompletableFuture<Boolean> wasCopied) throws IOException {
    Item source = pair.source;
    Item old = pair.old;
    boolean isCandidate =
        old != null && old.type() == source.type() && old.attr().size() == source.attr().size();
    if (old != null && isCandidate && isSameTime(source, old) && !mayDiffer(source, old)) {
      counts.unchanged.increment();
      wasCopied.complete(false);
      return;
    }
    if (old == null
        || !isCandidate
        || settings.checksum
        || !isSameTime(source, old)
        || old.attr().links() > source.attr().links()) {
      change(pair.parent);
    }
    tasks.start(
        source.path(),
        () -> {
          boolean isSame =
              old != null
                  && isCandidate
                  && (settings.checksum
                      ? Arrays.equals(digest(from, source), digest(to, old))
                      : isSameTime(source, old));
          boolean isKept = old != null && isSame && update(pair, old);
          if (!isKept) {
            copy(pair);
          }
          wasCopied.complete(!isKept);
        });
  }

  private static byte[] digest(SyncTree tree, Item item) throws IOException {
    MessageDigest digest;
    try {
      digest = MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("Every JDK has SHA-256", e);
    }
    tree.read(
        item, Channels.newChannel(new DigestOutputStream(OutputStream.nullOutputStream(), digest)));
    return digest.digest();
  }

  private void copy(Pair pair) throws IOException {
    settings.log.accept("copy " + pair.path());
    if (!settings.dryRun) {
      progress.expect(
          pair.source.type() == NodeType.FILE ? 1 : 0,
          pair.source.type() == NodeType.FILE ? pair.source.attr().size() : 0);
      to.copy(pair.source, pair.parent.target, pair.name, pair.old, attributes(pair.source));
    }
    counts.copied.increment();
  }

  /** Returns false if the file must be copied, because its other names must not change. */
  private boolean update(Pair pair, Item old) throws IOException {
    FileAttributes wanted = attributes(pair.source);
    boolean differs =
        !isSameTime(pair.source, old)
            || !wanted.matches(old.attr())
            || (old.type() == NodeType.FILE && !wanted.hasXattrs(to.xattrs(old)));
    if (differs && old.attr().links() > pair.source.attr().links()) {
      return false;
    }
    Calls.Action<IOException> update =
        () -> to.update(old, wanted, pair.source.attr().modifiedNs());
    if (differs) {
      settings.log.accept("update " + pair.path());
      if (!settings.dryRun) {
        update.run();
      }
    } else if (!settings.dryRun && pair.source.attr().changedNs() > old.attr().changedNs()) {
      var _ = Calls.attempt(update, ErrorCode.PERMISSION); // so that the next run need not look
    }
    (differs ? counts.updated : counts.unchanged).increment();
    return true;
  }

  /** Waits for the copies, and gives them the further names that have been found so far. */
  private void linkAll() throws IOException {
    tasks.join();
    for (Links group : links.values()) {
      List<Pair> further =
          group.names.subList(1, group.wasCopied.isDone() ? group.names.size() : 1);
      for (Pair pair : further) {
        tasks.guard(
            pair.source.path(), () -> link(group.names.getFirst(), group.wasCopied.join(), pair));
      }
      further.clear();
    }
    tasks.join();
  }

  private void link(Pair first, boolean wasCopied, Pair pair) throws IOException {
    if (!wasCopied
        && first.old != null
        && pair.old != null
        && first.old.attr().inode() == pair.old.attr().inode()) {
      counts.unchanged.increment();
      return;
    }
    settings.log.accept("link " + pair.path());
    change(pair.parent);
    try {
      if (!settings.dryRun && !tasks.stopped()) {
        to.link(first.parent.target, first.name, pair.parent.target, pair.name);
      }
      counts.updated.increment();
    } catch (IOException e) {
      progress.warn(
          pair.source.path() + " becomes a copy instead of a hard link: " + e.getMessage());
      transfer(pair, new CompletableFuture<>());
    }
  }

  private void delete() throws IOException {
    for (Item item : settings.dryRun ? List.<Item>of() : abandoned) {
      tasks.guard(item.path(), () -> to.remove(item));
    }
    for (List<Surplus> level : byDepth(surplus, entry -> entry.item.path())) {
      for (Surplus entry : level) {
        if ((entry.directory == null || !entry.directory.isProtected)
            && tasks.guard(entry.item.path(), () -> change(entry.parent))) {
          tasks.start(
              entry.item.path(),
              () -> {
                settings.log.accept(
                    "delete " + Subtrees.child(entry.parent.path, entry.item.name()));
                if (!settings.dryRun) {
                  to.remove(entry.item);
                }
                counts.deleted.increment();
              });
        }
      }
      tasks.join();
    }
  }
}
