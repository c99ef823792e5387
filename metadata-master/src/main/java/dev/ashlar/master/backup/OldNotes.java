package dev.ashlar.master.backup;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.AccessKey;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ManifestRequest;
import dev.ashlar.protocol.message.RecoveryNotes;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads the {@link RecoveryNotes} that releases before 0.7.0 left on the disks. For one thread. */
final class OldNotes {
  private static final Logger LOG = LoggerFactory.getLogger(OldNotes.class);
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final Metadata metadata;
  private final ClusterView view;
  private final RpcSender sender;
  private final Set<Long> disksRead = new HashSet<>();
  private final Set<RecoveryNotes> notes = new LinkedHashSet<>();
  private boolean unapplied;

  OldNotes(Metadata metadata, ClusterView view, RpcSender sender) {
    this.metadata = metadata;
    this.view = view;
    this.sender = sender;
  }

  /** Returns whether there are notes that have not been applied. */
  boolean read(List<Long> disks) {
    for (long disk : disks) {
      if (disksRead.add(disk)) {
        try (RpcReply reply =
            sender.call(
                metadata.world(),
                view.disk(disk).address(),
                new ManifestRequest.ReadNotes(disk),
                TIMEOUT)) {
          if (reply.message() instanceof ChunkReply.Notes(RecoveryNotes stored)
              && stored != null
              && stored.cluster() == metadata.topology().cluster().cluster()) {
            unapplied |= notes.add(stored);
          }
        } catch (AshlarException e) {
          disksRead.remove(disk);
          LOG.debug("Cannot read the recovery notes of disk {}: {}", disk, e.getMessage());
        }
      }
    }
    return unapplied;
  }

  /**
   * Returns whether the notes have omitted changes.
   *
   * @param backupMs the time of the restored backup; 0 for masters that started from an old copy
   * @param changed receives the inodes that have changed since that backup
   */
  boolean apply(Restrictions restrictions, long backupMs, LongConsumer changed)
      throws AshlarException {
    for (RecoveryNotes each : notes) {
      restrictions.revoke(each.revocations());
      restrictions.removeKeys(key -> isRemoved(each, key));
    }
    if (backupMs != 0) {
      restrictions.lock(
          notes.stream()
              .flatMap(each -> each.locks().stream())
              .filter(lock -> lock.timeMs() >= backupMs)
              .distinct()
              .sorted(Comparator.comparingLong(RecoveryNotes.LockChange::timeMs))
              .map(RecoveryNotes.LockChange::command)
              .toList());
      notes.stream()
          .flatMap(each -> each.changes().stream())
          .filter(change -> change.timeMs() >= backupMs)
          .forEach(change -> changed.accept(change.inode()));
    }
    unapplied = false;
    return backupMs != 0 && notes.stream().anyMatch(each -> each.omittedMs() >= backupMs);
  }

  /** An id can be used again, which the notes of 0.5.0 do not record. */
  private static boolean isRemoved(RecoveryNotes notes, AccessKey key) {
    int at = notes.removedKeys().indexOf(key.id());
    return at >= 0
        && (at >= notes.removals().size()
            || key.createdMs() <= notes.removals().get(at).createdUntilMs());
  }
}
