package dev.ashlar.replication;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/** Walks directory trees without recursion, a page of entries at a time. */
@NullMarked
final class Subtrees {
  private static final int PAGE = 1_000;

  /** The callbacks of a walk. */
  interface Visitor {
    /** Called before the entries of a page are visited. */
    default void page(List<MasterReply.Entry> entries) throws IOException {}

    /**
     * Returns whether to descend into the entry, which must then be a directory.
     *
     * @param path that of the entry
     */
    boolean visit(long parent, String path, MasterReply.Entry entry) throws IOException;

    /** Called after the entries of a directory into which the walk has descended. */
    default void leave(long parent, MasterReply.Entry directory) throws IOException {}
  }

  private static final class Level {
    final long parent;
    final String path;
    final MasterReply.Entry directory;
    Iterator<MasterReply.Entry> entries = Collections.emptyIterator();
    String after = "";
    boolean more;

    Level(long parent, String path, MasterReply.Entry directory) {
      this.parent = parent;
      this.path = path;
      this.directory = directory;
      more = directory.attr().size() > 0;
    }
  }

  private Subtrees() {}

  /**
   * The path of an entry, in the form of {@link dev.ashlar.protocol.message.TreeReply.Difference}.
   */
  static String child(String directory, String name) {
    return (directory.equals("/") ? directory : directory + "/") + name;
  }

  /** Visits everything below a directory, and then leaves it. */
  static void walk(
      AshlarFileSystem fs, long parent, String path, MasterReply.Entry top, Visitor visitor)
      throws IOException {
    Deque<Level> levels = new ArrayDeque<>(List.of(new Level(parent, path, top)));
    while (!levels.isEmpty()) {
      Level level = levels.getFirst();
      long inode = level.directory.attr().inode();
      if (level.entries.hasNext()) {
        MasterReply.Entry entry = level.entries.next();
        level.after = entry.name();
        String entryPath = child(level.path, entry.name());
        if (visitor.visit(inode, entryPath, entry)) {
          levels.push(new Level(inode, entryPath, entry));
        }
      } else if (level.more) {
        MasterReply.Entries page = fs.readdirCommitted(inode, level.after, PAGE);
        visitor.page(page.entries());
        level.entries = page.entries().iterator();
        level.more = page.more();
      } else {
        visitor.leave(levels.pop().parent, level.directory);
      }
    }
  }
}
