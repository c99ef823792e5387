package dev.ashlar.master.backup;

import dev.ashlar.master.state.AppliedChanges;
import dev.ashlar.master.state.LockReplay;
import dev.ashlar.master.state.access.RevocationTable;
import dev.ashlar.master.state.object.AccessKeyTable;
import dev.ashlar.master.state.table.BackupPins;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.internal.RecoveryNotes;
import dev.ashlar.protocol.internal.RecoveryNotes.LockChange;
import dev.ashlar.protocol.message.AccessKey;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.SecurityReply;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Tracks what a restored backup would lack: later revocations, S3 key removals, locks and changed
 * inodes. Merges the {@link RecoveryNotes} read from the disks with newer events. Not thread-safe.
 */
final class NoteKeeper {
  private static final int MAX_CHANGES = 100_000;
  private static final int MAX_LOCKS = 20_000;
  private static final int MAX_REMOVED_KEYS = 10_000;
  private static final int MAX_REVOCATIONS = 40_000;

  final Map<String, Long> revocations = new TreeMap<>();

  /** By id, the last creation time of a key that was removed. An id can be used again. */
  private final SequencedMap<String, Long> removedKeys = new LinkedHashMap<>();

  /** The creation times of the present keys; 0 for those that only stored notes name. */
  private final Map<String, Long> keys = new TreeMap<>();

  private final Map<Long, Long> changesMs = new TreeMap<>();
  private final Set<LockChange> locks = new LinkedHashSet<>();
  private long omittedMs;
  private long revocationDigest;
  private long newestPin;
  private long newestPinMs;

  /** No backup has an inode with this number or a higher one. */
  private long nextInode;

  /** Increases with each change of the notes. */
  private long version;

  long version() {
    return version;
  }

  boolean hasSeenBackup() {
    return newestPin != 0;
  }

  /**
   * @param recovering whether the metadata may lack revocations; otherwise it has them all
   */
  void merge(RecoveryNotes stored, boolean recovering) {
    if (recovering) {
      stored.revocations().forEach(this::revoke);
    }
    stored.keys().stream().limit(MAX_REMOVED_KEYS).forEach(id -> keys.putIfAbsent(id, 0L));
    for (int i = 0; i < stored.removedKeys().size(); i++) {
      removeKey(
          stored.removedKeys().get(i),
          i < stored.removals().size()
              ? stored.removals().get(i).createdUntilMs()
              : Long.MAX_VALUE);
    }
    for (RecoveryNotes.Change change : stored.changes()) {
      if (changesMs.computeIfPresent(change.inode(), (_, ms) -> Math.max(ms, change.timeMs()))
          == null) {
        change(change.inode(), change.timeMs());
      }
    }
    stored.locks().forEach(this::lock);
    omittedMs = Math.max(omittedMs, stored.omittedMs());
    version++;
  }

  private void revoke(SecurityReply.Revocation entry) {
    if (revocations.size() < MAX_REVOCATIONS || revocations.containsKey(entry.name())) {
      revocations.merge(entry.name(), entry.issuedUntilMs(), Math::max);
      version++;
    }
  }

  private void removeKey(String id, long createdUntilMs) {
    removedKeys.putLast(id, Math.max(createdUntilMs, removedKeys.getOrDefault(id, 0L)));
    if (removedKeys.size() > MAX_REMOVED_KEYS) {
      removedKeys.pollFirstEntry();
    }
  }

  boolean isRemoved(AccessKey key) {
    return key.createdMs() <= removedKeys.getOrDefault(key.id(), Long.MIN_VALUE);
  }

  /** Records a changed inode, at most once per backup. */
  private void change(long inode, long timeMs) {
    long notedMs = changesMs.getOrDefault(inode, 0L);
    if (notedMs == 0 && changesMs.size() == MAX_CHANGES) {
      omit(timeMs);
    } else if (notedMs <= newestPinMs && timeMs > notedMs) {
      changesMs.put(inode, timeMs);
      version++;
    }
  }

  private void lock(LockChange change) {
    if (locks.size() == MAX_LOCKS && !locks.contains(change)) {
      omit(change.timeMs());
    } else if (locks.add(change)) {
      version++;
    }
  }

  /** In the order in which they were applied. */
  List<Command> locksSince(long backupMs) {
    return locks.stream()
        .filter(lock -> lock.timeMs() >= backupMs)
        .sorted(Comparator.comparingLong(LockChange::timeMs))
        .map(LockChange::command)
        .toList();
  }

  private void omit(long timeMs) {
    if (omittedMs <= newestPinMs && timeMs > omittedMs) {
      omittedMs = timeMs;
      version++;
    }
  }

  /** Records new revocations, key removals and changes, and drops those older than all backups. */
  void update(Tables t, AppliedChanges.Batch applied) {
    SecurityReply.Revocations revoked = RevocationTable.list(t, revocationDigest);
    revocationDigest = revoked.digest();
    revoked.entries().forEach(this::revoke);

    Map<String, Long> present =
        AccessKeyTable.list(t).stream()
            .collect(Collectors.toMap(AccessKey::id, AccessKey::createdMs));
    if (!present.equals(keys)) {
      keys.forEach((id, createdMs) -> {
        if (createdMs == 0 ? !present.containsKey(id) : !createdMs.equals(present.get(id))) {
          removeKey(id, createdMs == 0 ? t.cluster().timeNs() / 1_000_000 : createdMs);
        }
      });
      keys.clear();
      keys.putAll(present);
      version++;
    }

    List<BackupPins.Pin> pins = BackupPins.all(t);
    if (pins.isEmpty()) {
      return;
    }
    if (pins.getFirst().id() != newestPin) {
      newestPin = pins.getFirst().id();
      newestPinMs = pins.getFirst().createdNs() / 1_000_000;
      nextInode = t.cluster().nextInode();
    }
    long oldestMs = pins.getLast().createdNs() / 1_000_000;
    changesMs.values().removeIf(timeMs -> timeMs < oldestMs);
    applied
        .timesMs()
        .forEach((inode, timeMs) -> {
          if (inode < nextInode && timeMs >= oldestMs) {
            change(inode, timeMs);
          }
        });
    locks.removeIf(lock -> lock.timeMs() < oldestMs);
    applied.locks().stream()
        .filter(lock -> LockReplay.subject(lock.command()) < nextInode && lock.timeMs() >= oldestMs)
        .forEach(this::lock);
    omit(applied.omittedMs());
  }

  RecoveryNotes notes(long cluster) {
    return new RecoveryNotes(
        cluster,
        revocations.entrySet().stream()
            .map(e -> new SecurityReply.Revocation(e.getKey(), e.getValue()))
            .toList(),
        List.copyOf(keys.keySet()),
        List.copyOf(removedKeys.keySet()),
        changesMs.entrySet().stream()
            .map(e -> new RecoveryNotes.Change(e.getKey(), e.getValue()))
            .toList(),
        omittedMs,
        removedKeys.values().stream().map(RecoveryNotes.Removal::new).toList(),
        List.copyOf(locks));
  }

  RecoveryReply.Changes changesSince(long backupMs) {
    return new RecoveryReply.Changes(
        changesMs.entrySet().stream()
            .filter(e -> e.getValue() >= backupMs)
            .mapToLong(Map.Entry::getKey)
            .toArray(),
        omittedMs >= backupMs);
  }
}
