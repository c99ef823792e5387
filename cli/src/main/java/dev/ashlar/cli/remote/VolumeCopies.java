package dev.ashlar.cli.remote;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;

/** Completes the copy of a volume's file. It is implemented in the module that knows the format. */
public interface VolumeCopies {
  /**
   * Gives a copy in the volume directory the store that its log builds on, if it has one.
   *
   * @param directory the inode of the directory that has the source, which may be in a snapshot
   */
  void complete(AshlarFileSystem fs, long directory, String source, String copy)
      throws AshlarException;
}
