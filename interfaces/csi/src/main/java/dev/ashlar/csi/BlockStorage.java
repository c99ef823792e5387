package dev.ashlar.csi;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/** Implements CSI volumes of the block kind as Ashlar volumes. */
record BlockStorage(AshlarFileSystem fs, VolumeService volumes) implements Storage {
  private static final Duration DETACH_WAIT = Duration.ofSeconds(4);
  private static final int XFS_MAGIC = 0x58465342;
  private static final int EXT4_MAGIC_OFFSET = 1080;
  private static final short EXT4_MAGIC = 0x53EF;

  BlockStorage(AshlarFileSystem fs) {
    this(fs, new VolumeService(fs, RealWorld.INSTANCE, "the CSI driver", Duration.ofMinutes(1)));
  }

  private Optional<Attr> file(Id id) throws AshlarException {
    return Records.find(fs, VolumeFiles.DIRECTORY + "/" + id.volumeName());
  }

  Optional<VolumeInfo> info(Id volume) throws AshlarException {
    return file(volume).isEmpty()
        ? Optional.empty()
        : Optional.of(volumes.info(volume.volumeName()));
  }

  /** The usable free space in the volume's device class. */
  long freeBytes(Id volume) throws AshlarException {
    return fs.admin().space(file(volume).map(Attr::policy).orElse("")).usableFreeBytes();
  }

  boolean hasWriter(Id volume) throws AshlarException {
    return Calls.orElse(() -> volumes.hasWriter(volume.volumeName()), false, ErrorCode.NOT_FOUND);
  }

  /**
   * The type of the file system on a volume or snapshot; empty if nothing was ever written to it.
   */
  String fileSystem(Id id) throws AshlarException {
    ByteBuffer start = ByteBuffer.allocate(EXT4_MAGIC_OFFSET + Short.BYTES);
    if (volumes.info(id.volumeName()).usedBytes() == 0) {
      return "";
    }
    try (AttachedVolume volume =
        volumes.attachReadOnly(id.volumeName(), () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
      volume.read(0, start.slice(0, (int) Math.min(start.capacity(), volume.size())));
    }
    if (start.getInt(0) == XFS_MAGIC) {
      return "xfs";
    }
    return start.getShort(EXT4_MAGIC_OFFSET) == EXT4_MAGIC ? "ext4" : Requirements.UNKNOWN_CONTENT;
  }

  @Override
  public OptionalLong size(Id volume) throws AshlarException {
    return info(volume).stream().mapToLong(VolumeInfo::sizeBytes).findAny();
  }

  @Override
  public Map<String, Instant> snapshots(Id volume) throws AshlarException {
    return volumes.snapshotTimes(volume.volumeName());
  }

  @Override
  public void create(Id volume, long bytes, String policy, @Nullable Id source) throws IOException {
    if (file(volume).isEmpty() && source == null) {
      volumes.create(volume.volumeName(), bytes, policy);
    } else if (file(volume).isEmpty() && source != null) {
      volumes.cloneSnapshot(source.volumeName(), volume.volumeName());
    }
    Attr file = file(volume).orElseThrow();
    if (!policy.isEmpty() && !file.policy().equals(policy)) {
      var _ = fs.setPolicy(file.inode(), policy);
    }
  }

  @Override
  public void grow(Id volume, long bytes) throws AshlarException {
    volumes.resize(volume.volumeName(), bytes, false);
  }

  @Override
  public void delete(Id volume) throws AshlarException {
    Optional<Attr> file = file(volume);
    if (file.isPresent()) {
      volumes.remove(volume.volumeName(), file.get().inode());
    }
  }

  /** A gateway keeps the volume for a moment after its last client, so this waits for that. */
  @Override
  public void requireDeletable(Id volume) throws AshlarException {
    // A corrupt volume has no writer to wait for, and removing it checks that again.
    VolumeInfo info =
        Calls.orElse(() -> info(volume), Optional.<VolumeInfo>empty(), ErrorCode.CORRUPT)
            .orElse(null);
    Deadline deadline = new Deadline(RealWorld.INSTANCE, DETACH_WAIT);
    while (info != null && (!info.clients().isEmpty() || info.servedBy() != null)) {
      if (!info.clients().isEmpty() || !deadline.pause()) {
        String user =
            info.clients().isEmpty() ? info.servedBy() : info.clients().getFirst().gateway();
        throw new AshlarException(ErrorCode.LEASE_LOST, volume + " is still attached to " + user);
      }
      info = info(volume).orElse(null);
    }
  }

  @Override
  public void createSnapshot(Id snapshot) throws AshlarException {
    if (file(snapshot).isEmpty()) {
      volumes.snapshot(snapshot.volumeName());
    }
  }

  @Override
  public void deleteSnapshot(Id snapshot) throws AshlarException {
    delete(snapshot);
  }

  @Override
  public void unschedule(Id volume) throws AshlarException {
    if (fs.snapshots().schedules().stream()
        .anyMatch(schedule -> schedule.volume().equals(volume.name()))) {
      volumes.schedule(volume.volumeName(), Duration.ZERO, 0);
    }
  }
}
