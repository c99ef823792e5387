package dev.ashlar.master.state.content;

import dev.ashlar.master.state.attribute.Attributes;
import dev.ashlar.master.state.bucket.ArchiveGuard;
import dev.ashlar.master.state.bucket.Drafts;
import dev.ashlar.master.state.bucket.VersionedKey;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.file.Directories;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.file.FileContents;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.protection.ProtectionGuard;
import dev.ashlar.master.state.protection.ReplicaGuard;
import dev.ashlar.master.state.protection.StoreGuard;
import dev.ashlar.master.state.quota.LinkedFiles;
import dev.ashlar.master.state.quota.PendingCharges;
import dev.ashlar.master.state.quota.QuotaTable;
import dev.ashlar.master.state.quota.Quotas;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.version.FileVersion;
import dev.ashlar.master.state.version.ObjectWrite;
import dev.ashlar.master.state.version.VersionWrite;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommitFiles.Condition;
import dev.ashlar.protocol.message.CommitFiles.Name;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.ObjectCommand;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The part of a commit that gives a file its name, with missing directories and extended
 * attributes, and ends its lease. The checks change nothing, and the changes cannot fail after
 * them.
 */
public final class FileNamer {
  private final Changes c;
  private final DirectoryEntries names;
  private final LeaseTable leases;

  /** A directory outside of all versioned buckets, which spares a pack's other files the search. */
  private long unversioned;

  /** The deepest directory of a name that exists, and those that must be created below it. */
  private record Parents(InodeRow existing, List<String> missing) {}

  public FileNamer(Changes c, DirectoryEntries names) {
    this.c = c;
    this.names = names;
    leases = new LeaseTable(c);
  }

  /** Refuses unless a leased file may get this name, or may stay without a new one. */
  public void check(InodeRow file, @Nullable Name name, boolean release) {
    boolean named = file.attr().links() > 0;
    if (name != null) {
      if (named) {
        throw new Refusal(
            ErrorCode.INVALID,
            Inodes.path(c, file.attr().inode())
                + ": has a name already; a commit names only staged files");
      }
      var _ = check(name);
      ObjectWrite object = ObjectWrite.check(c, name);
      if (object != null
          && object.mayLock()
          && (!release || Holds.isHeld(c, file.attr().inode()))) {
        throw new Refusal(
            ErrorCode.INVALID, "In a bucket with object lock, a commit must end the lease");
      }
    } else if (release && !named && !Holds.isHeld(c, file.attr().inode())) {
      throw new Refusal(
          ErrorCode.INVALID,
          "A staged file is deleted when its lease ends: give it a name in the commit that releases it");
    }
  }

  /**
   * Refuses unless a file can get this name. Returns the deepest of its directories that exists,
   * from which the file inherits.
   */
  public InodeRow check(Name name) {
    Parents parents = resolve(name);
    parents.missing.forEach(directory -> Inodes.validName(c, directory));
    Inodes.validName(c, name.name());
    ObjectWrite object = ObjectWrite.check(c, name);
    for (CommitFiles.Xattr xattr : name.xattrs()) {
      if ((object == null || !ObjectWrite.isDirective(xattr)) && !marksRestored(xattr)) {
        Attributes.requireInitial(c, xattr.name(), xattr.value());
      }
    }
    long directory = parents.existing.attr().inode();
    new ReplicaGuard(c).requireTreeChangeable(directory);
    if (!parents.missing.isEmpty() && c.level() >= OldLevel.READ_BUDGET) {
      Inodes.requireDepthBelow(c, directory, parents.missing.size());
    }
    if (!parents.missing.isEmpty()) {
      new StoreGuard(c).requireChangeable(directory, parents.missing.getFirst());
    }
    EntryRow taken = parents.missing.isEmpty() ? c.entry(directory, name.name()) : null;
    if (taken != null) {
      requireReplaceable(directory, name, Inodes.existing(c, taken.inode()).attr());
    } else if (name.condition().expectsFile()) {
      String missing = parents.missing.isEmpty() ? name.name() : parents.missing.getFirst();
      throw Refusal.noSuchName(Inodes.path(c, directory, missing) + ": no such file or directory");
    }
    if (object == null) {
      new ArchiveGuard(c).requireChangeable(directory, name.name());
    }
    VersionWrite version = object != null ? object : fileVersion(parents, name);
    if (version != null && version.keepsReplaced()) {
      ProtectionGuard.requireSnapshotsIntact(c, directory, name.name());
    } else if (parents.missing.isEmpty()) {
      ProtectionGuard.requireChangeable(c, directory, name.name());
    }
    return parents.existing;
  }

