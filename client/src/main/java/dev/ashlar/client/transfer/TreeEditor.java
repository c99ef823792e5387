package dev.ashlar.client.transfer;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.StageOptions;
import dev.ashlar.client.VolumeGuard;
import dev.ashlar.client.diff.TreeDifferences;
import dev.ashlar.client.tree.NameLookups;
import dev.ashlar.client.tree.OrderedTasks;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * Applies {@link Change}s to a live directory whose present state a snapshot has frozen. Base paths
 * are looked up in that snapshot one name at a time, and everything else goes by inode, so no
 * record can reach outside of the directory. For one thread.
 */
public final class TreeEditor implements ChangeSink, AutoCloseable {
  /**
   * A directory that gets entries.
   *
   * @param inherits whether its new entries may inherit an ACL
   * @param versioned whether its new files may become versions in a bucket
   * @param metadata null for a directory of the base
   * @param reused null unless it stands in for a new directory
   */
  private record Directory(
      long inode,
      boolean inherits,
      boolean versioned,
      Change.@Nullable Metadata metadata,
      @Nullable Attr reused) {}

  /**
   * An object other than a new directory, between its opening record and its {@link Change.Close}.
   */
  private record Open(
      @Nullable FileEditor content,
      Change.Metadata metadata,
      Calls.Call<Attr, AshlarException> object,
      MetadataWriter.Before before,
      long link,
      boolean isNewVersion) {}

  private final AshlarFileSystem fs;
  private final PosixFileSystem posix;
  private final World world;
  private final long root;
  private final BasePaths base;
  private final NameLookups liveNames;
  private final TransferMode mode;
  private final OrderedTasks tasks;
  private final Trash trash;
  private final MetadataWriter attributes;
  private final VolumeGuard volumes;
  private final VersionEditor versions;
  private final MoveRules moves;
  private final int slot;
  private final Snapshots.Hold pin;
  private final Deque<Directory> directories = new ArrayDeque<>();
  private @Nullable Open open;
  private String entered = "";
  private String replaced = "";

  /** The kinds of record come in phases, and each sees all effects of the one before. */
  private int phase;

  /**
   * @param frozen the directory in the snapshot
   * @param snapshot that snapshot
   */
  public TreeEditor(
      AshlarFileSystem fs,
      PosixFileSystem posix,
      World world,
      long frozen,
      TreeReply.Snapshot snapshot,
      TransferMode mode)
      throws AshlarException {
    this.fs = fs;
    this.posix = posix;
    this.world = world;
    this.mode = mode;
    root = SnapshotIds.inode(frozen);
    base = new BasePaths(fs, frozen);
    liveNames = new NameLookups(fs);
    tasks = new OrderedTasks(world);
    trash = new Trash(fs, root, snapshot);
    attributes = new MetadataWriter(fs, mode);
    slot = SnapshotIds.slot(frozen);
    boolean keepsHistory = mode == TransferMode.RESTORE;
    versions =
        new VersionEditor(
            fs, root, keepsHistory ? new BucketPaths(fs, frozen) : null, !mode.isLocal());
    moves = new MoveRules(fs, frozen, base, versions, mode == TransferMode.RESUME);
    volumes = new VolumeGuard(fs);
    pin = fs.snapshots().pin(snapshot);
  }

  @Override
  public void accept(Change change) throws IOException {
    try {
      apply(change);
    } catch (AshlarException e) {
      throw e.code() == ErrorCode.LEASE_LOST
          ? new AshlarException(
              e.code(),
              "A file was open for writing elsewhere, or this process was out of touch with the masters for too long: run the command again",
              e)
          : e;
    }
  }

  private void apply(Change change) throws IOException {
    if (open != null
        && !(change instanceof Change.Data
            || change instanceof Change.Hole
            || change instanceof Change.Clone
            || change instanceof Change.Close)) {
      throw Change.invalid("a file is not closed");
    }
    switch (change) {
      case Change.Header _ -> throw Change.invalid("it has a second header");
      case Change.Detach m -> detach(m);
      case Change.Enter m -> enter(m.basePath());
      case Change.Attach m -> attach(m);
      case Change.Create m -> create(m);
      case Change.Link m -> link(m);
      case Change.Update m -> update(m);
      case Change.Data m -> content().add(m, m.offset(), m.bytes().length);
      case Change.Hole m -> content().add(m, m.offset(), m.length());
      case Change.Clone m -> cloneRange(m);
      case Change.Close _ -> closeObject();
      case Change.End m -> end(m.root());
    }
  }

  @Override
  public long delivered() {
    return open == null || open.content == null ? 0 : open.content.delivered();
  }

  @Override
  public Destination destination() {
    return moves;
  }

  boolean keepsHistoryOf(String basePath) throws AshlarException {
    return versions.keepsHistoryOf(basePath);
  }

