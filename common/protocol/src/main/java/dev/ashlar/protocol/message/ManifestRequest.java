package dev.ashlar.protocol.message;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.codec.Tag;

/**
 * Requests about the {@link BackupManifest} and the recovery notes of one disk. They need no token,
 * and so no master.
 */
public sealed interface ManifestRequest extends ChunkRequest.Backup {
  long disk();

  /** Replaces the manifest durably. Answered by an empty {@link ChunkReply.Manifest}. */
  @Tag(3120)
  @Needs(Privilege.OBSERVE)
  record WriteManifest(long disk, BackupManifest manifest) implements ManifestRequest {}

  /** Answered by {@link ChunkReply.Manifest}. */
  @Tag(3121)
  @Needs(Privilege.ADMIN)
  record ReadManifest(long disk) implements ManifestRequest {}

  /** Like {@link ChunkRequest.ReadBlock}, for a chunk that the manifest lists. */
  @Tag(3122)
  @Needs(Privilege.ADMIN)
  record ReadBackupBlock(long disk, BlockKey block, long offset, int length)
      implements ManifestRequest {}

  /** Answered by {@link ChunkReply.Notes}. */
  @Tag(4193)
  @Needs(Privilege.MASTER)
  record ReadNotes(long disk) implements ManifestRequest {}

  /** Replaces the notes durably. Answered by an empty {@link ChunkReply.Notes}. */
  @Tag(4194)
  @Needs(Privilege.MASTER)
  record WriteNotes(long disk, RecoveryNotes notes) implements ManifestRequest {}
}
