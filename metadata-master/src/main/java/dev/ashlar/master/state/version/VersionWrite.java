package dev.ashlar.master.state.version;

import dev.ashlar.master.state.file.DirectoryEntries;

/**
 * What a bucket adds to giving a file its name. The checks are done, and {@link #link} cannot fail.
 */
public sealed interface VersionWrite permits ObjectWrite, FileVersion {
  long bucket();

  /** Whether the replaced file becomes an old version. */
  boolean keepsReplaced();

  /** The directories that keeping the replaced file adds. */
  int addedDirectories();

  /** Runs the step that replaces any file at the name with the new one, and what belongs to it. */
  void link(DirectoryEntries entries, long inode, Runnable plainLink);
}
