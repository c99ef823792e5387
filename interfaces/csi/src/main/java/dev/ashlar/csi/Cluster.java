package dev.ashlar.csi;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.volume.hosting.Attachments;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;

/**
 * The CSI driver's only state: key-value tables ({@link Records}) stored in the Ashlar cluster.
 *
 * @param volumes by {@link Id#key} of the name: its id, policy and source, separated by spaces
 * @param snapshots by {@link Id#key} of the name: the id and the size
 * @param deleted the ids of volumes whose data stays until their last snapshot is deleted
 * @param formatting the ids of block volumes on which mkfs has started, but may not have ended
 * @param nodes by {@link Id#key} of the name: that name
 */
record Cluster(
    AshlarFileSystem fs,
    Records volumes,
    Records snapshots,
    Records deleted,
    Records formatting,
    Records nodes) {
  private static final int PAGE = 500;

  Cluster(AshlarFileSystem fs) {
    this(
        fs,
        new Records(fs, "volumes"),
        new Records(fs, "snapshots"),
        new Records(fs, "deleted"),
        new Records(fs, "formatting"),
        new Records(fs, "nodes"));
  }

  BlockStorage blocks() {
    return new BlockStorage(fs);
  }

  /** Only block volumes are attached. */
  Attachments attachments(Id id) {
    return new Attachments(fs, blocks().volumes(), id.volumeName());
  }

  /** Whether the masters answer in time. */
  boolean answers(Duration timeout) throws InterruptedException {
    try {
      return Background.call(() -> fs.getattr(Attr.ROOT)).await(timeout);
    } catch (IOException e) {
      return !(e instanceof AshlarException known && Retry.isOutage(known));
    }
  }

  Storage storage(Id id) {
    return id.kind() == Id.Kind.BLOCK ? blocks() : new DirectoryStorage(fs);
  }

  /** Empty if the volume does not exist, or has been deleted. */
  OptionalLong size(Id volume) throws IOException {
    return deleted.get(volume.toString()).isPresent()
        ? OptionalLong.empty()
        : storage(volume).size(volume);
  }

  Id existing(String volumeId) throws IOException {
    Id id = Id.ofVolume(volumeId).orElse(null);
    if (id == null || size(id).isEmpty()) {
      throw Refusals.notFound("The volume " + volumeId);
    }
    return id;
  }

  /** Removes the data of a deleted volume, once it has no snapshots. */
  void collect(Id volume) throws IOException {
    if (deleted.get(volume.toString()).isPresent() && storage(volume).snapshots(volume).isEmpty()) {
      storage(volume).delete(volume);
      formatting.remove(volume.toString());
      deleted.remove(volume.toString());
    }
  }

  /** Removes the deleted volumes whose last snapshot was removed outside of the driver. */
  void collectAll() throws IOException {
    for (List<String> keys = deleted.keys("", PAGE);
        !keys.isEmpty();
        keys = deleted.keys(keys.getLast(), PAGE)) {
      for (String key : keys) {
        collect(Id.parse(key).orElseThrow());
      }
    }
  }
}
