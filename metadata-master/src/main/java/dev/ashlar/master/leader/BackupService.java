package dev.ashlar.master.leader;

import dev.ashlar.master.backup.BackupSource;
import dev.ashlar.master.health.Problem;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.cluster.BackupCommands;
import dev.ashlar.master.state.log.BackupLogCommand;
import dev.ashlar.master.state.table.BackupPins;
import dev.ashlar.master.state.table.BackupPins.Pin;
import dev.ashlar.master.state.table.BackupPins.Release;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.RecoveryRequest;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Pins the data of metadata backups during one term, ends the pins, and reports on both. Only the
 * duty thread may call {@link #run}; the rest is thread-safe.
 */
public final class BackupService {
  private static final Logger LOG = LoggerFactory.getLogger(BackupService.class);

  /** The pin of a backup that is abandoned ends after this time. */
  private static final long UNFINISHED_NS = Duration.ofMinutes(10).toNanos();

  /** How long writers wait for space after a pin was released. */
  private static final long RELEASE_WAIT_NS = Duration.ofSeconds(20).toNanos();

  /** The pause between two releases, in which the space of the first pin is freed. */
  private static final long RELEASE_PAUSE_NS = Duration.ofSeconds(3).toNanos();

  /** With an archive, a released pin costs only the way back to its backup. */
  private static final long RELEASE_WARNING_NS = Duration.ofHours(1).toNanos();

  private final Metadata metadata;
  private final World world;
  private final BooleanSupplier readOnly;
  private final LongSupplier trustedMs;

  private volatile boolean spaceWanted;
  private volatile long releasedNs;

  BackupService(Metadata metadata, BooleanSupplier readOnly, LongSupplier trustedMs) {
    this.metadata = metadata;
    this.trustedMs = trustedMs;
    this.readOnly = readOnly;
    world = metadata.world();

    releasedNs = world.nanoTime() - RELEASE_WAIT_NS;
  }

  /** Reads a page. A cluster that is read-only is backed up without a pin. */
  public RecoveryReply.BackupPage read(RecoveryRequest.ReadBackup request, BackupSource source)
      throws AshlarException {
    long backup = request.backup();
    if (request.page() == 0 && canPin()) {
      metadata.proposeAndWait(new BackupLogCommand.BeginPin(backup, UNFINISHED_NS));
    }
    RecoveryReply.BackupPage page = source.read(request);
    Pin pin = pins().stream().filter(p -> p.backup() == backup).findFirst().orElse(null);
    if (pin != null && canPin()) {
      if (page.last()) {
        metadata.proposeAndWait(
            new BackupLogCommand.RenewPin(backup, RecoveryRequest.PinBackup.DEFAULT.toNanos()));
      } else if (request.page() == 0 || pin.expiresNs() - world.wallNs() < UNFINISHED_NS / 2) {
        metadata.proposeAndWait(new BackupLogCommand.RenewPin(backup, UNFINISHED_NS));
      }
    }
    return page;
  }

  private boolean canPin() {
    return !readOnly.getAsBoolean();
  }

  private List<Pin> pins() {
    return metadata.read(BackupPins::all);
  }

  public Message pin(RecoveryRequest.PinBackup m) throws AshlarException {
    return !canPin()
        ? new MasterReply.Done()
        : metadata.proposeAndWait(
            m.pinMs() <= 0
                ? new BackupLogCommand.EndPin(m.backup())
                : new BackupLogCommand.RenewPin(
                    m.backup(), TimeUnit.MILLISECONDS.toNanos(m.pinMs())));
  }

  public RecoveryReply.Protection protection() {
    return metadata.read(t -> {
      SnapshotRow.Head snapshots = SnapshotRow.head(t);
      return new RecoveryReply.Protection(
          BackupCommands.stored(t),
          BackupPins.all(t).stream()
              .map(pin ->
                  new RecoveryReply.BackupPin(
                      pin.backup(),
                      pin.createdNs() / 1_000_000,
                      pin.expiresNs() / 1_000_000,
                      pin.bytes()))
              .toList(),
          snapshots.count(),
          snapshots.heldBytes());
    });
  }

  /** Drops the backups that earlier releases have left on the disks. */
  void dropReplaced(long archivedIndex) {
    if (metadata.read(BackupCommands::stored).stream()
        .anyMatch(backup -> backup.info().index() < archivedIndex)) {
      var _ = metadata.propose(new BackupLogCommand.DropDiskBackups(archivedIndex));
    }
  }

  /**
   * Records a write that found no space. Returns whether it should wait for pins to be released.
   */
  boolean canFreeSpace() {
    boolean pinned = holdSpace(pins());
    if (pinned) {
      spaceWanted = true;
    }
    return pinned || world.nanoTime() - releasedNs < RELEASE_WAIT_NS;
  }

  private static boolean holdSpace(List<Pin> pins) {
    return pins.stream().anyMatch(pin -> pin.bytes() > 0);
  }

  void run(BooleanSupplier shortOfSpace) {
    List<Pin> pins = pins();
    for (Pin pin : pins) {
      if (pin.expiresNs() / 1_000_000 < trustedMs.getAsLong()) {
        var _ = metadata.propose(new BackupLogCommand.EndPin(pin.backup()));
      }
    }
    if (!holdSpace(pins)) {
      spaceWanted = false;
    } else if (world.nanoTime() - releasedNs >= RELEASE_PAUSE_NS
        && (spaceWanted || shortOfSpace.getAsBoolean())) {
      spaceWanted = false;
      releasedNs = world.nanoTime();
      // Release the oldest pins until one frees space, or they would inherit the chunks.
      for (Pin pin : pins.reversed()) {
        release(pin);
        if (pin.bytes() > 0) {
          break;
        }
      }
    }
  }

  private void release(Pin pin) {
    LOG.warn("{}", releaseMessage(pin.createdNs()));
    var _ = metadata.propose(new BackupLogCommand.ReleasePin(pin.backup()));
  }

  private static String releaseMessage(long backupNs) {
    return "The cluster was full, so the metadata backup of "
        + Instant.ofEpochSecond(TimeUnit.NANOSECONDS.toSeconds(backupNs))
        + " no longer keeps the data that was deleted or overwritten since";
  }

  /** Whether a released pin would still last, and no backup has been taken since. */
  private boolean isMissed(Release release, RecoveryReply.Protection protection) {
    long releasedMs = release.releasedNs() / 1_000_000;
    return world.wallNs() < release.expiresNs()
        && protection.pins().stream().noneMatch(pin -> pin.createdMs() > releasedMs)
        && protection.backups().stream().noneMatch(backup -> backup.info().timeMs() > releasedMs);
  }

  List<Problem> healthReasons(boolean archived) {
    List<Problem> reasons = new ArrayList<>();
    RecoveryReply.Protection protection = protection();
    Release release = metadata.read(t -> Optional.ofNullable(Release.last(t))).orElse(null);
    if (release != null
        && isMissed(release, protection)
        && (!archived || world.wallNs() - release.releasedNs() < RELEASE_WARNING_NS)) {
      reasons.add(
          Problem.of(
              HealthCode.BACKUP_PIN_RELEASED,
              releaseMessage(release.createdNs()),
              "If the cluster is still full, add disks or delete files. Then run 'ashlar metadata backup"
                  + (archived ? " FILE'" : "'")));
    }

    return reasons;
  }
}
