package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.ProtectionRow.Target;
import dev.ashlar.protocol.message.ReplicaState.Role;

/**
 * The role of a directory or volume that replication writes to, or whose copy has taken over. An
 * ordinary source has no row. Fields may only be appended.
 *
 * @param round the snapshot of the last complete round, as a {@link Target} names it; or empty
 * @param holder the role ends when this holder releases that snapshot
 * @param since for a promoted copy, the first snapshot id or, for a volume, the first inode number
 *     that was still unused at its promotion
 * @param receiving whether a transfer into the directory is unfinished
 */
public record ReplicaRow(Role role, String round, String holder, long since, boolean receiving) {
  public static final ReplicaRow NONE = new ReplicaRow(Role.SOURCE, "", "", 0, false);

  /**
   * A directory, or a volume in it.
   *
   * @param volume empty for the directory itself
   */
  public record Subject(long directory, String volume) {
    public static Subject of(Target snapshot) {
      String name = snapshot.name();
      return new Subject(snapshot.directory(), name.substring(0, Math.max(0, name.indexOf('@'))));
    }

    public static Subject of(byte[] key) {
      return new Subject(Keys.number(key, 0), Keys.name(key, 1));
    }

    public byte[] key() {
      return Table.REPLICAS.key(directory, volume);
    }

    public boolean isVolume() {
      return !volume.isEmpty();
    }

    public String path(Tables t) {
      return isVolume() ? Inodes.path(t, directory, volume) : Inodes.path(t, directory);
    }
  }

  public static ReplicaRow of(Tables t, Subject subject) {
    return t.getOrDefault(ReplicaRow.class, subject.key(), NONE);
  }

  public boolean isReadOnly() {
    return receiving || role.isReadOnly();
  }

  public ReplicaRow withRole(Role next, String nextRound, String nextHolder, long nextSince) {
    return new ReplicaRow(next, nextRound, nextHolder, nextSince, receiving);
  }

  public ReplicaRow withoutRole() {
    return NONE.withReceiving(receiving);
  }

  public ReplicaRow withReceiving(boolean unfinished) {
    return new ReplicaRow(role, round, holder, since, unfinished);
  }

  public void store(Changes c, Subject subject) {
    if (equals(NONE)) {
      c.delete(subject.key());
    } else {
      c.put(subject.key(), this);
    }
  }
}
