package dev.ashlar.volume.keeper;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.volume.files.FrozenFiles;
import dev.ashlar.volume.files.Inode;
import dev.ashlar.volume.files.StoreName;
import dev.ashlar.volume.files.VolumeDirectory;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A copy of a volume's log at one moment, which only the volume-cleaner job can change. The job
 * <i>absorbs</i> this copy, which adds its content to the store of the volume and its snapshots,
 * while the volume's writer goes on.
 */
record FrozenLog(VolumeDirectory directory, StoreName name, Inode inode, long bytes) {
  private static final Logger LOG = LoggerFactory.getLogger(FrozenLog.class);

  static FrozenLog of(VolumeDirectory directory, long store, Inventory.Log source)
      throws AshlarException {
    StoreName name =
        new StoreName(
            source.volume, StoreName.Kind.LOG, store, StoreName.random(directory.world()));
    FrozenFiles.Source file = new FrozenFiles.Source(source.file.inode(), name.toString());
    Attr copy = new FrozenFiles(directory.fs()).freeze(directory.inode(), List.of(file)).getFirst();
    return new FrozenLog(directory, name, new Inode(copy.inode()), copy.size());
  }

  /** A file that cannot be removed now is found by the next round. */
  void discard() {
    try {
      directory.unlink(name);
    } catch (AshlarException e) {
      LOG.debug("{} is left behind: {}", name, e.getMessage());
    }
  }
}
