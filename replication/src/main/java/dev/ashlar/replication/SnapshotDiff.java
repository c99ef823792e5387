package dev.ashlar.replication;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.diff.PathDifferences;
import dev.ashlar.protocol.NodeType;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Lists what was added, removed, changed and renamed between two states of a directory. */
public final class SnapshotDiff {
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

  private SnapshotDiff() {}

  /**
   * Visits the changes. A directory has not changed just because its entries have.
   *
   * @param from the directory in a snapshot
   * @param to the directory in another one, or the live one
   */
  public static void compare(
      AshlarFileSystem fs, long from, long to, Snapshots.Visitor<Item> visitor) throws IOException {
    PathDifferences.compare(
        fs,
        from,
        to,
        item -> visitor.visit(new Item(kind(item), item.path(), item.from(), item.type())));
  }

  private static Kind kind(PathDifferences.Item item) {
    return switch (item.kind()) {
      case ADDED -> Kind.ADDED;
      case REMOVED -> Kind.REMOVED;
      case CHANGED -> Kind.CHANGED;
      case RENAMED -> Kind.RENAMED;
    };
  }
}
