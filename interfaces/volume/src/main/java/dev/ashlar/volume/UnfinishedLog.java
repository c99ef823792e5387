package dev.ashlar.volume;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;

/** A temporary name for a new volume log. Closing deletes the file unless it was published. */
final class UnfinishedLog implements AutoCloseable {
  final String name;
  final long directory;
  private final AshlarFileSystem fs;
  private boolean published;

  UnfinishedLog(Catalog catalog, VolumeName volume) throws AshlarException {
    fs = catalog.fs;
    name = catalog.temporaryName(volume);
    catalog.removeAbandoned();
    directory = catalog.directory();
  }

  void publish(VolumeName target, boolean replace) throws AshlarException {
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
