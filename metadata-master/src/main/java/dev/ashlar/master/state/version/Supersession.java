package dev.ashlar.master.state.version;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.ashlar.master.state.bucket.Drafts;
import dev.ashlar.master.state.bucket.KeyPath;
import dev.ashlar.master.state.bucket.ObjectLocks;
import dev.ashlar.master.state.bucket.VersionChain;
import dev.ashlar.master.state.bucket.VersionChain.Entry;
import dev.ashlar.master.state.file.Directories;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.protection.ProtectionGuard;
import dev.ashlar.master.state.quota.LinkedFiles;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.BucketSettings;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.ObjectVersion;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Makes way for the next version of a key, or for a delete marker: moves the current version to the
 * archive, and while versioning is suspended deletes the null version. The constructor checks and
 * changes nothing, and {@link #run} cannot fail after it.
 */
public final class Supersession {
  private final Changes c;
  private final VersionChain chain;
  private final boolean suspended;
  private final List<Entry> deleted = new ArrayList<>();

  /** The current version under the identity that it gets in the archive. */
  private final @Nullable Entry archived;

  /** Every later version has a lower id. */
  private long newestId;

  public Supersession(Changes c, BucketSettings settings, VersionChain chain) {
    this.c = c;
    this.chain = chain;
    suspended = settings.versioning() == BucketSettings.Versioning.SUSPENDED;
    Entry newest = chain.newestOld();
    newestId = newest == null ? Long.MAX_VALUE : newest.version().id();
    Entry current = chain.current();
    if (current != null && settings.lock() == null) {
      ObjectLocks.requireUnlocked(c, current.attr().inode()); // of a bucket around this one
    }
    if (suspended) {
      Stream.of(current, chain.oldNull())
          .filter(entry -> entry != null && entry.version().isNull())
          .forEach(deleted::add);
    }
    for (Entry entry : deleted) {
      ProtectionGuard.requireChangeable(c, entry.directory(), entry.name());
      new LinkedFiles(c).requireUnlink(entry.directory(), entry.name());
    }
    archived = current == null || deleted.contains(current) ? null : identify(current);
    KeyPath archive = chain.archive();
    if (archive.isBlocked() || newestId <= 1) {
      throw inTheWay();
    }
    if (archive.missing() > 0) {
      Inodes.requireDepthBelow(c, archive.deepestDirectory(), archive.missing());
      ProtectionGuard.requireChangeable(
          c, archive.deepestDirectory(), archive.names().get(archive.rows().size() - 1));
    }
  }

  /** A file that came through a mount has no id, or that of another version. It gets a new one. */
  private Entry identify(Entry current) {
    ObjectVersion version = current.version();
    boolean locked = ObjectLocks.isLocked(c, current.attr().inode());
    boolean isNull = version.isNull() && chain.oldNull() == null;
    long id =
        version.id() > 0 && (locked || version.id() < newestId)
            ? version.id()
            : Math.min(newId(current.attr(), locked), newestId - 1);
    if (id < 0 || chain.isTaken(id) || (locked && isNull != version.isNull())) {
      throw inTheWay();
    }
    newestId = Math.min(newestId, id);
    return new Entry(
        current.directory(),
        current.name(),
        current.attr(),
        new ObjectVersion(id, isNull, false, false));
  }

  /** A locked file cannot be renamed, so its id comes from a time that a copy of it has too. */
  private long newId(Attr file, boolean locked) {
    return locked && c.has(OldLevel.BUCKET_HISTORY)
        ? Math.max(ObjectVersion.idOf(file), Long.MAX_VALUE - Math.max(0, file.modifiedNs()))
        : ObjectVersion.idOf(file);
  }

  private Refusal inTheWay() {
    return new Refusal(
        ErrorCode.INVALID,
        Inodes.path(c, chain.archive().rows().getLast().attr().inode())
            + ": a file that is no version is in the way of the old versions. Remove it through a mount");
  }

  /** Whether the current version stays, and so keeps its space. */
  boolean keepsCurrent() {
    return archived != null;
  }

  /** The directories that keeping the current version adds. */
  int addedDirectories() {
    return keepsCurrent() ? missingDirectories() : 0;
  }

  public int missingDirectories() {
    return chain.archive().missing();
  }

  /** Leaves the key without a file, and its directories in place. */
  public void run(DirectoryEntries entries) {
    for (Entry entry : deleted) {
      entries.remove(
          entry.directory(), entry.name(), Inodes.entry(c, entry.directory(), entry.name()));
    }
    if (archived != null) {
      new Drafts(c).cutOff(archived.attr().inode(), chain.path().bucket());
      if (c.level() >= OldLevel.BUCKET_HISTORY) {
        new LeaseTable(c).end(archived.attr().inode()); // its writer would change the old version
      }
      long directory = archiveDirectory(entries);
      entries.move(
          archived.directory(),
          archived.name(),
          Inodes.entry(c, archived.directory(), archived.name()),
          directory,
          VersionChain.fileName(archived.version().id()));
      record(directory, archived.attr().inode(), archived.version());
    }
  }

  /** Makes the file that now has the key the newest version. */
  void stamp(long inode) {
    VersionChain.stamp(c, inode, newestId, suspended);
  }

  public ObjectVersion addDeleteMarker(DirectoryEntries entries) {
    long directory = archiveDirectory(entries);
    Attr owner = Inodes.existing(c, directory).attr();
    Attr attr =
        Attrs.fresh(
            c.counters().nextInode(),
            FileType.FILE,
            0644,
            owner.uid(),
            owner.gid(),
            0,
            0,
            Inodes.policyFor(c, directory, "").toString(),
            c.nowNs());
    ObjectVersion version =
        new ObjectVersion(Math.min(ObjectVersion.idOf(attr), newestId - 1), suspended, true, false);
    String name = VersionChain.fileName(version.id());
    if (c.entry(directory, name) != null) {
      throw inTheWay(); // a deletion, unlike a commit, can still be refused
    }
    c.putInode(new InodeRow(attr, 0, "", ""));
    entries.add(directory, name, attr.inode());
    record(directory, attr.inode(), version);
    return version;
  }

  private void record(long directory, long inode, ObjectVersion version) {
    c.put(Inodes.xattrKey(inode, ObjectVersion.XATTR), version.toBytes());
    if (version.isNull()) {
      c.put(
          Inodes.xattrKey(directory, VersionChain.NULL_ID),
          ObjectVersion.format(version.id()).getBytes(US_ASCII));
    }
  }

  /**
   * Only the bucket's owner can enter the archive, since its files may come from private places.
   */
  private long archiveDirectory(DirectoryEntries entries) {
    Attr bucket = chain.path().rows().getFirst().attr();
    long directory = bucket.inode();
    for (String name : chain.archive().names()) {
      EntryRow entry = c.entry(directory, name);
      int mode = directory == bucket.inode() ? 0700 : 0755;
      directory =
          entry != null
              ? entry.inode()
              : new Directories(c, entries)
                  .mkdir(
                      new Command.Mkdir(directory, name, mode, bucket.uid(), bucket.gid()), true);
    }
    return directory;
  }
}