  /** Returns null unless the name belongs to a gateway's commit, or lies in a versioned bucket. */
  private @Nullable VersionWrite versionWrite(Parents parents, Name name) {
    ObjectWrite object = ObjectWrite.check(c, name);
    return object != null ? object : fileVersion(parents, name);
  }

  private @Nullable VersionWrite fileVersion(Parents parents, Name name) {
    long directory = parents.existing.attr().inode();
    List<String> below = Stream.concat(parents.missing.stream(), Stream.of(name.name())).toList();
    VersionedKey key = directory == unversioned ? null : VersionedKey.find(c, directory, below);
    if (key == null) {
      unversioned = directory;
      return null;
    }
    return FileVersion.of(key);
  }

  /** Refuses unless the quotas admit a file of so many allocated bytes under a checked name. */
  public void checkQuota(Name name, LongSupplier bytes) {
    checkQuota(name, null, bytes);
  }

  private void checkQuota(Name name, @Nullable InodeRow file, LongSupplier bytes) {
    if (QuotaTable.any(c)) {
      Parents parents = resolve(name);
      long directory = parents.existing.attr().inode();
      VersionWrite object = versionWrite(parents, name);
      EntryRow replaced = parents.missing.isEmpty() ? c.entry(directory, name.name()) : null;
      // An old version leaves the quotas within its bucket, and stays in the others.
      Set<Long> keeping = Set.of();
      Quotas quotas = new Quotas(c);
      if (object != null && object.keepsReplaced()) {
        keeping = QuotaTable.above(c, object.bucket()).keySet();
        quotas.requireNewFile(
            object.bucket(), Set.of(), object.addedDirectories(), null, file, bytes);
      } else if (replaced != null) {
        new LinkedFiles(c).requireUnlink(directory, name.name());
      }
      quotas.requireNewFile(directory, keeping, parents.missing.size(), replaced, file, bytes);
    }
  }

  /**
   * Refuses unless the quotas admit the next version of a file, under its name or a checked new
   * one.
   */
  public void checkQuota(
      InodeRow file, @Nullable Name name, Supplier<List<Edit>> edits, long size) {
    Quotas quotas = new Quotas(c);
    LongSupplier growth = () -> quotas.growth(file.attr(), edits.get(), size);
    if (name == null) {
      quotas.requireGrowth(file, growth);
    } else {
      checkQuota(
          name,
          file,
          () -> new ExtentView(c).usage(file.attr()).allocatedBytes() + growth.getAsLong());
    }
  }

  private Parents resolve(Name name) {
    Inodes.requireLive(name.parent());
    InodeRow directory = Inodes.directory(c, name.parent());
    List<String> path = name.directories();
    int found = 0;
    for (; found < path.size(); found++) {
      Inodes.validName(c, path.get(found));
      EntryRow entry = c.entry(directory.attr().inode(), path.get(found));
      if (entry == null) {
        Inodes.requireLive(c, directory.attr().inode(), path.get(found));
        break;
      }
      directory = Inodes.directory(c, entry.inode());
    }
    return new Parents(directory, path.subList(found, path.size()));
  }

