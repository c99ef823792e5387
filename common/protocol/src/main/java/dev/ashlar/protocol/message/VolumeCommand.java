package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.OptionalTail;
import dev.ashlar.protocol.codec.Tag;
import org.jspecify.annotations.Nullable;

/**
 * Commands that create, replace, rename and remove volumes. {@link ExtentCommand.Freeze} takes
 * their snapshots, and {@link Command.Unlink} removes one. Each is answered by {@link
 * VolumeReply.Changed}. A command that names a {@code log} fails with CONFLICT if the volume has
 * another by now.
 */
public sealed interface VolumeCommand extends Command.Extension {
  /**
   * The properties of a new volume.
   *
   * @param policy empty for that of its source, or else for the default
   * @param manager empty for none
   * @param origin null unless it stands for a clone of another snapshot than its source
   */
  record Spec(
      String name,
      String policy,
      String manager,
      VolumeRow.@Nullable Origin origin,
      int uid,
      int gid) {}

  /** The snapshot that is to keep the content that a command replaces. */
  record Keep(String name, boolean safety) {}

  /** The snapshot that a transfer has delivered. */
  record Received(String name, long guid) {}

  /** Creates a volume without data. */
  @Tag(8700)
  @Needs(Privilege.WRITE_FILES)
  record CreateVolume(Spec spec, long bytes) implements VolumeCommand {}

  /** Creates a volume from a snapshot, which must have been absorbed. */
  @Tag(8701)
  @Needs(Privilege.WRITE_FILES)
  record CloneVolume(Spec spec, long snapshot) implements VolumeCommand {}

  /**
   * Creates a draft with an empty log. If its source is not empty, the caller copies that.
   *
   * @param source a log whose bases the draft gets; null for none
   * @param transfer if not null, the draft replaces the earlier transfer to that name
   * @param only if not null, the one of these bases that the draft gets. The other may have later
   *     writes
   */
  @Tag(8702)
  @Needs(Privilege.WRITE_FILES)
  record CreateDraft(
      Spec spec,
      ExtentRequest.@Nullable Pin source,
      VolumeRow.@Nullable Transfer transfer,
      @OptionalTail LogState.@Nullable Base only)
      implements VolumeCommand {
    public CreateDraft(
        Spec spec, ExtentRequest.@Nullable Pin source, VolumeRow.@Nullable Transfer transfer) {
      this(spec, source, transfer, null);
    }
  }

  /** Records how far a transfer has come. */
  @Tag(8703)
  @Needs(Privilege.WRITE_FILES)
  record SaveTransfer(long draft, VolumeRow.Transfer transfer) implements VolumeCommand {}

  /**
   * Makes a draft a volume, or the content of the unused volume of its name. The sender may hold
   * the leases of both.
   *
   * @param log the present log of that volume; 0 if the name must be free
   */
  @Tag(8704)
  @Needs(Privilege.WRITE_FILES)
  record PublishDraft(long draft, long log, @Nullable Keep keep, @Nullable Received received)
      implements VolumeCommand {}

  /** Returns an unused volume to a snapshot of it, which must have been absorbed. */
  @Tag(8705)
  @Needs(Privilege.WRITE_FILES)
  record RollBackVolume(long volume, long log, long snapshot, @Nullable Keep keep)
      implements VolumeCommand {}

  /**
   * Gives an unused volume another name.
   *
   * @param from the state that it must have. A removed one is brought back
   */
  @Tag(8706)
  @Needs(Privilege.WRITE_FILES)
  record RenameVolume(long volume, VolumeRow.State from, String oldName, String name)
      implements VolumeCommand {}

  /** How a volume is removed. The order is the wire format: append only. */
  enum Disposal {
    /** A live volume is kept, so that it can be brought back. */
    KEEP,
    /** A live volume is deleted. */
    DELETE,
    /** A read-only copy is deleted, with the round that its job holds. */
    DELETE_COPY,
    /** A removed volume or a draft is deleted. */
    DISCARD
  }

  /**
   * Removes an unused volume, none of whose snapshots is locked or held.
   *
   * @param withSnapshots if false, it must have none but safety snapshots
   */
  @Tag(8707)
  @Needs(Privilege.WRITE_FILES)
  record RemoveVolume(long volume, long log, Disposal disposal, boolean withSnapshots)
      implements VolumeCommand {}

  /** Changes the settings of a volume. Fails with CONFLICT unless it has the expected ones. */
  @Tag(8708)
  @Needs(Privilege.WRITE_FILES)
  record ConfigureVolume(
      long volume, long log, VolumeRow.Settings expected, VolumeRow.Settings settings)
      implements VolumeCommand {}

  /** Records how much of a log the logs of other volumes share. It only guides the cleaner. */
  @Tag(8709)
  @Needs(Privilege.WRITE_FILES)
  record NoteSharing(long volume, long log, long sharedBytes) implements VolumeCommand {}

  /**
   * Makes a staged file, which the caller has copied from the snapshot of a directory, part of a
   * new store of a draft. The first call creates that store.
   *
   * @param own whether the volume wrote the data
   * @param base that of the draft, apart from the id of the store
   * @param last whether the store is then complete
   */
  @Tag(8710)
  @Needs(Privilege.WRITE_ALL)
  record AddCopiedFile(
      long draft,
      long inode,
      StoreFileRow.Kind kind,
      long number,
      boolean own,
      LogState.Base base,
      long volumeBytes,
      boolean last)
      implements VolumeCommand {}
}
