package dev.ashlar.client.diff;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.internal.session.DirectoryCursor;
import dev.ashlar.client.tree.OrderedTasks;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.names.ClusterDirectories;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply.Difference;
import dev.ashlar.protocol.message.TreeRequest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Compares two states (snapshots or live) of a directory tree. Unlike the masters' comparison by
 * inode, it treats a similar object under the same name as the same object. So a tree that was
 * restored, or saved by an editor, differs only where its content does. Not thread-safe.
 */
public final class TreeDifferences {

  private final AshlarFileSystem oldFs;
  private final AshlarFileSystem fs;
  private final long from;
  private final long to;
  private final boolean related;
  private final Locator inOld;
  private final Locator inNew;

  public TreeDifferences(AshlarFileSystem fs, long from, long to) {
    this(fs, from, fs, to, true);
  }

  private TreeDifferences(
      AshlarFileSystem oldFs, long from, AshlarFileSystem fs, long to, boolean related) {
    this.oldFs = oldFs;
    this.fs = fs;
    this.from = from;
    this.to = to;
    this.related = related;
    inOld = new Locator(fs, related ? from : 0);
    inNew = new Locator(fs, related ? to : 0);
  }

  /** For two unrelated directories, in which every object counts as replaced. */
  public static TreeDifferences byName(
      AshlarFileSystem oldFs, long from, AshlarFileSystem fs, long to) {
    return new TreeDifferences(oldFs, from, fs, to, false);
  }

  /** Visits the entries that were added, removed or given to another object. */
  public void entries(Snapshots.Visitor<Difference> visitor) throws IOException {
    walk(visitor, _ -> {});
  }

  /** Like the other {@code entries}, and has a locator look up one side of them in batches. */
  public void entries(
      Function<Difference, @Nullable Attr> side,
      Locator locator,
      Snapshots.Visitor<Difference> visitor)
      throws IOException {
    pages(page -> prefetch(page, side, locator), visitor);
  }

  /** The same for both sides: each locator looks up the entries of the other state. */
  public void entries(Locator inOld, Locator inNew, Snapshots.Visitor<Difference> visitor)
      throws IOException {
    pages(
        page -> {
          prefetch(page, Difference::before, inNew);
          prefetch(page, Difference::after, inOld);
        },
        visitor);
  }

  private static void prefetch(
      List<Difference> page, Function<Difference, @Nullable Attr> side, Locator locator)
      throws IOException {
    locator.prefetch(page.stream().flatMap(entry -> Stream.ofNullable(side.apply(entry))));
  }

  private void pages(
      Snapshots.Visitor<List<Difference>> prepare, Snapshots.Visitor<Difference> visitor)
      throws IOException {
    List<Difference> page = new ArrayList<>();
    OrderedTasks.Step flush =
        () -> {
          prepare.visit(page);
          for (Difference entry : page) {
            visitor.visit(entry);
          }
          page.clear();
        };
    entries(entry -> {
      page.add(entry);
      if (page.size() == TreeRequest.PAGE) {
        flush.run();
      }
    });
    flush.run();
  }

  /**
   * Visits the objects whose attributes or content may differ. The extended attributes of a
   * replaced file that differs anyway count as changed, which saves reading them.
   */
  public void objects(Snapshots.Visitor<Difference> visitor) throws IOException {
    if (!related) {
      walk(_ -> {}, visitor);
      return;
    }
    fs.snapshots().compare(from, to, false, visitor);
    walk(
        _ -> {},
        pair -> {
          Attr before = Objects.requireNonNull(pair.before());
          Attr after = Objects.requireNonNull(pair.after());
          boolean differs =
              !after.isDirectory()
                  && (!before.policy().equals(after.policy()) || differ(fs, before, after));
          boolean xattrs = differs || !xattrs(before).equals(xattrs(after));
          if (xattrs || after.isDirectory()) {
            visitor.visit(
                new Difference(pair.oldPath(), pair.newPath(), "", before, after, xattrs));
          }
        });
  }

