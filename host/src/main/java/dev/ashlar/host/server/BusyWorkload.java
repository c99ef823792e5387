package dev.ashlar.host.server;

import dev.ashlar.cli.FailedException;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ChangeWatcher;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.maintenance.Worker;
import dev.ashlar.master.backup.BackupFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.job.Job;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.RecoveryRequest;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements {@code ashlar up --busy}, which makes a local cluster look like one in use. {@link
 * #prepare} stores a volume, a quota, a snapshot and a backup pin. The {@linkplain #addClients
 * clients} are a maintenance job, so they need no process of their own and survive a failover.
 */
public final class BusyWorkload {
  /** The name of the flag, the volume and the snapshot. */
  public static final String NAME = "busy";

  private static final Logger LOG = LoggerFactory.getLogger(BusyWorkload.class);
  private static final VolumeRef VOLUME = new VolumeRef(NAME, "");
  private static final long VOLUME_BYTES = 16 << 20;
  private static final long BACKUP_ID = 1;
  private static final long QUOTA = 1L << 60;
  private static final Duration POLL = Duration.ofMillis(200);
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private BusyWorkload() {}

  /** Creates the missing parts, and returns once the clients run. Needs an admin's connection. */
  public static void prepare(AshlarFileSystem fs) throws IOException {
    VolumeService volumes = volumes(fs);
    if (!volumes.names().contains(VOLUME)) {
      volumes.create(VOLUME, VOLUME_BYTES, "");
    }
    if (fs.quotas().usage(Attr.ROOT, false).quotas().isEmpty()) {
      fs.quotas().set(Attr.ROOT, QUOTA, QUOTA);
    }
    if (fs.snapshots().list(Attr.ROOT).stream().noneMatch(s -> s.name().equals(NAME))) {
      var _ = fs.snapshots().create(Attr.ROOT, NAME);
    }
    var _ = // reading a backup pins its data
        BackupFile.write(
            OutputStream.nullOutputStream(),
            page ->
                fs.admin()
                    .recovery(
                        new RecoveryRequest.ReadBackup(BACKUP_ID, page),
                        RecoveryReply.BackupPage.class));
    Deadline deadline = new Deadline(RealWorld.INSTANCE, TIMEOUT);
    while (fs.leaseHolder(volumes.identity(VOLUME)).isEmpty()) {
      if (!deadline.pause()) {
        throw new FailedException("The maintenance process has not attached the volume " + NAME);
      }
    }
  }

  /** Watches the whole tree and keeps the volume attached. */
  public static void addClients(Worker worker) {
    worker.runOnPrimary(NAME, Clients::new);
  }

  private record Clients(AshlarFileSystem fs, BooleanSupplier proceed) implements Job {
    @Override
    public Duration pause() {
      return POLL;
    }

    @Override
    public void run() {
      VolumeService volumes = volumes(fs);
      try {
        if (volumes.names().contains(VOLUME)) {
          try (PosixFileSystem posix = new PosixFileSystem(fs);
              ChangeWatcher watcher = posix.watch(Attr.ROOT, ChangeWatcher.Scope.TREE, false);
              AttachedVolume volume = volumes.attach(VOLUME, () -> VOLUME_BYTES)) {
            while (proceed.getAsBoolean()
                && !volume.isFenced()
                && !Thread.currentThread().isInterrupted()) {
              // Parking keeps the interrupt, so closing does not wait.
              LockSupport.parkNanos(POLL.toNanos());

              var _ = watcher.poll(Duration.ofSeconds(1));
            }
          }
        }
      } catch (AshlarException e) {
        LOG.debug("The clients of the busy cluster failed, will retry: {}", e.getMessage());
      }
    }
  }

  private static VolumeService volumes(AshlarFileSystem fs) {
    return new VolumeService(fs, RealWorld.INSTANCE, "ashlar up --" + NAME, TIMEOUT);
  }
}
