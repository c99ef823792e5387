package dev.ashlar.volume;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.protocol.World;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.replica.VolumeReplica;
import java.time.Duration;
import java.util.function.Consumer;

/** The volumes of a cluster, as sources and targets of replication. Thread-safe. */
public final class Volumes {
  private final VolumeService service;

  /**
   * @param process describes this process to others while it writes a volume
   * @param ioTimeout how long I/O waits for unavailable servers before it fails
   */
  public Volumes(AshlarFileSystem fs, World world, String process, Duration ioTimeout) {
    service = new VolumeService(fs, world, process, ioTimeout);
  }

  /**
   * A volume, which need not exist yet, as one side of a replication.
   *
   * @param notices receives messages for the user
   */
  public Replica replica(VolumeName name, Consumer<String> notices) {
    return new VolumeReplica(service, name.toRef(), notices);
  }
}
