package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;

/** Queries about snapshots, usage and quotas. */
public sealed interface TreeRequest extends MasterRequest.Tree {
  /** The most items in a request or a reply. */
  int PAGE = 1_000;

  /**
   * Answered by {@link TreeReply.SnapshotPage}, newest first.
   *
   * @param directory 0 for the snapshots of all directories
   * @param before 0, or the {@code next} of the previous page
   */
  @Tag(3100)
  @Needs(Privilege.READ_FILES)
  record ListSnapshots(long directory, long before) implements TreeRequest {}

  /** Answered by {@link TreeReply.Schedules}. */
  @Tag(3101)
  @Needs(Privilege.READ_FILES)
  record ListSchedules() implements TreeRequest {}

  /**
   * Compares two states of one directory, of which at least one is in a snapshot. Only inodes that
   * are below it in both states are compared. Answered by {@link TreeReply.Differences}.
   *
   * @param entries whether to compare the entries of directories, or else attributes and versions
   * @param cursor empty, or the {@code next} of the previous page
   */
  @Tag(3102)
  @Needs(Privilege.READ_FILES)
  record Compare(long from, long to, boolean entries, byte[] cursor) implements TreeRequest {}

  /**
   * Finds files below a directory, which may be in another snapshot than they are. Answered by
   * {@link TreeReply.Locations}.
   */
  @Tag(3103)
  @Needs(Privilege.READ_FILES)
  record LocateFiles(long directory, long[] inodes) implements TreeRequest {}

  /**
   * The attributes of a file in the newest snapshot above it. Answered by AttrReply, or NOT_FOUND.
   */
  @Tag(3104)
  @Needs(Privilege.READ_FILES)
  record GetFrozenAttr(long inode) implements TreeRequest {}

  /**
   * Answered by {@link TreeReply.TreeUsage}.
   *
   * @param recall whether to wait for the queued operations of mounts with write-back
   */
  @Tag(3105)
  @Needs(Privilege.READ_FILES)
  record GetTreeUsage(long directory, boolean recall) implements TreeRequest {}

  /**
   * Answered by {@link TreeReply.QuotaPage}.
   *
   * @param after 0, or the {@code next} of the previous page
   */
  @Tag(3106)
  @Needs(Privilege.READ_FILES)
  record ListQuotas(long after) implements TreeRequest {}

  /**
   * Answered by {@link TreeReply.ProtectionPage}.
   *
   * @param directory 0 for all directories
   * @param prefix of the names within one directory
   * @param cursor empty, or the {@code next} of the previous page
   */
  @Tag(4100)
  @Needs(Privilege.READ_FILES)
  record ListProtections(long directory, String prefix, byte[] cursor) implements TreeRequest {}

  /**
   * Finds the files that share data with one in a snapshot. Answered by {@link TreeReply.Clones}.
   *
   * @param from the directory in an earlier snapshot, or 0
   * @param to the directory in the snapshot of the file
   * @param version data that this version of the file already had is left out; -1 for none
   * @param offset 0, or the {@code next} of the previous page
   */
  @Tag(4130)
  @Needs(Privilege.READ_FILES)
  record FindClones(long from, long to, long inode, long version, long offset)
      implements TreeRequest {}

  /** Asks about up to {@link #PAGE} directories. Answered by {@link TreeReply.PendingPage}. */
  @Tag(4160)
  @Needs(Privilege.READ_FILES)
  record GetPendingUsage(long[] directories) implements TreeRequest {}

  /**
   * Lists the directories of a tree in a snapshot that had a quota or a schedule. Answered by
   * {@link TreeReply.FrozenSettingsPage}.
   *
   * @param after 0, or the {@code next} of the previous page
   */
  @Tag(4161)
  @Needs(Privilege.READ_FILES)
  record ListFrozenSettings(long directory, long after) implements TreeRequest {}

  /** Answered by {@link TreeReply.Copies}. */
  @Tag(5230)
  @Needs(Privilege.READ_FILES)
  record ListCopies() implements TreeRequest {}

  /**
   * The replicated directories and volumes that are or contain one, or all of them for directory 0.
   * Answered by {@link TreeReply.Replicas}.
   *
   * @param volume empty for the directory itself
   */
  @Tag(7100)
  @Needs(Privilege.READ_FILES)
  record ListReplicas(long directory, String volume) implements TreeRequest {}

  /** Answered by {@link TreeReply.SiteJobs}. */
  @Tag(7101)
  @Needs(Privilege.READ_FILES)
  record ListSiteJobs() implements TreeRequest {}

  /**
   * The safety snapshots of a directory, or all for 0, which {@link ListSnapshots} leaves out.
   * Answered by {@link TreeReply.SafetySnapshots}.
   *
   * @param after 0, or the {@code next} of the previous page
   */
  @Tag(7110)
  @Needs(Privilege.READ_FILES)
  record ListSafetySnapshots(long directory, long after) implements TreeRequest {}

  /**
   * Asks which snapshot has a {@linkplain dev.ashlar.protocol.SnapshotIds slot} now. Answered by
   * {@link TreeReply.Slot}.
   */
  @Tag(8210)
  @Needs(Privilege.READ_FILES)
  record GetSlot(int slot) implements TreeRequest {}
}
