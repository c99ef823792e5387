package dev.ashlar.volume.attachment;

import dev.ashlar.client.recall.RecallRequests;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lease.Draft;
import dev.ashlar.volume.lease.Holder;
import dev.ashlar.volume.lease.LeaseSource;
import dev.ashlar.volume.lease.LeasedLog;
import dev.ashlar.volume.lease.RowLeases;
import dev.ashlar.volume.previous.TokenLeases;
import java.time.Duration;
import java.util.Optional;

/**
 * Acquires the leases of volumes for a process that writes for itself, and waits for volumes that
 * are in use. Thread-safe.
 */
public record Leases(Holder holder) {
  public Catalog catalog() {
    return holder.catalog();
  }

  private LeaseSource sourceOf(VolumeRef name, long log) throws AshlarException {
    Optional<VolumeReply.Volume> row = catalog().awaitRow(log);
    return row.isPresent()
        ? new RowLeases(holder, row.get().row().id(), log, 0)
        : new TokenLeases(holder, name, log);
  }

  /**
   * Makes one attempt for work that changes no content, and returns empty if another process has
   * the lease.
   */
  public Optional<LeasedLog> tryClean(VolumeRef name, long log) throws AshlarException {
    return Optional.ofNullable(
        Calls.orNull(
            () ->
                LeasedLog.acquire(
                    catalog(), name, sourceOf(name, log), AttachmentCommand.Purpose.CLEAN),
            ErrorCode.LEASE_LOST));
  }

  /** Acquires a draft that has no other writer. */
  public LeasedLog acquire(VolumeRef name, Draft draft) throws AshlarException {
    return LeasedLog.acquire(catalog(), name, draft, AttachmentCommand.Purpose.WRITE);
  }

  /** Acquires a draft, once the lease of its earlier writer has ended. */
  public LeasedLog acquireAfterWriter(VolumeRef name, Draft draft) throws AshlarException {
    return await(draft.log(), LeaseSource.TAKEOVER_WAIT, () -> acquire(name, draft));
  }

  /** Acquires the log that has a name, once its writer has left or its lease has expired. */
  public LeasedLog acquireAfterWriter(VolumeRef name) throws AshlarException {
    Retry whileReplaced =
        new Retry(
            catalog().world,
            LeaseSource.DETACH_WAIT,
            e -> e.reason() == ErrorReason.TARGET_CHANGED);
    return whileReplaced.call(() ->
        acquire(
            name,
            catalog().get(name).inode(),
            AttachmentCommand.Purpose.WRITE,
            LeaseSource.TAKEOVER_WAIT));
  }

  /**
   * Acquires a volume once it has neither a writer nor a client that may write, as a replacement
   * requires.
   *
   * @param log the one that the command began with. The call fails if the name now has another
   */
  public LeasedLog acquireUnused(VolumeRef name, long log, Duration wait) throws AshlarException {
    name.requireVolume();
    var _ = catalog().requireSame(name, log);
    return acquire(name, log, AttachmentCommand.Purpose.WRITE_ALONE, wait);
  }

  private LeasedLog acquire(
      VolumeRef name, long log, AttachmentCommand.Purpose purpose, Duration wait)
      throws AshlarException {
    LeaseSource source = sourceOf(name, log);
    return await(log, wait, () -> LeasedLog.acquire(catalog(), name, source, purpose));
  }

  /**
   * Repeats an attempt while it finds the volume of a log in use, and asks the mappings that
   * nothing uses to end.
   */
  public <T> T await(long log, Duration wait, Calls.Call<T, AshlarException> attempt)
      throws AshlarException {
    Deadline deadline = new Deadline(catalog().world, wait);
    RecallRequests recall = new RecallRequests(catalog().fs, catalog().world);
    while (true) {
      try {
        return attempt.run();
      } catch (AshlarException e) {
        if (!LeaseSource.isBusy(e)) {
          throw e;
        }
        recallMappings(recall, log);
        if (!deadline.pause() && !recall.pause()) {
          throw e;
        }
      }
    }
  }

  /** Asks the writable mappings of a log's volume to end if nothing uses them. */
  public void recallMappings(RecallRequests recall, long log) throws AshlarException {
    VolumeReply.Volume volume = catalog().row(log).orElse(null);
    if (volume != null
        && volume.attachments().stream()
            .anyMatch(each ->
                each.present() && each.row().terms().mapping() && each.row().terms().writes())) {
      recall.request(volume.row().id());
    }
  }
}
