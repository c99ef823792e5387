package dev.ashlar.master.state.content;

import dev.ashlar.master.state.catalog.VolumeFileGuard;
import dev.ashlar.master.state.lease.LockTable;
import dev.ashlar.master.state.protection.ProtectionGuard;
import dev.ashlar.master.state.protection.StoreGuard;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.ExtentRows.MapTotals;
import dev.ashlar.master.state.table.Origin;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ErrorReply;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Ends the dependence of a frozen file on its {@link Origin}. */
record Thawing(Changes c) {
  /**
   * Starts to give a frozen file extents of its own if a transfer wants to write it, as when the
   * other site has absorbed the snapshot. Returns the reply that asks for a retry; otherwise null.
   */
  @Nullable ErrorReply forTransfer(InodeRow file) {
    long inode = file.attr().inode();
    Caller caller = c.caller();
    if (!c.has(FeatureLevel.VOLUME_ROWS)
        || !Origin.isFrozen(c, inode)
        || (caller != null && caller.isRestricted())
        || !LockTable.holdsTree(c, file.parent())) {
      return null;
    }
    ProtectionGuard.requireUnlocked(c, inode);
    new StoreGuard(c).requireWritable(inode);
    new VolumeFileGuard(c).requireWritable(inode);
    new WriteAdmission(c).requireUnleased(inode);
    Origin content = Objects.requireNonNull(Origin.of(c, inode));
    endOrigin(file.attr());
    c.cleanUpLater(
        StepwiseEdit.beginReplacing(
            c, ContentChanges.thawing(file), content.inode(), content.version()));
    return new ErrorReply(
        ErrorCode.RETRY, "The snapshot in inode " + inode + " is being made writable");
  }

  /** Lets the next version of a file have extents of its own. */
  void endOrigin(Attr file) {
    if (Origin.isFrozen(c, file.inode())) {
      Origin old = Objects.requireNonNull(Origin.of(c, file.inode()));
      new Origin(old.inode(), old.version(), file.version() + 1).store(c, file.inode());
      FileMap map = Objects.requireNonNull(c.fileMap(file.inode()));
      c.fileMaps().put(file.inode(), map.withTotals(MapTotals.EMPTY));
    }
  }
}
