package dev.ashlar.replication.internal;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Snapshots;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.Entry;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Walks directory trees depth first, without recursion and with bounded memory per level. */
public final class Subtrees {
  private static final int PAGE = 1_000;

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

  /** Holds the length of its path only: a path per level would take quadratic memory. */
  private record Level(long parent, Entry directory, int pathLength, Cursor entries) {}

  private Subtrees() {}

  /** The path of a name in a directory, whose path must be normalized. */
  public static String child(String directory, String name) {
    return (directory.equals("/") ? directory : directory + "/") + name;
  }

  /** Visits everything below a directory, and then leaves it. */
  public static void walk(Lister lister, long parent, String topPath, Entry top, Visitor visitor)
      throws IOException {
    Deque<Level> levels = new ArrayDeque<>();
    String path = topPath;
    levels.push(new Level(parent, top, path.length(), lister.open(path, top)));
    while (!levels.isEmpty()) {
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
    return committed(fs, _ -> {});
  }

  /**
   * @param prefetch gets each page before its entries are visited
   */
  public static Lister committed(AshlarFileSystem fs, Snapshots.Visitor<List<Entry>> prefetch) {
    return (_, directory) ->
        new Cursor() {
          private Iterator<Entry> entries = Collections.emptyIterator();
          private String after = "";
          private boolean more = directory.attr().size() > 0;

          @Override
          public @Nullable Entry next(String path) throws IOException {
            while (!entries.hasNext()) {
              if (!more) {
                return null;
              }
              MasterReply.Entries page = fs.readdirCommitted(directory.attr().inode(), after, PAGE);
              prefetch.visit(page.entries());
              entries = page.entries().iterator();
              more = page.more();
            }
            Entry entry = entries.next();
            after = entry.name();
            return entry;
          }
        };
  }
}
