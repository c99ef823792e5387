package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Answers about volumes. */
public sealed interface VolumeReply extends MasterReply.Volumes {
  /**
   * @param present whether its gateway is alive
   * @param host that of its gateway; empty unless it is present
   */
  record Attachment(AttachmentRow row, boolean present, String host) {}

  record Snapshot(VolumeSnapshotRow row, Attr file) {}

  /**
   * @param dataBytes the size of the file without its holes; 0 unless a store lists it
   */
  record StoreFile(StoreFileRow row, Attr file, long dataBytes) {
    public StoreFile(StoreFileRow row, Attr file) {
      this(row, file, 0);
    }
  }

  /**
   * @param row its origin has the present name
   * @param log as of its last commit
   * @param leaseHost the host that holds the lease of the log; null if it is free
   * @param frozenBytes the length of the longest frozen copy of the log
   * @param storeVersion changes whenever the job commits to its store
   * @param snapshots those that the query has selected
   * @param timeline changes with each recovery of the masters
   * @param logBytes the size of the log without its holes
   */
  record Volume(
      VolumeRow row,
      Attr log,
      VolumeUse use,
      @Nullable String leaseHost,
      long frozenBytes,
      long storeVersion,
      List<Attachment> attachments,
      List<AttachmentRow.Fence> fences,
      List<Snapshot> snapshots,
      long timeline,
      long logBytes) {}

  /**
   * @param epochs all on which a log builds or is about to build
   * @param members the volumes whose logs or snapshots use the store
   * @param hasUnknownBase whether a log may build on any other epoch
   */
  record Store(
      StoreRow row,
      List<StoreFile> files,
      long[] epochs,
      long[] members,
      boolean hasUnknownBase,
      List<Grantee> grantees) {}

  /**
   * A member of a store that has asked for grants.
   *
   * @param epochs those of its log and its snapshots
   * @param lanes those of other volumes in which these can have blocks
   */
  record Grantee(long volume, long log, boolean complete, long[] epochs, int[] lanes) {}

  /**
   * The directory of the volumes.
   *
   * @param strays how many of its entries have no row
   * @param suspended whether a transfer has changed it, so that no row counts
   */
  record Directory(long inode, long version, long strays, boolean suspended) {}

  /**
   * @param next the id after which the listing goes on; 0 at its end
   * @param directory null if there is none
   */
  @Tag(8780)
  record Page(List<Volume> volumes, long next, @Nullable Directory directory)
      implements VolumeReply {}

  @Tag(8781)
  record Snapshots(List<Snapshot> snapshots, boolean more) implements VolumeReply {}

  @Tag(8782)
  record Attachments(List<Attachment> attachments) implements VolumeReply {}

  @Tag(8783)
  record StoreFiles(List<StoreFile> files) implements VolumeReply {}

  @Tag(8784)
  record Stores(List<Store> stores, boolean more) implements VolumeReply {}

  @Tag(8785)
  record Changed(VolumeRow volume) implements VolumeReply {}

  @Tag(8786)
  record Fences(List<AttachmentRow.Fence> fences) implements VolumeReply {}
}
