package dev.ashlar.cluster;

import org.jspecify.annotations.NullMarked;

/**
 * One call of {@link SharedTreeTest}. Paths are relative to the shared tree, whose own path is
 * empty.
 *
 * @param target the new path of a rename or clone, or the name of a snapshot
 * @param number a size, an offset or a uid; for a quota its byte limit, or 0 to remove it
 * @param files the file limit of a quota
 */
@NullMarked
record TreeOperation(Kind kind, String path, String target, int number, int files, byte[] data) {
  enum Kind {
    READ,
    MKDIR,
    /** Creates a file exclusively, and then writes to it. */
    CREATE,
    /** Creates or replaces a file atomically. */
    PUT,
    /** A PUT that keeps the owner of the file that it replaces. */
    PUT_OBJECT,
    /** A PUT that also creates the parent directory. */
    PUT_BELOW,
    APPEND,
    OVERWRITE,
    TRUNCATE,
    CHOWN,
    RENAME,
    CLONE,
    DELETE,
    DELETE_TREE,
    DELETE_OBJECT,
    /** Deletes the last object of a directory that a PUT created, and so the directory too. */
    PRUNE,
    SNAPSHOT,
    DELETE_SNAPSHOT,
    RESTORE,
    QUOTA
  }

  /** The limits of credentials or of an S3 key. */
  enum Access {
    ADMIN,
    USER,
    /** Only {@link TreeModel#HOME}. */
    PATH,
    READ_ONLY,
    OTHER_BUCKET
  }

  @Override
  public String toString() {
    return "%s '%s' '%s' number=%d files=%d data=%d"
        .formatted(kind, path, target, number, files, data.length);
  }
}