  /** Whether an object of the base stays as it is, whatever the records say. */
  boolean keeps(String basePath) throws AshlarException {
    return versions.isKept(basePath);
  }

  /** The number of buckets and objects that were not made public again. */
  long keptPrivate() {
    return attributes.keptPrivate();
  }

  /** Gives the open file the content of one in the same cluster. */
  void cloneContent(@Nullable Attr before, Attr source) throws AshlarException {
    content().cloneFrom(before, source);
  }

  private void cloneRange(Change.Clone m) throws IOException {
    FileEditor content = content();
    Attr source = m.basePath().isEmpty() ? created(m.link()) : base.entry(m.basePath()).attr();
    if (source.nodeType() != NodeType.FILE || m.sourceOffset() > source.size() - m.length()) {
      throw Change.invalid("it clones a range that no file has");
    }
    content.addClone(m, source.inode());
  }

  /** The new file with a link number, which a background task may still be writing. */
  private Attr created(long link) throws IOException {
    trash.create();
    Attr file = NameLookups.find(fs, trash.inode(), Trash.nameOfLink(link));
    if (file == null) {
      tasks.drain();
      file = NameLookups.find(fs, trash.inode(), Trash.nameOfLink(link));
    }
    if (file == null) {
      throw Change.invalid("it clones a file that it has not created");
    }
    return file;
  }

  private FileEditor content() throws AshlarException {
    if (open == null || open.content == null) {
      throw Change.invalid("it has data outside of a file");
    }
    return open.content;
  }

  private void beginPhase(int next) throws IOException {
    if (next < phase || directories.size() > 1) {
      throw Change.invalid("its records are out of order");
    }
    if (next > phase) {
      tasks.drain();
      directories.clear();
      phase = next;
    }
  }

  /** Announces that the file of the next {@link Change.Detach} gets another in its place. */
  void expectSuccessor(String basePath) {
    replaced = basePath;
  }

  private void detach(Change.Detach m) throws IOException {
    beginPhase(0);
    BasePaths.Found old = base.entry(m.basePath());
    volumes.checkDetached(old.parent(), old.name());
    if (!old.attr().isDirectory()
        || !(m.needed()
            ? versions.hasLock(old.inode())
            : versions.isImmovable(m.basePath(), old.inode()))) {
      detach(m.basePath(), old, m.needed());
      return;
    }
    tasks.drain(); // earlier records may have named some of its files
    Subtrees.walk(
        Subtrees.committed(fs),
        old.parent(),
        m.basePath(),
        new MasterReply.Entry(old.name(), old.attr()),
        new Subtrees.Visitor() {
          @Override
          public boolean visit(long parent, String path, MasterReply.Entry entry)
              throws IOException {
            var found = new BasePaths.Found(SnapshotIds.inode(parent), entry.name(), entry.attr());
            if (keeps(path)) {
              return false;
            }
            boolean descends =
                entry.attr().isDirectory() && versions.isImmovable(path, found.inode());
            if (!descends) {
              detach(path, found, true);
            }
            return descends;
          }

          @Override
          public void leave(long parent, String path, MasterReply.Entry directory)
              throws IOException {
            tasks.drain();
            Attr live =
                Calls.orNull(
                    () -> NameLookups.find(fs, SnapshotIds.inode(parent), directory.name()),
                    ErrorCode.NOT_FOUND);
            if (live != null && TreeDifferences.isSameInode(live, directory.attr())) {
              versions.removeDirectory(SnapshotIds.inode(parent), directory.name(), live.inode());
            }
          }
        });
  }

  private void detach(String path, BasePaths.Found old, boolean needed) throws IOException {
    boolean isFile = old.attr().nodeType() == NodeType.FILE;
    boolean isHistory = isFile && !needed && versions.keepsHistoryOf(path);
    boolean vacates = !path.equals(replaced);
    boolean kept = needed || old.attr().isDirectory() || !mode.isLocal();
    if (kept) {
      trash.create();
    }
    tasks.run(() -> {
      if (isFile && versions.detach(old.inode(), isHistory, vacates)) {
        return;
      }
      Attr live = NameLookups.find(fs, old.parent(), old.name());
      if (live != null && live.inode() == old.inode() && kept) {
        trash.put(old.parent(), old.name(), old.inode());
      } else if (live != null && live.inode() == old.inode()) {
        fs.guard()
            .named(old.parent(), old.name(), old.inode())
            .run(() -> fs.unlink(old.parent(), old.name()));
      }
    });
  }

  private void enter(String path) throws IOException {
    beginPhase(1);
    if (directories.isEmpty() || !path.equals(entered)) {
      long directory = base.directory(path);
      directories.clear();
      directories.push(
          new Directory(
              directory,
              fs.listxattrs(directory).contains(Acl.DEFAULT),
              versions.makesVersionsIn(path),
              null,
              null));
      entered = path;
    }
  }

