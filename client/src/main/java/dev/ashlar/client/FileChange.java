package dev.ashlar.client;

/**
 * An event from a {@link ChangeWatcher}.
 *
 * @param kind what happened; for a gap, only the time has a value
 * @param inode the file or directory
 * @param parent the directory of the entry, 0 for the root
 * @param name the name of the entry
 * @param path the absolute path at the time of the change
 * @param directory whether the inode is a directory
 * @param timeNs nanoseconds since 1970
 */
public record FileChange(
    Kind kind, long inode, long parent, String name, String path, boolean directory, long timeNs) {
  /**
   * A change of an entry also changes the attributes of its inode and parent, without another
   * event.
   */
  public enum Kind {
    /** A new entry. */
    CREATED,
    /** Also reported for an entry that is about to be replaced. */
    DELETED,
    /** The old name in a rename. */
    MOVED_FROM,
    /** The new name in a rename. */
    MOVED_TO,
    /** The content has changed. */
    MODIFIED,
    /** The attributes or the extended attributes have changed. */
    ATTRIBUTES,
    /** Changes may have been missed: rescan. */
    GAP
  }
}
