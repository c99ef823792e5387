package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;

/** Queries about volumes. Limited credentials see only their own. None waits for a journal. */
public sealed interface VolumeRequest extends MasterRequest.Volumes {
  /** The most rows that one answer has. */
  int PAGE = 256;

  /**
   * The volume that has an id, or whose log or snapshot has this inode, if there is one. Answered
   * by {@link VolumeReply.Page}, which includes that snapshot.
   */
  @Tag(8761)
  @Needs(Privilege.READ_FILES)
  record GetVolume(long id) implements VolumeRequest {}

  /**
   * The volumes of all states in the order of their ids. Answered by {@link VolumeReply.Page},
   * which includes the oldest snapshots that are to be absorbed or that expire.
   */
  @Tag(8762)
  @Needs(Privilege.READ_FILES)
  record ListVolumes(long after) implements VolumeRequest {}

  /** The snapshots of a volume, oldest first. Answered by {@link VolumeReply.Snapshots}. */
  @Tag(8763)
  @Needs(Privilege.READ_FILES)
  record ListVolumeSnapshots(long volume, long after) implements VolumeRequest {}

  /** Answered by {@link VolumeReply.Attachments}. */
  @Tag(8764)
  @Needs(Privilege.READ_FILES)
  record ListAttachments(long subject) implements VolumeRequest {}

  /**
   * The index and some lanes of a store. Answered by {@link VolumeReply.StoreFiles}.
   *
   * @param directory the directory of the volumes, which may be in a snapshot
   * @param log the token of a frozen log that is wanted too; 0 for none
   */
  @Tag(8765)
  @Needs(Privilege.READ_FILES)
  record FindStoreFiles(long directory, long store, int[] lanes, long log)
      implements VolumeRequest {}

  /**
   * Fails with NOT_GRANTED while the sender lacks the grants that a log needs in a store. Answered
   * by {@link MasterReply.Done}.
   */
  @Tag(8767)
  @Needs(Privilege.READ_FILES)
  record CheckGrants(long log, long store) implements VolumeRequest {}

  /** The stores in the order of their ids. Answered by {@link VolumeReply.Stores}. */
  @Tag(8766)
  @Needs(Privilege.READ_ALL)
  record ListStores(long after, int limit) implements VolumeRequest {}
}