  private Directory current() throws AshlarException {
    if (directories.isEmpty()) {
      throw Change.invalid("it has a name outside of a directory");
    }
    return directories.getFirst();
  }

  /**
   * Returns the entry that an interrupted transfer, a lock or a bucket's history has left in the
   * current directory, or null.
   */
  private @Nullable Attr leftover(String name) throws AshlarException {
    FileNames.check(name);
    versions.makeWay(current().inode, name);
    return mode == TransferMode.RESUME || versions.leavesEntries()
        ? NameLookups.find(fs, current().inode, name)
        : null;
  }

  private void attach(Change.Attach m) throws IOException {
    long directory = current().inode;
    BasePaths.Found old = base.entry(m.basePath());
    FileNames.check(m.name());
    if (versions.attach(old.inode(), directory, m.name()) || leftover(m.name()) != null) {
      return;
    }
    if (!old.attr().isDirectory()) {
      tasks.run(() -> {
        versions.unlock(old.inode());
        fs.link(old.inode(), directory, m.name());
      });
      return;
    }
    trash.create();
    boolean detached = fs.lookup(old.inode(), "..").inode() == trash.inode();
    fs.rename(
        detached ? trash.inode() : old.parent(),
        detached ? Trash.nameOf(old.inode()) : old.name(),
        directory,
        m.name(),
        true,
        false);
  }

  private void link(Change.Link m) throws IOException {
    long directory = current().inode;
    if (leftover(m.name()) == null) {
      trash.create();
      tasks.then(() ->
          fs.link(
              fs.lookup(trash.inode(), Trash.nameOfLink(m.link())).inode(), directory, m.name()));
    }
  }

  private void create(Change.Create m) throws IOException {
    Directory parent = current();
    Change.Metadata wanted = m.metadata();
    if (wanted.type() == NodeType.DIRECTORY) {
      versions.reuseDirectory(parent.inode, m.name());
    }
    Attr existing = leftover(m.name());
    if (existing != null && existing.nodeType() != wanted.type()) {
      throw new AshlarException(ErrorCode.CONFLICT, m.name() + " was changed during the transfer");
    }
    if (existing != null) {
      versions.reuseFile(existing.inode());
    }
    boolean mayHaveXattrs = parent.inherits || existing != null;
    var before =
        new MetadataWriter.Before(
            mayHaveXattrs,
            () ->
                Calls.orNull(
                    () -> NameLookups.find(fs, SnapshotIds.of(slot, parent.inode), m.name()),
                    ErrorCode.NOT_FOUND));
    if (wanted.type() == NodeType.DIRECTORY) {
      long inode = (existing == null ? fs.mkdir(parent.inode, m.name(), 0700) : existing).inode();
      boolean versioned = parent.versioned || existing != null;
      directories.push(new Directory(inode, mayHaveXattrs, versioned, wanted, existing));
      return;
    }
    if (m.link() != 0) {
      trash.create();
    }
    if (wanted.type() == NodeType.FILE) {
      FileEditor content =
          new FileEditor(
              fs,
              parent.inode,
              m.name(),
              existing,
              wanted,
              mode.isLocal() ? wanted.policy() : "",
              existing == null ? 0 : mode.isLocal() ? Long.MAX_VALUE : existing.size());
      open = new Open(content, wanted, content::finish, before, m.link(), parent.versioned);
    } else {
      open =
          new Open(
              null,
              wanted,
              () -> existing != null ? existing : createSpecial(parent.inode, m.name(), wanted),
              before,
              m.link(),
              false);
    }
  }

  private Attr createSpecial(long parent, String name, Change.Metadata wanted)
      throws AshlarException {
    Owner owner = new Owner(wanted.uid(), wanted.gid());
    return wanted.type() == NodeType.SYMLINK
        ? posix.symlink(parent, name, wanted.target(), owner)
        : posix.mknod(
            parent, name, wanted.type(), MetadataWriter.initialMode(wanted), wanted.rdev(), owner);
  }

