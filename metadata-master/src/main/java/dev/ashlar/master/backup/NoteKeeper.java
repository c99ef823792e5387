package dev.ashlar.master.backup;

import dev.ashlar.master.state.AppliedChanges;
import dev.ashlar.master.state.access.RevocationTable;
import dev.ashlar.master.state.object.AccessKeyTable;
import dev.ashlar.master.state.table.BackupPins;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.internal.RecoveryNotes;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.SecurityReply;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Tracks what a restored backup would lack: later revocations, S3 key removals and changed inodes.
 * Merges the {@link RecoveryNotes} read from the disks with newer events. Not thread-safe.
 */
final class NoteKeeper {
  private static final int MAX_CHANGES = 100_000;
  private static final int MAX_REMOVED_KEYS = 10_000;
  private static final int MAX_REVOCATIONS = 40_000;

  final Map<String, Long> revocations = new TreeMap<>();
  final SequencedSet<String> removedKeys = new LinkedHashSet<>();
  private final Set<String> keys = new TreeSet<>();
  private final Map<Long, Long> changesMs = new TreeMap<>();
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
    stored.keys().stream().limit(MAX_REMOVED_KEYS).forEach(keys::add);
    stored.removedKeys().forEach(this::removeKey);
    for (RecoveryNotes.Change change : stored.changes()) {
      if (changesMs.computeIfPresent(change.inode(), (_, ms) -> Math.max(ms, change.timeMs()))
          == null) {
        change(change.inode(), change.timeMs());
      }
    }
    omittedMs = Math.max(omittedMs, stored.omittedMs());
    version++;
  }

  private void revoke(SecurityReply.Revocation entry) {
    if (revocations.size() < MAX_REVOCATIONS || revocations.containsKey(entry.name())) {
      revocations.merge(entry.name(), entry.issuedUntilMs(), Math::max);
      version++;
    }
  }

  private void removeKey(String id) {
    removedKeys.addLast(id);
    if (removedKeys.size() > MAX_REMOVED_KEYS) {
      removedKeys.removeFirst();
    }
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

    Set<String> present = AccessKeyTable.ids(t);
    if (!present.equals(keys)) {
      keys.stream().filter(id -> !present.contains(id)).forEach(this::removeKey);
      keys.clear();
      keys.addAll(present);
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
    omit(applied.omittedMs());
  }

  RecoveryNotes notes(long cluster) {
    return new RecoveryNotes(
        cluster,
        revocations.entrySet().stream()
            .map(e -> new SecurityReply.Revocation(e.getKey(), e.getValue()))
            .toList(),
        List.copyOf(keys),
        List.copyOf(removedKeys),
        changesMs.entrySet().stream()
            .map(e -> new RecoveryNotes.Change(e.getKey(), e.getValue()))
            .toList(),
        omittedMs);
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
