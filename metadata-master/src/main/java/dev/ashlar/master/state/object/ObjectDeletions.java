package dev.ashlar.master.state.object;

import dev.ashlar.master.state.attribute.Acls;
import dev.ashlar.master.state.attribute.Attributes;
import dev.ashlar.master.state.bucket.BucketTable;
import dev.ashlar.master.state.bucket.KeyPath;
import dev.ashlar.master.state.bucket.ObjectLocks;
import dev.ashlar.master.state.bucket.VersionChain;
import dev.ashlar.master.state.bucket.VersionChain.Entry;
import dev.ashlar.master.state.content.FileNamer;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.protection.ProtectionGuard;
import dev.ashlar.master.state.quota.DirectorySettings;
import dev.ashlar.master.state.quota.LinkedFiles;
import dev.ashlar.master.state.quota.Quotas;
import dev.ashlar.master.state.snapshot.SafetySnapshots;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.version.ObjectWrite;
import dev.ashlar.master.state.version.Supersession;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BucketSettings;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommitFiles.Name;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectVersion;
import java.util.List;

/** Deletes objects and their versions. A directory has only the version "null". */
record ObjectDeletions(Changes c, DirectoryEntries entries, ObjectKeys keys) {
  void remove(ObjectCommand.Remove m) {
    KeyPath path = keys.live(m.bucket(), m.key());
    if (path.target() == null || path.names().isEmpty()) {
      throw ObjectKeys.missing(m.key());
    }
    var _ =
        delete(
            new ObjectCommand.Delete(
                m.bucket(), m.key(), "", m.condition(), false, false, ClockReading.NONE));
  }

  ObjectReply.Deleted delete(ObjectCommand.Delete m) {
    KeyPath path = keys.live(m.bucket(), m.key());
    BucketSettings settings = BucketTable.of(c, m.bucket());
    if (settings.isVersioned() && !path.wantsDirectory()) {
      ObjectWrite.requireUnreserved(settings, path);
      path.names().forEach(name -> Inodes.validName(c, name));
      VersionChain chain = VersionChain.forCommand(c, path);
      return m.version().isEmpty() ? hide(m, settings, chain) : deleteVersion(m, settings, chain);
    }
    Attr target = path.target();
    boolean named =
        VersionChain.namesUnversioned(m.version())
            && !path.names().isEmpty()
            && (!m.onlyOld() || (target != null && KeyPath.isDeleted(c, target.inode())));
    keys.require(m.condition(), named ? path.object(c, !m.version().isEmpty()) : null, m.key());
    if (named && target != null) {

      deleteUnversioned(m, path, target);
    }
    return new ObjectReply.Deleted(m.version(), false);
  }

  private void deleteUnversioned(ObjectCommand.Delete m, KeyPath path, Attr target) {
    long parent = path.rows().get(path.names().size() - 1).attr().inode();
    String name = path.names().getLast();
    if (target.isDirectory()) {
      if (m.version().isEmpty() && ObjectLocks.isLocked(c, target.inode())) {
        new Attributes(c).store(target.inode(), BucketXattrs.DELETED, new byte[0]);
        keys.noteAttributes(target.inode());
        return;
      }
      ObjectLocks.requireDeletable(c, target.inode(), m.bypassGovernance(), m.now());
      ObjectLocks.remove(c, target.inode());
    }
    ProtectionGuard.requireChangeable(c, parent, name);
    if (!target.isDirectory()) {
      ObjectWrite.requireOwnVersions(c, BucketSettings.NONE, path);
      new LinkedFiles(c).requireUnlink(parent, name);
    } else {
      keys.unmark(target.inode());
      if (!isRemovable(target.inode())) {
        keys.noteAttributes(target.inode());
        return;
      }
    }
    entries.remove(parent, name, Inodes.entry(c, parent, name));
    prune(path, path.names().size() - 1);
  }

  /** Adds a delete marker. */
  private ObjectReply.Deleted hide(
      ObjectCommand.Delete m, BucketSettings settings, VersionChain chain) {
    KeyPath path = chain.path();
    keys.require(m.condition(), path.target(), m.key());
    Supersession supersession = new Supersession(c, settings, chain);
    if (path.target() == null) { // a full quota must not prevent the deletion of an object
      new Quotas(c).requireAddedFile(m.bucket(), supersession.missingDirectories(), 0);
    } else {
      ProtectionGuard.requireSnapshotsIntact(c, path.deepestDirectory(), path.names().getLast());
    }
    supersession.run(entries);
    ObjectVersion marker = supersession.addDeleteMarker(entries);
    if (path.target() != null) {
      prune(path, path.names().size() - 1);
    }
    return new ObjectReply.Deleted(marker.name(), true);
  }

