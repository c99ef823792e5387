package dev.ashlar.files;

import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * One change in a tree, from {@link DirectorySnapshots#changes(String, IoConsumer)} or from a
 * {@link Watch}. Immutable.
 */
public final class PathChange {
  /** What has happened to a path. Later releases may add constants. */
  public enum Kind {
    /** The path is new. */
    ADDED,
    /** The path is gone. */
    REMOVED,
    /**
     * The content, the attributes or the extended attributes differ. A directory is not reported
     * because entries were added or removed.
     */
    CHANGED,
    /** It was moved here from {@link PathChange#oldPath}. Only snapshots report this. */
    RENAMED,
    /** A watch has missed changes at or below the path, so scan it again. */
    MISSED
  }

  private final Kind kind;
  private final String path;
  private final @Nullable String oldPath;
  private final boolean directory;

  PathChange(Kind kind, String path, @Nullable String oldPath, boolean directory) {
    this.kind = kind;
    this.path = path;
    this.oldPath = oldPath;
    this.directory = directory;
  }

  /** What has happened. */
  public Kind kind() {
    return kind;
  }

  /**
   * The absolute path after the change, or before it for a removal. It never leads through {@code
   * .snapshots}.
   */
  public String path() {
    return path;
  }

  /** The absolute path before a rename; empty for other changes. */
  public Optional<String> oldPath() {
    return Optional.ofNullable(oldPath);
  }

  /** Whether the path is or was a directory. */
  public boolean isDirectory() {
    return directory;
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof PathChange change
        && kind == change.kind
        && path.equals(change.path)
        && Objects.equals(oldPath, change.oldPath)
        && directory == change.directory;
  }

  @Override
  public int hashCode() {
    return Objects.hash(kind, path);
  }

  /** Returns a text such as {@code RENAMED /a -> /b}, for people to read. */
  @Override
  public String toString() {
    return kind + " " + (oldPath == null ? "" : oldPath + " -> ") + path;
  }
}
