package dev.ashlar.volume.catalog;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Guard;
import dev.ashlar.protocol.AshlarException;

/** A temporary name for a new volume log. Closing deletes the file unless it was published. */
public final class UnfinishedLog implements AutoCloseable {
  public final String name;
  public final long directory;
  private final AshlarFileSystem fs;
  private boolean published;

  public UnfinishedLog(Catalog catalog, VolumeRef volume) throws AshlarException {
    fs = catalog.fs;
    name = catalog.temporaryName(volume);
    directory = catalog.directory();
  }

  /** Gives the file a name that is free. */
  public void publish(VolumeRef target) throws AshlarException {
    rename(target, false);
  }

  /** Gives the file a name, and replaces whatever has that name, if the guard still holds. */
  public void replace(VolumeRef target, Guard guard) throws AshlarException {
    guard.run(() -> rename(target, true));
  }

  private void rename(VolumeRef target, boolean replace) throws AshlarException {
    fs.rename(directory, name, directory, target.toString(), !replace, false);
    published = true;
  }

  @Override
  public void close() throws AshlarException {
    if (!published) {
      fs.unlink(directory, name);
    }
  }
}