  private ObjectReply.Deleted deleteVersion(
      ObjectCommand.Delete m, BucketSettings settings, VersionChain chain) {
    Entry entry = chain.find(m.version());
    keys.require(m.condition(), entry == null ? null : entry.attr(), m.key());
    if (entry == null) {
      return new ObjectReply.Deleted(m.version(), false);
    }
    boolean latest = entry.equals(chain.find(""));
    if (latest && m.onlyOld()) {
      throw new Refusal(ErrorCode.EXISTS, m.key() + ": the version has become the latest");
    }
    ProtectionGuard.requireSnapshotsIntact(c, entry.directory(), entry.name());
    ObjectLocks.requireDeletable(c, entry.attr().inode(), m.bypassGovernance(), m.now());
    new LinkedFiles(c).requireUnlink(entry.directory(), entry.name());
    if (!entry.version().latest()) {
      chain.keepCurrentId(c); // or a repeated request would delete the current file
    }
    entries.remove(
        entry.directory(), entry.name(), Inodes.entry(c, entry.directory(), entry.name()));
    Entry next = latest ? chain.newestOld() : null;
    if (next != null && !next.version().deleteMarker()) {
      if (settings.lock() == null) {
        ObjectLocks.requireUnlocked(c, next.attr().inode()); // of a bucket around this one
      }
      promote(chain.path(), next);
    } else if (entry.version().latest()) {
      prune(chain.path(), chain.path().names().size() - 1);
    }
    if (chain.archive().target() != null) {
      prune(chain.archive(), chain.archive().names().size());
    }
    return new ObjectReply.Deleted(m.version(), entry.version().deleteMarker());
  }

  /** Makes an old version the current one. */
  void promote(KeyPath path, Entry old) {
    List<String> directories = path.names().subList(0, path.names().size() - 1);
    Name name =
        new Name(
            path.bucket(),
            directories,
            0755,
            true,
            path.names().getLast(),
            CommitFiles.Condition.ABSENT,
            List.of());
    KeyPath now = KeyPath.of(c, path.bucket(), path.names(), false);
    if (now.isBlocked() || now.missing() == 0) {
      throw new Refusal(
          ErrorCode.NOT_DIRECTORY,
          "The previous version cannot become current, because "
              + Inodes.path(c, now.rows().getLast().attr().inode())
              + " is in its way: delete one of them first");
    }
    new Quotas(c).requireMove(old.directory(), now.deepestDirectory(), old.attr().inode(), null);
    long parent = new FileNamer(c, entries).createParents(name, old.attr().uid(), old.attr().gid());
    ProtectionGuard.requireChangeable(c, parent, name.name());
    entries.move(
        old.directory(),
        old.name(),
        Inodes.entry(c, old.directory(), old.name()),
        parent,
        name.name());
    c.put(Inodes.xattrKey(old.attr().inode(), ObjectVersion.XATTR), old.version().toBytes());
  }

  /** Removes the implicit directories among the first names of a path that have become empty. */
  private void prune(KeyPath path, int names) {
    for (int depth = names; depth > 0; depth--) {
      long directory = path.rows().get(depth).attr().inode();
      if (!isImplicit(directory) || !isRemovable(directory) || guardsOldVersions(path, directory)) {
        return;
      }
      long parent = path.rows().get(depth - 1).attr().inode();
      String name = path.names().get(depth - 1);
      entries.remove(parent, name, Inodes.entry(c, parent, name));
    }
  }

  /** Whether a directory has rights of its own, which a version that comes back would lack. */
  private boolean guardsOldVersions(KeyPath path, long directory) {
    return BucketTable.of(c, path.bucket()).isVersioned()
        && !VersionChain.isReserved(path.names())
        && (isNarrowerThanNew(Inodes.existing(c, directory))
            || c.bytes(Inodes.xattrKey(directory, Acl.ACCESS)) != null);
  }

  private boolean isNarrowerThanNew(InodeRow directory) {
    int mode = directory.attr().mode() & 0777;
    if (c.level() < FeatureLevel.PRIVATE_OBJECTS) {
      return mode != 0755;
    }
    Acl inherited = Acls.find(c, directory.parent(), Acl.DEFAULT);
    int fresh = 0755 & (inherited == null ? ~ObjectCommand.UMASK : inherited.mode());
    return mode != fresh && mode != 0755;
  }

  private boolean isImplicit(long directory) {
    return c.bytes(Inodes.xattrKey(directory, ObjectCommand.IMPLICIT)) != null
        && !KeyPath.hasDigest(c, directory);
  }

  /** Whether a directory is empty and has no snapshots, quota, schedule or policy. */
  private boolean isRemovable(long directory) {
    Attr attr = Inodes.directory(c, directory).attr();
    return attr.size() == 0
        && !SafetySnapshots.blockRemoval(c, directory)
        && !DirectorySettings.of(c, attr).any();
  }
}
