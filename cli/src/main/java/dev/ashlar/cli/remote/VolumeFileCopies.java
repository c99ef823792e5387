package dev.ashlar.cli.remote;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.volume.files.StoreLinks;
import dev.ashlar.volume.files.VolumeDirectory;

/** Lets {@code ashlar cp} copy a volume whose data is in a store. */
public final class VolumeFileCopies implements VolumeCopies {
  @Override
  public void complete(AshlarFileSystem fs, long directory, String source, String copy)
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
