package dev.ashlar.protocol.message;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.codec.Tag;

/**
 * Requests for the {@link BackupManifest} and the recovery notes that an old release has left on a
 * disk. They need no token, and so no master.
 */
public sealed interface ManifestRequest extends ChunkRequest.Backup {
  long disk();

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
}