  /** Whether two objects differ in more than their extended attributes and their entries. */
  static boolean differ(AshlarFileSystem fs, Attr before, Attr after) throws AshlarException {
    if (before.mode() != after.mode()
        || before.uid() != after.uid()
        || before.gid() != after.gid()) {
      return true;
    }
    try {
      return !after.isDirectory()
          && (before.modifiedNs() != after.modifiedNs()
              || before.size() != after.size()
              || (after.nodeType() == NodeType.FILE
                  && !isSameVersion(before, after)
                  && new ChangedRanges(fs, before, after).next() != null));
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.VERSION_GONE) {
        throw e;
      }
      return true; // the live file has changed again
    }
  }

  public static boolean isSameVersion(Attr before, Attr after) {
    return isSameInode(before, after) && before.version() == after.version();
  }

  public static boolean isSameInode(Attr before, Attr after) {
    return SnapshotIds.inode(before.inode()) == SnapshotIds.inode(after.inode());
  }

  private Map<String, ByteBuffer> xattrs(Attr object) throws AshlarException {
    Map<String, ByteBuffer> all = new HashMap<>();
    for (String name : fs.listxattrs(object.inode())) {
      all.put(name, ByteBuffer.wrap(fs.getxattr(object.inode(), name)));
    }
    return all;
  }

  /**
   * @param pairs receives each replacement, with its whole paths
   */
  private void walk(Snapshots.Visitor<Difference> entries, Snapshots.Visitor<Difference> pairs)
      throws IOException {
    Deque<Difference> directories = new ArrayDeque<>();
    Snapshots.Visitor<Difference> each =
        entry -> {
          Attr before = entry.before();
          Attr after = entry.after();
          if (before == null || after == null || !isReplacement(before, after)) {
            entries.visit(entry);
            return;
          }
          Difference pair =
              new Difference(
                  Subtrees.child(entry.oldPath(), entry.name()),
                  Subtrees.child(entry.newPath(), entry.name()),
                  "",
                  before,
                  after,
                  false);
          pairs.visit(pair);
          if (after.isDirectory() && (related || !ClusterDirectories.isUpload(pair.newPath()))) {
            directories.push(pair);
          }
        };
    if (related) {
      List<Difference> page = new ArrayList<>();
      fs.snapshots()
          .compare(
              from,
              to,
              true,
              entry -> {
                page.add(entry);
                if (page.size() == TreeRequest.PAGE) {
                  visitPage(page, directories, each);
                }
              });
      visitPage(page, directories, each);
    } else {
      directories.push(new Difference("/", "/", "", oldFs.getattr(from), fs.getattr(to), false));
      compareAll(directories, each);
    }
  }

  /** Empties the page. Two requests locate all of its possible replacements. */
  private void visitPage(
      List<Difference> page, Deque<Difference> directories, Snapshots.Visitor<Difference> visitor)
      throws IOException {
    List<Attr> old = new ArrayList<>();
    List<Attr> now = new ArrayList<>();
    for (Difference entry : page) {
      Attr before = entry.before();
      Attr after = entry.after();
      if (before != null && after != null && isSameKind(before, after)) {
        old.add(before);
        now.add(after);
      }
    }
    inNew.prefetch(old.stream());
    inOld.prefetch(now.stream());
    for (Difference entry : page) {
      visitor.visit(entry);
      compareAll(directories, visitor);
    }
    page.clear();
  }

  private void compareAll(Deque<Difference> directories, Snapshots.Visitor<Difference> visitor)
      throws IOException {
    while (!directories.isEmpty()) {
      compareListings(directories.pop(), visitor);
    }
  }

  private static boolean isSameKind(Attr before, Attr after) {
    return before.nodeType() == after.nodeType()
        && (after.isDirectory() || (before.links() == 1 && after.links() == 1))
        && before.rdev() == after.rdev();
  }

  private boolean isReplacement(Attr before, Attr after) throws AshlarException {
    if (!isSameKind(before, after)) {
      return false;
    }
    // Both are taken, so that neither locator keeps a prefetched answer.
    boolean wasMovedAway = inNew.take(before) != null;
    boolean wasMovedHere = inOld.take(after) != null;
    return !wasMovedAway
        && !wasMovedHere
        && (after.nodeType() != NodeType.SYMLINK
            || oldFs.readlink(before.inode()).equals(fs.readlink(after.inode())));
  }

  private void compareListings(Difference pair, Snapshots.Visitor<Difference> visitor)
      throws IOException {
    DirectoryCursor old = list(oldFs, Objects.requireNonNull(pair.before()), inNew);
    DirectoryCursor now = list(fs, Objects.requireNonNull(pair.after()), inOld);
    for (String name = firstName(old, now); name != null; name = firstName(old, now)) {
      Attr before = take(old, name);
      Attr after = take(now, name);
      if (before == null || after == null || !related || !isSameInode(before, after)) {
        visitor.visit(new Difference(pair.oldPath(), pair.newPath(), name, before, after, false));
      }
    }
  }

  private static DirectoryCursor list(AshlarFileSystem fs, Attr directory, Locator other) {
    return new DirectoryCursor(
        after -> other.prefetch(fs.readdir(directory.inode(), after, DirectoryCursor.PAGE)));
  }

  /** The lower of the next names of two listings; null if both have ended. */
  private static @Nullable String firstName(DirectoryCursor one, DirectoryCursor other)
      throws AshlarException {
    return Stream.of(one.peek(), other.peek())
        .filter(Objects::nonNull)
        .map(MasterReply.Entry::name)
        .min(Comparator.comparing(name -> name.getBytes(UTF_8), Arrays::compareUnsigned))
        .orElse(null);
  }

  private static @Nullable Attr take(DirectoryCursor listing, String name) throws AshlarException {
    MasterReply.Entry next = listing.peek();
    return next != null && next.name().equals(name)
        ? Objects.requireNonNull(listing.next()).attr()
        : null;
  }
}
