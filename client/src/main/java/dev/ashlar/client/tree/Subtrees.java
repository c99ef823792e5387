package dev.ashlar.client.tree;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Paths;
import dev.ashlar.client.internal.session.DirectoryCursor;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.Entry;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Walks directory trees depth first, without recursion and with bounded memory per level. */
public final class Subtrees {

  /** The callbacks of a walk. {@code path} is that of the entry. */
  public interface Visitor {
    /** Returns whether to descend into the entry, which must then be a directory. */
    boolean visit(long parent, String path, Entry entry) throws IOException;

    /** Called after the entries of a directory into which the walk has descended. */
    default void leave(long parent, String path, Entry directory) throws IOException {}
  }

  /** Opens a directory when the walk descends into it. */
  public interface Lister {
    Cursor open(String path, Entry directory);
  }

  /** Returns the entries of the directory at {@code path}, and then null. */
  public interface Cursor {
    @Nullable Entry next(String path) throws IOException;
  }

  /** Sees each page before its entries are visited, and returns it. */
  public interface Prefetch {
    MasterReply.Entries apply(MasterReply.Entries page) throws AshlarException;
  }

  /** Holds the length of its path only: a path per level would take quadratic memory. */
  private record Level(long parent, Entry directory, int pathLength, Cursor entries) {}

  private Subtrees() {}

  /** The path of a name in a directory, whose path must be normalized. */
  public static String child(String directory, String name) {
    return (directory.equals("/") ? directory : directory + "/") + name;
  }

  /** The object at a path below a directory, or null. It follows no symbolic link. */
  public static @Nullable Attr find(AshlarFileSystem fs, long top, String path)
      throws AshlarException {
    Attr found = path.equals("/") ? fs.getattr(top) : null;
    for (String name : path.equals("/") ? new String[0] : path.substring(1).split("/", -1)) {
      long parent = found == null ? top : found.inode();
      found =
          Calls.orNull(() -> fs.lookup(parent, name), ErrorCode.NOT_FOUND, ErrorCode.NOT_DIRECTORY);
      if (found == null) {
        break;
      }
    }
    return found;
  }

  /** Visits everything below a directory, and then leaves it. */
  public static void walk(Lister lister, long parent, String topPath, Entry top, Visitor visitor)
      throws IOException {
    Walk walk = new Walk(lister, parent, topPath, top, visitor);
    while (!walk.isDone()) {
      walk.step();
    }
  }

  /** A walk that its caller advances, for example as a stream is consumed. For one thread. */
  public static final class Walk {
    private final Lister lister;
    private final Visitor visitor;
    private final Deque<Level> levels = new ArrayDeque<>();

    /** The path of the last entry, which starts with those of all open levels. */
    private String path;

    public Walk(Lister lister, long parent, String topPath, Entry top, Visitor visitor) {
      this.lister = lister;
      this.visitor = visitor;
      path = topPath;
      levels.push(new Level(parent, top, path.length(), lister.open(path, top)));
    }

    /** Whether it has left the top directory. */
    public boolean isDone() {
      return levels.isEmpty();
    }

    /** Visits the next entry, or leaves a directory that has no more. */
    public void step() throws IOException {
      Level level = levels.element();
      long inode = level.directory.attr().inode();
      path = path.substring(0, level.pathLength);
      Entry entry = level.entries.next(path);
      if (entry == null) {
        visitor.leave(levels.pop().parent, path, level.directory);
      } else {
        path = child(path, entry.name());
        if (visitor.visit(inode, path, entry)) {
          levels.push(new Level(inode, entry, path.length(), lister.open(path, entry)));
        }
      }
    }
  }

  /** Lists the committed state, a page at a time. */
  public static Lister committed(AshlarFileSystem fs) {
    return committed(fs, page -> page);
  }

  public static Lister committed(AshlarFileSystem fs, Prefetch prefetch) {
    return (_, directory) -> {
      Attr attr = directory.attr();
      DirectoryCursor entries =
          new DirectoryCursor(after ->
              prefetch.apply(
                  fs.internal().readdirCommitted(attr.inode(), after, DirectoryCursor.PAGE)));
      return _ -> attr.size() == 0 ? null : entries.next();
    };
  }

  /** The innermost of some paths that a path equals or lies below, or null. */
  public static @Nullable String enclosing(String path, Set<String> paths) {
    String at = path;
    while (!paths.contains(at) && !at.equals("/")) {
      at = Paths.parent(at);
    }
    return paths.contains(at) ? at : null;
  }
}