  private void requireReplaceable(long directory, Name name, Attr old) {
    Condition condition = name.condition();
    if (condition.equals(Condition.ABSENT)) {
      throw refusal(ErrorCode.EXISTS, directory, name, "already exists");
    }
    if (old.isDirectory()) {
      throw refusal(
          ErrorCode.IS_DIRECTORY,
          directory,
          name,
          "is a directory, so a file cannot take its place");
    }
    // A file with an open journal has synced changes beyond its version.
    if (condition.expectsFile()
        && (!condition.equals(new Condition(old.inode(), old.version()))
            || Journals.openOf(c, old.inode()) != null)) {
      throw refusal(ErrorCode.EXISTS, directory, name, "was changed or replaced since it was read");
    }
  }

  private Refusal refusal(ErrorCode code, long directory, Name name, String reason) {
    return new Refusal(code, Inodes.path(c, directory, name.name()) + ": " + reason);
  }

  /** Ends the commit of a leased file: names it and releases its lease, if either is requested. */
  public Attr finish(long inode, @Nullable Name name, boolean release) {
    Journals.committed(c, inode);
    new PendingCharges(c).release(inode);
    if (name != null) {
      var _ = new FileContents(c).forgetPart(inode);
      link(inode, name);
    }
    if (release) {
      leases.end(inode);
    }
    return Inodes.existing(c, inode).attr();
  }

  /**
   * Creates a file of a pack under its checked name, unless a quota refuses it.
   *
   * @param directory the result of {@link #check(Name)}
   * @param fill gives the new file its range of the pack
   */
  public Attr create(
      InodeRow directory,
      CommitFiles.Created target,
      Policy policy,
      CommitFiles.File file,
      Consumer<Attr> fill) {
    Name name = Objects.requireNonNull(file.name());
    checkQuota(name, file::size);
    long inode = c.counters().nextInode();
    int gid = Attrs.group(directory.attr(), target.gid());
    Attr empty =
        Attrs.fresh(
            inode,
            FileType.FILE,
            target.mode(),
            target.uid(),
            gid,
            0,
            0,
            policy.toString(),
            c.nowNs());
    Attr attr = Attrs.content(empty, file.size(), file.modifiedNs(), c.nowNs());
    c.putInode(new InodeRow(attr, 0, "", ""));
    fill.accept(attr);
    link(inode, name);
    return Inodes.existing(c, inode).attr();
  }

  /** Links a file under a checked name, replacing any file of that name. */
  private void link(long inode, Name name) {
    VersionWrite object = versionWrite(resolve(name), name);
    if (object == null) {
      replace(inode, name);
      if (name.xattrs().stream().anyMatch(this::marksRestored)) {
        new Drafts(c).settleRestored(inode);
      }
    } else {
      object.link(names, inode, () -> replace(inode, name));
    }
  }

  private boolean marksRestored(CommitFiles.Xattr xattr) {
    return c.level() >= FeatureLevel.VERSIONED_FILE_COMMANDS
        && xattr.name().equals(ObjectCommand.RESTORED);
  }

  private void replace(long inode, Name name) {
    Attr file = Inodes.existing(c, inode).attr();
    long directory = createParents(name, file.uid(), file.gid());
    EntryRow replaced = c.entry(directory, name.name());
    if (replaced != null) {
      names.remove(directory, name.name(), replaced);
    }
    names.add(directory, name.name(), inode);
    name.xattrs().stream()
        .filter(xattr -> !ObjectWrite.isDirective(xattr) && !marksRestored(xattr))
        .forEach(xattr -> new Attributes(c).store(inode, xattr.name(), xattr.value()));
  }

  /** Creates the missing directories of a checked name, and returns the last directory. */
  public long createParents(Name name, int uid, int gid) {
    Parents parents = resolve(name);
    long directory = parents.existing.attr().inode();
    for (String missing : parents.missing) {
      directory =
          new Directories(c, names)
              .mkdir(
                  new Command.Mkdir(directory, missing, name.directoryMode(), uid, gid),
                  name.isObject());
    }
    return directory;
  }
}
