package dev.ashlar.volume.keeper;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.errors.Invariant;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.files.BaseNotice;
import dev.ashlar.volume.files.FrozenFiles;
import dev.ashlar.volume.files.Inode;
import dev.ashlar.volume.files.OpenFile;
import dev.ashlar.volume.files.StoreName;
import dev.ashlar.volume.files.VolumeDirectory;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.LogBase;

/**
 * Replaces the content of a volume's snapshot once the volume's store has taken over its data. The
 * new content is an empty log that only names the snapshot's <i>epoch</i>, its state in the store.
 */
record SnapshotStub(VolumeDirectory directory, Inventory.Log snapshot, long store) {
  private static final long MEMORY_BYTES = 16 << 20;

  /** Fails with CONFLICT unless the snapshot still has the expected version. */
  void write(Epoch epoch, long volumeBytes, long expectedVersion) throws AshlarException {
    Invariant.check(
        snapshot.role == Inventory.Role.SNAPSHOT,
        () -> "The log " + snapshot.name + " is to be emptied, but is no snapshot");
    AshlarFileSystem fs = directory.fs();
    LogBase base = new LogBase(store, epoch, 0);
    StoreName stub =
        new StoreName(
            snapshot.volume, StoreName.Kind.STUB, store, StoreName.random(directory.world()));
    long inode = fs.mknod(directory.inode(), stub.toString(), 0600, snapshot.file.policy()).inode();
    try (OpenFile file = new OpenFile(fs, inode)) {
      VolumeConfig config = VolumeConfig.offline(directory.world(), MEMORY_BYTES);
      var _ = Volume.create(file, volumeBytes, config, base);
    }
    byte[] notice = BaseNotice.repeating(base, volumeBytes).encode();
    new FrozenFiles(fs)
        .replace(
            new ExtentRequest.Pin(snapshot.file.inode(), expectedVersion),
            new Inode(inode),
            BaseNotice.ATTRIBUTE,
            notice);
    directory.unlink(stub);
  }
}
