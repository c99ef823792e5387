package dev.ashlar.cli.remote;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.volume.files.StoreLinks;
import dev.ashlar.volume.files.VolumeDirectory;

/** Lets {@code ashlar cp} copy a volume whose data is in a store. */
final class VolumeFileCopies {
  private VolumeFileCopies() {}

  /**
   * Gives a copy in the volume directory the store that its log builds on, if it has one.
   *
   * @param directory the inode of the directory that has the source, which may be in a snapshot
   */
  static void complete(AshlarFileSystem fs, long directory, String source, String copy)
      throws AshlarException {
    VolumeDirectory from = new VolumeDirectory(fs, RealWorld.INSTANCE, directory);
    String origin = source.split("@", 2)[0];
    if (!from.links(origin).isEmpty()) {
      long target = fs.resolve(VolumeFiles.DIRECTORY).attr().inode();
      new StoreLinks(new VolumeDirectory(fs, RealWorld.INSTANCE, target), copy.split("@", 2)[0])
          .provide(fs.lookup(target, copy).inode(), from, origin);
    }
  }
}