  private void update(Change.Update m) throws IOException {
    Change.Metadata wanted = m.metadata();
    if (phase == 0 && wanted.type() == NodeType.DIRECTORY) {
      tasks.drain(); // it may come before the new entries, but not before the removals
    } else {
      beginPhase(2);
    }
    BasePaths.Found old =
        m.basePath().equals("/")
            ? new BasePaths.Found(0, "", fs.getattr(root))
            : base.entry(m.basePath());
    if (old.attr().nodeType() != wanted.type()) {
      throw Change.invalid(m.basePath() + " has another type in the base");
    }
    Attr live = present(old);
    var before = new MetadataWriter.Before(true, old::attr);
    if (wanted.type() == NodeType.FILE) {
      volumes.checkDetached(old.parent(), old.name());
      boolean isLocked = versions.isLocked(live.inode());
      boolean isKept = isLocked || versions.keepsHistoryOf(m.basePath());
      boolean differs = isKept && attributes.differs(live, wanted);
      if (differs && vacate(old, live, !isLocked)) {
        Attr resumed = NameLookups.find(fs, old.parent(), old.name());
        if (resumed == null && versions.keepsHistory()) {
          // A restore takes no file's redundancy away.
          String policy = Policy.parse(wanted.policy()).m() > 0 ? wanted.policy() : live.policy();
          FileEditor content =
              new FileEditor(fs, old.parent(), old.name(), null, wanted, policy, 0);
          content.cloneFrom(null, old.attr()); // unless a later record has other content
          open = new Open(content, wanted, content::finish, before, 0, true);
          return;
        }
        live =
            resumed != null
                ? resumed
                : fs.cloneFile(
                    old.attr().inode(),
                    old.parent(),
                    old.name(),
                    StageOptions.DEFAULT.withMode(0600).withReplace(false));
      }
      // A restore takes no file's redundancy away.
      if (mode.isLocal()
          && !live.policy().equals(wanted.policy())
          && Policy.parse(wanted.policy()).m() > 0) {
        try {
          live = fs.setPolicy(live.inode(), wanted.policy());
        } catch (AshlarException e) {
          // A later lock keeps the present parity.
          if (e.reason() != ErrorReason.SNAPSHOT_LOCKED
              && e.reason() != ErrorReason.OBJECT_LOCKED) {
            throw e;
          }
        }
      }
      long delivered = isLocked && !differs ? Long.MAX_VALUE : 0;
      FileEditor content = new FileEditor(fs, 0, old.name(), live, wanted, "", delivered);
      open = new Open(content, wanted, content::finish, before, 0, differs);
    } else {
      Attr unchanged = live;
      open = new Open(null, wanted, () -> unchanged, before, 0, false);
    }
  }

  /** The live attributes of an object of the base that no earlier record has changed. */
  private Attr present(BasePaths.Found old) throws AshlarException {
    Attr named =
        mode.isLocal() && old.attr().nodeType() == NodeType.FILE && old.attr().links() == 1
            ? Calls.orNull(() -> liveNames.lookup(old.parent(), old.name()), ErrorCode.NOT_FOUND)
            : null;
    return named != null && named.inode() == old.inode() ? named : fs.getattr(old.inode());
  }

  /** Makes a file an old version, to free its name. Returns false if it is no version. */
  private boolean vacate(BasePaths.Found old, Attr live, boolean keep) throws AshlarException {
    if (old.name().startsWith(ObjectVersion.RESERVED)
        || versions.wasDetached(live.inode())
        || !versions.detach(live.inode(), keep, false)) {
      versions.unlock(live.inode());
      return false;
    }
    return true;
  }

  private void closeObject() throws IOException {
    Open object = open;
    if (object == null) {
      Directory directory = current();
      Change.Metadata wanted = directory.metadata;
      if (wanted == null) {
        throw Change.invalid("it closes more than it opens");
      }
      directories.pop();
      var before = new MetadataWriter.Before(directory.inherits, directory::reused);
      // It starts when the entries are complete, and nothing but the next phase waits for it.
      tasks.then(
          () -> tasks.run(() -> attributes.apply(fs.getattr(directory.inode), wanted, before)));
      return;
    }
    OrderedTasks.Step finish =
        () -> {
          Attr attr = complete(object);
          if (object.link != 0
              && NameLookups.find(fs, trash.inode(), Trash.nameOfLink(object.link)) == null) {
            fs.link(attr.inode(), trash.inode(), Trash.nameOfLink(object.link));
          }
        };
    if (object.content == null || object.content.isSmall()) {
      tasks.run(finish);
    } else {
      finish.run();
    }
    open = null;
  }

  /** A restore that is interrupted must leave no version without its attributes or its lock. */
  private Attr complete(Open object) throws AshlarException {
    Attr version =
        object.isNewVersion && object.content != null && versions.keepsHistory()
            ? object.content.finishVersion(
                staged -> attributes.apply(staged, object.metadata, object.before))
            : null;
    if (version != null) {
      return version;
    }
    Attr attr = object.object.run();
    attributes.apply(attr, object.metadata, object.before);
    if (object.isNewVersion) {
      versions.settle(attr.inode());
    }
    return attr;
  }

  private void end(Change.@Nullable Metadata wanted) throws IOException {
    beginPhase(3);
    versions.finish();
    trash.delete(world);
    if (wanted != null) {
      Attr top = fs.getattr(root);
      attributes.apply(top, wanted, new MetadataWriter.Before(true, () -> top));
    }
  }

  @Override
  public void close() {
    tasks.close();
    pin.close();
    if (open != null && open.content != null) {
      open.content.abort();
    }
  }
}
