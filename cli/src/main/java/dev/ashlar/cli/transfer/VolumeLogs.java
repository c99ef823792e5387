package dev.ashlar.cli.transfer;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.remote.Place;
import dev.ashlar.cli.remote.RemoteFiles;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import java.io.IOException;

/**
 * Keeps the files of volumes out of copies. Such a file is a log, whose data may lie in further
 * files, so a copy of it would look like a backup without being one.
 */
public final class VolumeLogs {
  private static final String REMEDY =
      "To back up a volume, use 'ashlar volume export' or 'ashlar volume send'";

  private final RemoteFiles files;

  /** The inode of the volume directory; 0 if there is none, and -1 before the first lookup. */
  private volatile long directory = -1;

  public VolumeLogs(RemoteFiles files) {
    this.files = files;
  }

  /** Whether an inode is the volume directory, or its state in a snapshot. */
  boolean isDirectory(long inode) throws AshlarException {
    if (directory < 0) {
      directory = files.volumeDirectory();
    }
    return inode != 0 && SnapshotIds.inode(inode) == directory;
  }

  /** Whether a copy leads into the volume directory, from it or from one that has had its path. */
  boolean staysAmongVolumes(long parent, String path, Place target) throws AshlarException {
    return (isDirectory(parent) || (Paths.parent(path) + "/").contains(VolumeFiles.DIRECTORY + "/"))
        && (isDirectory(target.parent())
            || target.path().equals(VolumeFiles.DIRECTORY + "/" + target.name()));
  }

  /** Refuses a file of a volume. */
  public void requireOutside(long parent, String path) throws IOException {
    if (isDirectory(parent)) {
      throw new FailedException(path + " is an internal file of a volume, not its disk. " + REMEDY);
    }
  }

  /** Whether a tree must leave out this directory. Fails if the copy then lacks volumes. */
  public boolean skips(long inode, String path) throws IOException {
    if (isDirectory(inode) && files.list(inode).hasNext()) {
      throw new FailedException(path + " was not copied, so the copy lacks all volumes. " + REMEDY);
    }
    return isDirectory(inode);
  }
}
