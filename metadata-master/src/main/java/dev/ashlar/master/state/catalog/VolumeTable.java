package dev.ashlar.master.state.catalog;

import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.PathWalk;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeSnapshotRow;
import dev.ashlar.protocol.message.VolumeUse;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads the rows of volumes and snapshots. While a transfer has suspended them, none is found. */
public record VolumeTable(Tables t) {
  /**
   * @param directory that of the files; 0 while there are none
   * @param files how many files have rows
   */
  public record Head(long directory, long files, boolean suspended) {
    static final Head NONE = new Head(0, 0, false);
  }

  /** The order is the stored format: append only. */
  public enum Role {
    LOG,
    SNAPSHOT,
    STORE_FILE
  }

  /**
   * What a file belongs to.
   *
   * @param volume 0 for a file of a store
   * @param storeFile the key of its row if it is one; else empty
   */
  public record FileRow(Role role, long volume, byte[] storeFile) {}

  public Head head() {
    return t.level() < FeatureLevel.VOLUME_ROWS
        ? Head.NONE
        : t.getOrDefault(Head.class, Table.VOLUME_HEAD.key(), Head.NONE);
  }

  /** Whether any row counts. */
  public boolean isActive() {
    Head head = head();
    return head.files > 0 && !head.suspended;
  }

  /**
   * The inode of the directory of the volumes, which a symbolic link may lead to; 0 if there is
   * none.
   */
  public long directory() {
    long known = head().directory;
    if (known != 0 && t.inode(known) != null) {
      return known;
    }
    try {
      return new PathWalk(t, VolumeFiles.DIRECTORY + "/", true).walk().attr().inode();
    } catch (Refusal noDirectory) {
      return 0;
    }
  }

  public @Nullable FileRow file(long inode) {
    return isActive() ? t.get(FileRow.class, Table.VOLUME_FILES.key(inode)) : null;
  }

  public @Nullable VolumeRow find(long id) {
    return isActive() ? t.get(VolumeRow.class, Table.VOLUMES.key(id)) : null;
  }

  /** The volume that has a file as its log or as a snapshot. */
  public @Nullable VolumeRow ofFile(long inode) {
    FileRow file = file(inode);
    return file == null ? null : find(file.volume);
  }

  /** The volume whose log has this entry in the directory. */
  public @Nullable VolumeRow ofEntry(String name) {
    EntryRow entry = Inodes.entryIfValid(t, directory(), name);
    VolumeRow volume = entry == null ? null : ofFile(entry.inode());
    return entry != null && volume != null && volume.log() == entry.inode() ? volume : null;
  }

  public VolumeRow existing(long id) {
    VolumeRow volume = find(id);
    if (volume == null || volume.state() == VolumeRow.State.DELETING) {
      throw changed("The volume was removed");
    }
    return volume;
  }

  /** Refuses unless a volume still has a log, and one of some states. */
  public VolumeRow require(long id, long log, VolumeRow.State... states) {
    VolumeRow volume = existing(id);
    if (volume.log() != log || !List.of(states).contains(volume.state())) {
      throw changed("The volume was removed or replaced");
    }
    return volume;
  }

  /** The refusal of a command whose object is no longer what it began with. */
  public static Refusal changed(String what) {
    return new Refusal(
        ErrorCode.CONFLICT,
        ErrorReason.TARGET_CHANGED,
        "",
        what
            + " while this command ran, so the command has stopped; check the present state before you repeat it");
  }

  public VolumeUse use(long volume) {
    return t.getOrDefault(VolumeUse.class, Table.VOLUME_USES.key(volume), VolumeUse.NONE);
  }

  /** Refuses while the files of a volume's snapshots do not all have their names. */
  public void requireSettled(VolumeRow volume) {
    if (use(volume.id()).moving()) {
      throw new Refusal(
          ErrorCode.RETRY, ErrorReason.IN_PROGRESS, "", "The volume is being renamed or removed");
    }
  }

  public @Nullable VolumeSnapshotRow snapshot(long id) {
    FileRow file = file(id);
    return file == null
        ? null
        : t.get(VolumeSnapshotRow.class, Table.VOLUME_SNAPSHOTS.key(file.volume, id));
  }

  public VolumeSnapshotRow existingSnapshot(long id) {
    VolumeSnapshotRow snapshot = snapshot(id);
    if (snapshot == null) {
      throw changed("The snapshot was removed");
    }
    return snapshot;
  }

  public List<VolumeSnapshotRow> snapshots(long volume, long after, int limit) {
    return t.rows(
        VolumeSnapshotRow.class,
        Table.VOLUME_SNAPSHOTS.key(volume),
        Table.VOLUME_SNAPSHOTS.key(volume, after + 1),
        limit);
  }

  /** The state of the log of a volume or of a snapshot. */
  public LogState content(long log) {
    VolumeRow volume = ofFile(log);
    return volume != null && volume.log() == log
        ? volume.content()
        : existingSnapshot(log).content();
  }

  /** A key prefix of the locks and holds of a volume's snapshots. */
  public byte[] protectionsOf(VolumeRow volume) {
    return new ProtectionRow.Target(directory(), VolumeFiles.nameOf(volume) + "@").key();
  }

  /** Whether a snapshot of any volume is locked. */
  public boolean hasLocks() {
    return t.all(ProtectionRow.class, Table.SNAPSHOT_PROTECTIONS.key(directory())).stream()
        .anyMatch(found ->
            found.row().lock() != null && ProtectionRow.Target.of(found.key()).isOfVolume());
  }

  public Policy policyOf(VolumeRow volume) {
    return Inodes.policy(Inodes.existing(t, volume.log()).attr().policy());
  }
}
