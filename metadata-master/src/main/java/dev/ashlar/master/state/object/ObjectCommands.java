package dev.ashlar.master.state.object;

import dev.ashlar.master.state.attribute.Attributes;
import dev.ashlar.master.state.bucket.BucketTable;
import dev.ashlar.master.state.bucket.Drafts;
import dev.ashlar.master.state.bucket.KeyPath;
import dev.ashlar.master.state.bucket.LifecycleTable;
import dev.ashlar.master.state.bucket.ObjectLockCommands;
import dev.ashlar.master.state.bucket.ObjectLocks;
import dev.ashlar.master.state.bucket.VersionChain;
import dev.ashlar.master.state.bucket.VersionPlace;
import dev.ashlar.master.state.bucket.VersionedKey;
import dev.ashlar.master.state.content.FileNamer;
import dev.ashlar.master.state.file.Directories;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.protection.ReplicaGuard;
import dev.ashlar.master.state.quota.LinkedFiles;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.version.CompletedUpload;
import dev.ashlar.master.state.version.FileVersion;
import dev.ashlar.master.state.version.ObjectWrite;
import dev.ashlar.master.state.version.Supersession;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BucketSettings;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectReply;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Applies the commands of S3 gateways. */
public record ObjectCommands(Changes c, DirectoryEntries entries) {

  public MasterReply apply(ObjectCommand command) {
    switch (command) {
      case ObjectCommand.PutDirectory m -> {
        return new MasterReply.AttrReply(putDirectory(m));
      }
      case ObjectCommand.Remove m -> new ObjectDeletions(c, entries, keys()).remove(m);
      case ObjectCommand.Delete m -> {
        return new ObjectDeletions(c, entries, keys()).delete(m);
      }
      case ObjectCommand.MoveVersion m -> {
        return move(m);
      }
      case ObjectCommand.SettleRestored m -> new Drafts(c).settleRestored(m.inode());
      case ObjectCommand.HideVersion m -> {
        return hide(m);
      }
      case ObjectCommand.SetVersioning m -> BucketTable.setVersioning(c, m);
      case ObjectCommand.SetBucketLock m -> BucketTable.setLock(c, m, false);
      case ObjectCommand.SetLimitedBucketLock m -> BucketTable.setLock(c, m.lock(), true);
      case ObjectCommand.SetLifecycle m -> LifecycleTable.set(c, m);
      case ObjectCommand.SetRetention m -> ObjectLockCommands.setRetention(c, m);
      case ObjectCommand.SetLegalHold m -> ObjectLockCommands.setLegalHold(c, m);
      case ObjectCommand.CreateAccessKey m -> AccessKeyTable.create(c, m);
      case ObjectCommand.CreateLimitedKey m -> AccessKeyTable.create(c, m);
      case ObjectCommand.RemoveAccessKey m -> AccessKeyTable.remove(c, m.id());
    }
    return new MasterReply.Done();
  }

  private Attr putDirectory(ObjectCommand.PutDirectory m) {
    CommitFiles.Name name = m.name();
    if (name.weight() > CommitFiles.MAX_NAME_WEIGHT) {
      throw new Refusal(
          ErrorCode.TOO_LARGE, "The directory has too many parents or extended attributes");
    }
    String key =
        Stream.concat(name.directories().stream(), Stream.of(name.name()))
            .collect(Collectors.joining("/", "", "/"));
    KeyPath path = keys().live(name.parent(), key);
    ObjectWrite.requireUnreserved(BucketTable.of(c, name.parent()), path);
    keys().require(name.condition(), path.object(c, false), key);
    boolean hasDirectives = ObjectWrite.isMarked(c, name);
    CompletedUpload upload = hasDirectives ? ObjectWrite.completedUpload(c, name) : null;
    List<CommitFiles.Xattr> xattrs =
        name.xattrs().stream()
            .filter(xattr -> !(hasDirectives && ObjectWrite.isDirective(xattr)))
            .toList();
    Command.SetAttr owner = ObjectWrite.owner(name, m.uid(), m.gid());
    xattrs.forEach(xattr -> Attributes.requireInitial(c, xattr.name(), xattr.value()));
    Attr existing = path.target();
    long inode;
    if (existing == null) {
      FileNamer namer = new FileNamer(c, entries);
      var _ = namer.check(name);
      namer.checkQuota(name, () -> 0);
      if (path.isBlocked()) {
        throw new Refusal(ErrorCode.NOT_DIRECTORY, key + ": not a directory");
      }
      long parent = namer.createParents(name, owner.uid(), owner.gid());
      inode =
          new Directories(c, entries)
              .mkdir(
                  new Command.Mkdir(
                      parent, name.name(), name.directoryMode(), owner.uid(), owner.gid()),
                  name.isObject());
    } else {
      inode = existing.inode();
      new ReplicaGuard(c).requireTreeChangeable(inode);
      keys().unmark(inode);
      keys().noteAttributes(inode);
    }
    xattrs.forEach(xattr -> new Attributes(c).store(inode, xattr.name(), xattr.value()));
    ObjectLockCommands.lockFolder(c, inode, ObjectWrite.requestedLock(name), name.parent());
    if (upload != null) {
      upload.end();
    }
    return Inodes.existing(c, inode).attr();
  }

  private ObjectReply.Placed hide(ObjectCommand.HideVersion m) {
    c.requireLevel(FeatureLevel.VERSIONED_FILE_COMMANDS, "Hiding a version");
    ObjectReply.Placed placed = move(m.move());
    FileVersion.markIfVacant(
        new VersionedKey(c, placed.bucket(), List.of(placed.key().split("/", -1))), entries);
    return placed;
  }

  private ObjectReply.Placed move(ObjectCommand.MoveVersion m) {
    Inodes.requireLive(m.inode());
    InodeRow file = Inodes.file(c, m.inode());
    VersionPlace place = VersionPlace.find(c, m.inode()).orElse(null);
    if (place == null
        || place.key().isEmpty()
        || VersionChain.isReserved(place.key())
        || file.attr().links() != 1
        || !KeyPath.isRegularFile(file.attr())) {
      throw new Refusal(
          ErrorCode.INVALID, Inodes.path(c, m.inode()) + ": is no version of an object");
    }
    BucketSettings settings =
        new BucketSettings(
            BucketSettings.Versioning.ENABLED, BucketTable.of(c, place.bucket()).lock());
    if (settings.lock() == null) {
      ObjectLocks.requireUnlocked(c, m.inode()); // of a bucket around this one
    }
    KeyPath path = KeyPath.of(c, place.bucket(), place.key(), false);
    VersionChain.Entry twin = null;
    if (!place.isArchived() && m.directory() == 0) {
      VersionChain chain = VersionChain.forCommand(c, path);
      twin = chain.unlockedTwin();
      if (twin != null) {
        new LinkedFiles(c).requireUnlink(twin.directory(), twin.name());
        entries.remove(
            twin.directory(), twin.name(), Inodes.entry(c, twin.directory(), twin.name()));
      }
      new Supersession(c, settings, chain).run(entries);
    } else if (place.isArchived()
        && path.missing() == 1
        && path.deepestDirectory() == m.directory()) {
      new ObjectDeletions(c, entries, keys())
          .promote(
              path,
              new VersionChain.Entry(
                  file.parent(), file.name(), file.attr(), VersionChain.stored(c, m.inode())));
    }
    InodeRow moved = Inodes.existing(c, m.inode());
    return new ObjectReply.Placed(
        moved.parent(), moved.name(), place.bucket(), String.join("/", place.key()), twin != null);
  }

  private ObjectKeys keys() {
    return new ObjectKeys(c, entries);
  }
}
