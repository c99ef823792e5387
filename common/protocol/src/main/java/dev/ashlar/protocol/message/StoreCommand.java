package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The commands of the job that maintains stores. They are answered by {@link MasterReply.Done},
 * unless they say otherwise.
 */
public sealed interface StoreCommand extends Command.Extension {
  /** The most files or snapshots in one command. */
  int MAX_ITEMS = 4_096;

  /** The lease of the first copy of a store's index. A command with one fails once it has ended. */
  record Authority(long store, long epoch) {}

  /** Gives a volume without a store a new one, and announces its empty epoch. */
  @Tag(8740)
  @Needs(Privilege.MASTER)
  record CreateStore(long volume, long log) implements StoreCommand {}

  /**
   * Acquires the lease of an index or a lane. Answered by {@link MasterReply.Opened}.
   *
   * @param authority null for the first copy of the index
   * @param displaces whether to end another lease of the file. The job of a store with thousands of
   *     files keeps its leases until they expire
   */
  @Tag(8741)
  @Needs(Privilege.MASTER)
  record LeaseStoreFile(long inode, @Nullable Authority authority, boolean displaces)
      implements StoreCommand {}

  /** Creates a lane for the writes of a volume. Answered by {@link VolumeReply.StoreFiles}. */
  @Tag(8742)
  @Needs(Privilege.MASTER)
  record AddLane(Authority authority, long volume, int lane) implements StoreCommand {}

  /** Freezes the log of a volume or a snapshot. Answered by {@link VolumeReply.StoreFiles}. */
  @Tag(8743)
  @Needs(Privilege.MASTER)
  record FreezeLog(Authority authority, long log, long token) implements StoreCommand {}

  /** Removes a lane without live blocks, or a frozen log. */
  @Tag(8744)
  @Needs(Privilege.MASTER)
  record RemoveStoreFile(Authority authority, long inode) implements StoreCommand {}

  /** Removes files of a store that no log uses, and with the last one the store. */
  @Tag(8745)
  @Needs(Privilege.MASTER)
  record RemoveStore(long store) implements StoreCommand {}

  /**
   * Names the state that the store has made of a log. A snapshot's file is then emptied.
   *
   * @param present the base that the log has
   * @param absorbedBytes the length of the log that the new base includes
   */
  @Tag(8746)
  @Needs(Privilege.MASTER)
  record AnnounceBase(
      Authority authority,
      long log,
      LogState.Base present,
      LogState.Base base,
      long volumeBytes,
      long absorbedBytes)
      implements StoreCommand {}

  /**
   * Records the base that a log has taken. It must be the announced one, unless the base is
   * unknown.
   */
  @Tag(8747)
  @Needs(Privilege.MASTER)
  record ConfirmBase(long log, LogState.Base base) implements StoreCommand {}

  /** Tells the writer of a volume how far the job is behind. */
  @Tag(8748)
  @Needs(Privilege.MASTER)
  record SetPressure(long volume, VolumeUse.Pressure pressure) implements StoreCommand {}

  /**
   * The blocks of one segment of a lane that a volume sees.
   *
   * @param segment counts from the start of the lane
   * @param blocks a {@link java.util.BitSet}; empty to delete the grant
   */
  record Grant(long lane, long segment, byte[] blocks) {
    public static final int BLOCK_BYTES = 4_096;
    public static final int SEGMENT_BLOCKS = 8_192;
    public static final long SEGMENT_BYTES = (long) SEGMENT_BLOCKS * BLOCK_BYTES;
  }

  /**
   * Replaces grants of a volume that has asked for them.
   *
   * @param log CONFLICT if the volume has another by now
   * @param completes whether the volume then has all that it needs
   */
  @Tag(8749)
  @Needs(Privilege.MASTER)
  record PutGrants(
      Authority authority, long volume, long log, List<Grant> grants, boolean completes)
      implements StoreCommand {
    public static final int MAX_GRANTS = 256;
  }

  /** Makes rows for the files of a store, or only changes the state of its row. */
  @Tag(8750)
  @Needs(Privilege.MASTER)
  record AdoptStore(StoreRow store, List<StoreFileRow> files) implements StoreCommand {}

  /**
   * Makes rows for the files of a volume, or for further snapshots of one. The masters choose the
   * volume's id. Fails with CONFLICT if the volume has other snapshots that could have been listed.
   *
   * @param volume its log is 0 if that was deleted
   * @param ownFiles the inodes of the lanes and frozen logs that have its writes
   */
  @Tag(8751)
  @Needs(Privilege.MASTER)
  record AdoptVolume(VolumeRow volume, List<VolumeSnapshotRow> snapshots, long[] ownFiles)
      implements StoreCommand {}

  /**
   * Deletes some of the rows that a transfer has suspended, and ends the suspension with the last.
   */
  @Tag(8752)
  @Needs(Privilege.MASTER)
  record DropSuspendedRows() implements StoreCommand {}
}
