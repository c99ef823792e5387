package dev.ashlar.master.state.content;

import dev.ashlar.master.state.bucket.Drafts;
import dev.ashlar.master.state.bucket.VersionChain;
import dev.ashlar.master.state.bucket.VersionedKey;
import dev.ashlar.master.state.catalog.VolumeFileGuard;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.protection.ProtectionGuard;
import dev.ashlar.master.state.protection.StoreGuard;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Origin;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Rows.LeaseRow;
import dev.ashlar.master.state.version.FileVersion;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.Attr;
import java.util.List;

/** Decides whether a file may get a writer. */
public record WriteAdmission(Changes c) {
  /** Bounds the search of a file's hard links for a name in a bucket. */
  private static final int MAX_LINK_STEPS = 4_096;

  public void requireFree(long inode) {
    ProtectionGuard.requireUnlocked(c, inode);
    requireWritable(inode);
    requireUnleased(inode);
  }

  /** Refuses while a file has a writer, or the last one's changes are not all applied. */
  public void requireUnleased(long inode) {
    LeaseRow held = c.lease(inode);
    if (held != null) {
      throw new Refusal(
          ErrorCode.LEASE_LOST,
          Inodes.path(c, inode)
              + ": is open for writing by client "
              + Long.toHexString(held.client())
              + " (epoch "
              + held.epoch()
              + ")");
    }
    new LeaseTable(c).requireIdle(inode);
    if (Journals.openOf(c, inode) != null) {
      throw new Refusal(
          ErrorCode.RETRY,
          Inodes.path(c, inode)
              + ": the journal of its previous writer is being recovered; see 'ashlar journal list'");
    }
  }

  /**
   * Refuses a frozen file, a file of a store that the sender may not change, and a version of an
   * object.
   */
  public void requireWritable(long inode) {
    if (Origin.isFrozen(c, inode)) {
      throw new Refusal(
          ErrorCode.PERMISSION,
          Inodes.path(c, inode) + ": is a snapshot of a volume and cannot be written: copy it");
    }
    new StoreGuard(c).requireWritable(inode);
    new VolumeFileGuard(c).requireWritable(inode);
    admitWriter(inode);
  }

  /** Refuses to write to a version in place. Makes a new file in a versioned bucket a draft. */
  void admitWriter(long inode) {
    InodeRow file = c.level() < FeatureLevel.VERSIONED_FILE_COMMANDS ? null : c.inode(inode);
    if (file == null || file.parent() == 0 || new Drafts(c).isDraft(inode)) {
      return;
    }
    admitWriter(file.attr(), file.parent(), file.name());
    if (file.attr().links() > 1) {
      admitWriterByLinks(file.attr());
    }
  }

  /** A directory outside buckets costs one step, because a volume's store has many names there. */
  private void admitWriterByLinks(Attr file) {
    byte[] links = Table.LINKS.key(file.inode());
    List<byte[]> next = c.keys(links, 1);
    for (int steps = 0; !next.isEmpty(); steps++) {
      if (steps == MAX_LINK_STEPS) {
        throw new Refusal(
            ErrorCode.TOO_LARGE,
            Inodes.path(c, file.inode())
                + ": has too many names to tell whether one is in a bucket with versioning: replace the file instead of writing it in place");
      }
      c.reads().requireWithinLimit();
      byte[] link = next.getFirst();
      long directory = Keys.number(link, 1);
      boolean inBucket = VersionedKey.covers(c, directory);
      if (inBucket) {
        admitWriter(file, directory, Keys.name(link, 2));
      }
      byte[] from = inBucket ? Keys.next(link) : Table.LINKS.key(file.inode(), directory + 1);
      next = c.keysFrom(links, from, 1);
    }
  }

  private void admitWriter(Attr file, long directory, String name) {
    VersionedKey key = VersionedKey.find(c, directory, name);
    if (key == null) {
      return;
    }
    key.requireRecoverable(c.entry(directory, name));
    key.requireValid();
    VersionChain.Entry current = key.current();
    if (current != null && !new Drafts(c).isNew(file) && !key.isDisposable(current)) {
      throw key.refusal(
          "a write in place would destroy its present version: replace the file instead, as 'ashlar put' and 'mv' do");
    }
    var _ = FileVersion.of(key); // fails now if the version could not be stored later
    new Drafts(c).mark(file.inode());
  }
}
