package dev.ashlar.client.diff;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeReply.Snapshot;
import java.io.IOException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Lists what was added, removed, changed and renamed between two states of a directory. */
public final class PathDifferences {
  /** The kinds of change. */
  public enum Kind {
    /** Only the new state has the path. */
    ADDED,
    /** Only the old state has the path. */
    REMOVED,
    /** The content or the attributes differ. */
    CHANGED,
    /** The object has another path. */
    RENAMED
  }

  /**
   * One change. Paths start with a slash, which stands for the directory.
   *
   * @param path the new path; the old one of what was removed
   * @param from the old path of what was renamed, else null
   */
  public record Item(Kind kind, String path, @Nullable String from, NodeType type) {}

  private final AshlarFileSystem fs;
  private final Locator inOld;
  private final Locator inNew;
  private final Snapshots.Visitor<Item> visitor;

  private PathDifferences(
      AshlarFileSystem fs, long from, long to, Snapshots.Visitor<Item> visitor) {
    this.fs = fs;
    this.visitor = visitor;
    inOld = new Locator(fs, from);
    inNew = new Locator(fs, to);
  }

  /**
   * Visits the changes. A directory has not changed just because its entries have.
   *
   * @param from the directory in a snapshot
   * @param to the directory in another one, or the live one
   */
  public static void compare(
      AshlarFileSystem fs, long from, long to, Snapshots.Visitor<Item> visitor) throws IOException {
    PathDifferences diff = new PathDifferences(fs, from, to, visitor);
    TreeDifferences differences = new TreeDifferences(fs, from, to);
    differences.entries(diff.inOld, diff.inNew, diff::entry);
    differences.objects(diff::inode);
  }

  private void entry(TreeReply.Difference entry) throws IOException {
    Attr before = entry.before();
    Attr after = entry.after();
    String newPath = Subtrees.child(entry.newPath(), entry.name());
    if (before != null
        && after != null
        && !before.isDirectory()
        && before.nodeType() == after.nodeType()
        && inNew.take(before) == null
        && inOld.take(after) == null) {
      visitor.visit(
          new Item(
              Kind.CHANGED, newPath, null, after.nodeType())); // such as a link with another target
      return;
    }
    if (before != null) {
      walk(
          Subtrees.child(entry.oldPath(), entry.name()),
          new MasterReply.Entry(entry.name(), before),
          Kind.REMOVED,
          inNew);
    }
    if (after != null) {
      walk(newPath, new MasterReply.Entry(entry.name(), after), Kind.ADDED, inOld);
    }
  }

  private void walk(String topPath, MasterReply.Entry top, Kind kind, Locator other)
      throws IOException {
    Subtrees.Visitor each =
        (_, path, entry) -> {
          Attr attr = entry.attr();
          TreeReply.Located there = other.take(attr);
          if (there == null
              || !(attr.isDirectory() || (attr.links() == 1 && there.attr().links() == 1))) {
            visitor.visit(new Item(kind, path, null, attr.nodeType()));
          } else if (kind == Kind.ADDED) {
            visitor.visit(new Item(Kind.RENAMED, path, there.path(), attr.nodeType()));
          }
          return there == null && attr.isDirectory();
        };
    if (each.visit(0, topPath, top)) {
      Subtrees.walk(Subtrees.committed(fs, other::prefetch), 0, topPath, top, each);
    }
  }

  private void inode(TreeReply.Difference inode) throws IOException {
    Attr before = Objects.requireNonNull(inode.before());
    Attr after = Objects.requireNonNull(inode.after());
    if (inode.xattrs() || TreeDifferences.differ(fs, before, after)) {
      visitor.visit(new Item(Kind.CHANGED, inode.newPath(), null, after.nodeType()));
    }
  }

  /**
   * A path that differs between the base, or an empty directory, and a later state; null if none
   * does.
   */
  public static @Nullable String firstChange(
      AshlarFileSystem fs, @Nullable Snapshot base, long tree) throws IOException {
    if (base == null) {
      return fs.readdir(tree, "", 1).entries().isEmpty() ? null : "/";
    }
    try {
      compare(
          fs,
          base.root(),
          tree,
          change -> {
            throw new Modified(change.path());
          });
      return null;
    } catch (Modified e) {
      return e.getMessage();
    }
  }

  private static final class Modified extends IOException {
    private static final long serialVersionUID = 1L;

    Modified(String path) {
      super(path);
    }
  }
}
