package dev.ashlar.client.transfer;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import org.jspecify.annotations.Nullable;

/**
 * Tells which objects of its base a {@link TreeEditor} cannot move.
 *
 * @param frozen the top directory in the base
 * @param resumes whether the editor repeats an interrupted transfer
 */
record MoveRules(
    AshlarFileSystem fs, long frozen, BasePaths base, VersionEditor versions, boolean resumes)
    implements ChangeSink.Destination {
  @Override
  public boolean mayRefuseMoves() {
    return versions.mayHaveLocks() || versions.keepsHistory() || resumes;
  }

  @Override
  public boolean refusesMove(String basePath, String newPath) throws AshlarException {
    Attr moved = base.entry(basePath).attr();
    return moved.isDirectory()
        ? isHeld(moved) || isHeld(Subtrees.find(fs, frozen, newPath))
        : VersionEditor.changesKey(basePath, newPath)
            && (versions.hasLock(moved.inode()) || versions.keepsHistoryOf(basePath));
  }

  /** Whether a directory of the base is under object lock, or was removed as such. */
  private boolean isHeld(@Nullable Attr frozen) throws AshlarException {
    if (frozen == null || !frozen.isDirectory()) {
      return false;
    }
    long live = SnapshotIds.inode(frozen.inode());
    return versions.hasLock(live) || !Calls.attempt(() -> fs.getattr(live), ErrorCode.NOT_FOUND);
  }
}
