package dev.ashlar.master.state.version;

import dev.ashlar.master.state.bucket.KeyPath;
import dev.ashlar.master.state.bucket.ObjectLocks;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.names.ClusterDirectories;
import dev.ashlar.protocol.message.ObjectCommand;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** The multipart upload that a commit ends; see {@link ObjectCommand#COMPLETED_UPLOAD}. */
public record CompletedUpload(Changes c, long directory) {
  /**
   * Checks a commit's directive, and returns null without one. Refuses an upload that has ended.
   */
  static @Nullable CompletedUpload check(Changes c, byte @Nullable [] value) {
    if (value == null) {
      return null;
    }
    c.requireLevel(FeatureLevel.GUARDED_CHANGES, "Ending an upload in a commit");
    long directory = value.length == Long.BYTES ? ByteBuffer.wrap(value).getLong() : 0;
    Inodes.requireLive(directory);
    InodeRow upload = c.inode(directory);
    InodeRow ofBucket = upload == null ? null : c.inode(upload.parent());
    InodeRow area = ofBucket == null ? null : c.inode(ofBucket.parent());
    if (area == null
        || !area.name().equals(ClusterDirectories.UPLOADS)
        || !KeyPath.hasDigest(c, directory)) {
      throw new Refusal(ErrorCode.NOT_FOUND, "The upload was completed or aborted, or has expired");
    }
    ObjectLocks.requireUnlocked(c, directory);
    return new CompletedUpload(c, directory);
  }

  /** The gateway removes the parts afterwards. */
  public void end() {
    c.delete(Inodes.xattrKey(directory, ObjectCommand.DIGEST));
    Inodes.noteChange(c, directory);
  }
}
