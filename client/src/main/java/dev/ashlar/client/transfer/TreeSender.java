package dev.ashlar.client.transfer;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Paths;
import dev.ashlar.client.diff.Locator;
import dev.ashlar.client.diff.PathDifferences;
import dev.ashlar.client.diff.TreeDifferences;
import dev.ashlar.client.internal.session.DirectoryCursor;
import dev.ashlar.client.tree.OrderedTasks;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ClusterDirectories;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Turns the difference between two states of a directory into {@link Change}s. Work grows with the
 * changes, and memory with the number of new hard-linked files. For one transfer.
 */
public final class TreeSender implements AutoCloseable {
  private final AshlarFileSystem fs;
  private final ChangeSink sink;
  private final @Nullable TreeEditor local;
  private final OrderedTasks tasks;
  private final Set<Long> linked = new HashSet<>();

  /** The objects at and below these base paths count as removed, and are created again. */
  private final Set<String> pinned = new HashSet<>();

  private Locator inBase;
  private @Nullable CloneIndex clones;

  /** The cluster of the base, if that is not an earlier state of the same directory. */
  private @Nullable AshlarFileSystem compared;

  private Predicate<String> skipped = _ -> false;
  private Consumer<String> notices = _ -> {};
  private boolean outline;

  /**
   * @param local the same object as {@code sink} if that is in this cluster, so that data is cloned
   *     and policies are kept
   */
  public TreeSender(AshlarFileSystem fs, World world, ChangeSink sink, @Nullable TreeEditor local) {
    this.fs = fs;
    this.sink = sink;
    this.local = local;
    tasks = new OrderedTasks(world);
    inBase = new Locator(fs, 0);
  }

  /** A sender for a {@link TransferCheck}. It reads neither data nor extended attributes. */
  public static TreeSender outline(AshlarFileSystem fs, World world, ChangeSink sink) {
    TreeSender sender = new TreeSender(fs, world, sink, null);
    sender.outline = true;
    return sender;
  }

  /** Leaves out the objects at these base paths. */
  public void skip(Predicate<String> paths) {
    skipped = paths;
  }

  /** Also reports what a user has named like the directory of S3's unfinished uploads. */
  public void skip(Predicate<String> paths, Consumer<String> messages) {
    skipped = paths;
    notices = messages;
  }

  private void pinRefusedMoves(long from, long to) throws IOException {
    ChangeSink.Destination destination = sink.destination();
    if (destination != null && destination.mayRefuseMoves()) {
      PathDifferences.compare(
          fs,
          from,
          to,
          item -> {
            if (item.from() != null && destination.refusesMove(item.from(), item.path())) {
              pinned.add(item.from());
            }
          });
    }
  }

  private boolean isPinned(String basePath) {
    return Subtrees.enclosing(basePath, pinned) != null;
  }

  /** Whether an object of the base is part of the new state too. */
  private boolean remains(String basePath, Attr old, Locator inNew) throws AshlarException {
    return inNew.take(old) != null && !isPinned(basePath);
  }

  private boolean skipsAddition(String path, Attr attr) throws AshlarException {
    Predicate<String> isUploadId = name -> name.matches("\\p{XDigit}+");
    if (Paths.parent(path).endsWith("/" + ClusterDirectories.UPLOADS)
        ? !isUploadId.test(Paths.name(path))
        : path.endsWith("/" + ClusterDirectories.UPLOADS)
            && !(attr.isDirectory()
                && Calls.orElse(
                    () ->
                        fs.readdir(attr.inode(), "", DirectoryCursor.PAGE).entries().stream()
                            .map(MasterReply.Entry::name)
                            .allMatch(isUploadId),
                    true,
                    ErrorCode.PERMISSION))) {
      notices.accept(
          "Leaving out "
              + SafeText.of(path)
              + ": "
              + ClusterDirectories.UPLOADS
              + " is reserved for the unfinished uploads of S3");
    }
    return skipped.test(path);
  }

  /** Whether the receiver leaves an object of the base as it is. */
  private boolean stays(String basePath) throws AshlarException {
    return skipped.test(basePath) || (local != null && local.keeps(basePath));
  }

  /**
   * @param from 0 for an empty directory
   */
  public void sendTree(long from, long to) throws IOException {
    inBase = new Locator(fs, from);
    findClones(from, to);
    Attr root = local == null ? fs.getattr(to) : fs.snapshots().originalAttr(to);
    if (from == 0) {
      emit(new Change.Enter("/"));
      sendBelow("/", new MasterReply.Entry("", root), false);
    } else {
      pinRefusedMoves(from, to);
      sendChanges(new TreeDifferences(fs, from, to), new Locator(fs, to));
    }
    tasks.drain();
    sink.accept(new Change.End(metadata(root)));
  }

  /** Sends the differences from an unrelated directory. Reads all files that both have. */
  public void sendComparison(AshlarFileSystem other, long from, long to) throws IOException {
    compared = other;
    findClones(0, to);
    sendChanges(TreeDifferences.byName(other, from, fs, to), new Locator(fs, 0));
    tasks.drain();
    sink.accept(new Change.End(metadata(fs.getattr(to))));
  }

  private void sendChanges(TreeDifferences differences, Locator inNew) throws IOException {
    differences.entries(TreeReply.Difference::before, inNew, entry -> detach(entry, inNew));
    if (local == null && compared == null && sink.destination() != null) {
      differences.objects(this::protect);
    }
    differences.entries(TreeReply.Difference::after, inBase, this::attach);
    differences.objects(this::update);
  }

  /** A bucket or directory that has become private must be so before it gets new files. */
  private void protect(TreeReply.Difference inode) throws IOException {
    Attr after = Objects.requireNonNull(inode.after());
    if (after.isDirectory()
        && (inode.xattrs() || after.mode() != Objects.requireNonNull(inode.before()).mode())
        && !stays(inode.oldPath())
        && !isPinned(inode.oldPath())) {
      sendObject(null, null, after, (metadata, _) -> new Change.Update(inode.oldPath(), metadata));
    }
  }

  private void findClones(long from, long to) throws AshlarException {
    if (sink.acceptsClones()) {
      clones = new CloneIndex(fs, from, to);
    }
  }

  /**
   * Sends the replacement of one entry of the top directory.
   *
   * @param directories those that must be created for the entry, outermost first
   */
  void sendEntry(
      @Nullable Attr before, List<MasterReply.Entry> directories, MasterReply.Entry entry)
      throws IOException {
    String path = "/" + (directories.isEmpty() ? entry : directories.getFirst()).name();
    if (directories.isEmpty()
        && before != null
        && SnapshotIds.inode(before.inode()) == SnapshotIds.inode(entry.attr().inode())) {
      sendObject(before, null, entry.attr(), (metadata, _) -> new Change.Update(path, metadata));
    } else {
      if (before != null) {
        Attr successor = directories.isEmpty() ? entry.attr() : null;
        if (local != null && before.isDirectory()) {
          detachFilesBelow(path, before, successor, new Locator(fs, 0));
        }
        emitDetach(path, false, successor);
      }
      emit(new Change.Enter("/"));
      for (MasterReply.Entry directory : directories) {
        emit(new Change.Create(directory.name(), metadata(directory.attr()), 0));
      }
      add("/", entry, null);
      for (MasterReply.Entry _ : directories) {
        emit(new Change.Close());
      }
    }
    tasks.drain();
    sink.accept(new Change.End(null));
  }

  private void emit(Change change) throws IOException {
    tasks.then(() -> sink.accept(change));
  }

  private void detach(TreeReply.Difference entry, Locator inNew) throws IOException {
    Attr old = entry.before();
    String path = Subtrees.child(entry.oldPath(), entry.name());
    if (old != null && !stays(path) && !isPinned(entry.oldPath())) {
      boolean needed = (local == null && old.isDirectory()) || remains(path, old, inNew);
      if (old.isDirectory() && !needed) {
        detachFilesBelow(path, old, null, inNew);
      }
      emitDetach(path, needed, entry.after());
    }
  }

  /**
   * @param successor what the new state has under the same name
   */
  private void emitDetach(String path, boolean needed, @Nullable Attr successor)
      throws IOException {
    TreeEditor editor = local;
    if (editor != null && successor != null && successor.nodeType() == NodeType.FILE) {
      tasks.then(() -> editor.expectSuccessor(path));
    }
    emit(new Change.Detach(path, needed));
  }

  /**
   * Makes room under a quota before a restore adds anything.
   *
   * @param successor what will be created in its place, if that is known
   */
  private void detachFilesBelow(
      String path, Attr directory, @Nullable Attr successor, Locator inNew) throws IOException {
    Subtrees.walk(
        Subtrees.committed(fs, inNew::prefetch),
        0,
        path,
        new MasterReply.Entry("", directory),
        (_, below, entry) -> {
          boolean removed =
              !(local != null && local.keeps(below)) && !remains(below, entry.attr(), inNew);
          if (removed && !entry.attr().isDirectory()) {
            Attr next =
                successor != null
                        && successor.isDirectory()
                        && local != null
                        && local.keepsHistoryOf(below)
                    ? Subtrees.find(fs, successor.inode(), below.substring(path.length()))
                    : null;
            emitDetach(below, false, next);
          }
          return removed && entry.attr().isDirectory();
        });
  }

  private void attach(TreeReply.Difference entry) throws IOException {
    Attr added = entry.after();
    String path = Subtrees.child(entry.oldPath(), entry.name());
    if (added != null
        && !isPinned(entry.oldPath())
        && !skipsAddition(path, added)
        && (entry.before() == null || !stays(path))) {
      emit(new Change.Enter(entry.oldPath()));
      Attr old = entry.before();
      add(
          path,
          new MasterReply.Entry(entry.name(), added),
          old == null || !sink.acceptsClones() ? null : original(old, path));
    }
  }

  /** The receiver's file to compare with; null if there is no comparison. */
  private ContentSender.@Nullable Original original(Attr old, String basePath) {
    return compared == null || old.nodeType() != NodeType.FILE || old.size() == 0
        ? null
        : new ContentSender.Original(compared, old, basePath);
  }

  private void add(String path, MasterReply.Entry entry, ContentSender.@Nullable Original original)
      throws IOException {
    if (addOne(entry, original)) {
      sendBelow(path, entry, true);
    }
  }

  private void sendBelow(String topPath, MasterReply.Entry top, boolean created)
      throws IOException {
    Subtrees.walk(
        Subtrees.committed(fs, inBase::prefetch),
        0,
        topPath,
        top,
        new Subtrees.Visitor() {

          @Override
          public boolean visit(long parent, String path, MasterReply.Entry entry)
              throws IOException {
            return !skipsAddition(path, entry.attr()) && addOne(entry, null);
          }

          @Override
          public void leave(long parent, String path, MasterReply.Entry directory)
              throws IOException {
            if (created || parent != 0) {
              emit(new Change.Close());
            }
          }
        });
  }

  /** Returns whether the entry is a new directory, which stays open. */
  private boolean addOne(MasterReply.Entry entry, ContentSender.@Nullable Original original)
      throws IOException {
    Attr attr = entry.attr();
    TreeReply.Located known = inBase.take(attr);
    long link = attr.isDirectory() || attr.links() < 2 ? 0 : SnapshotIds.inode(attr.inode());
    if (known != null && !stays(known.path()) && !isPinned(known.path())) {
      emit(new Change.Attach(entry.name(), known.path()));
    } else if (link != 0 && !linked.add(link)) {
      emit(new Change.Link(entry.name(), link));
    } else if (attr.isDirectory()) {
      tasks.start(() -> {
        Change create = new Change.Create(entry.name(), metadata(attr), 0);
        return () -> sink.accept(create);
      });
      return true;
    } else {
      sendObject(
          null,
          original,
          attr,
          (metadata, shared) ->
              new Change.Create(
                  entry.name(), metadata, shared ? SnapshotIds.inode(attr.inode()) : link));
    }
    return false;
  }

  private void update(TreeReply.Difference inode) throws IOException {
    if (!inode.oldPath().equals("/") && !stays(inode.oldPath()) && !isPinned(inode.oldPath())) {
      sendObject(
          compared == null ? inode.before() : null,
          original(Objects.requireNonNull(inode.before()), ""),
          Objects.requireNonNull(inode.after()),
          (metadata, _) -> new Change.Update(inode.oldPath(), metadata));
    }
  }

  /** Builds the first record of an object. */
  private interface Opening {
    /**
     * @param shared whether later records may clone its data
     */
    Change of(Change.Metadata metadata, boolean shared);
  }

  /**
   * @param before its earlier version, if the receiver has that
   * @param original an unrelated file that the receiver has in its place
   */
  private void sendObject(
      @Nullable Attr before, ContentSender.@Nullable Original original, Attr attr, Opening opening)
      throws IOException {
    boolean content =
        attr.nodeType() == NodeType.FILE
            && (before == null || !TreeDifferences.isSameVersion(before, attr));
    tasks.start(() -> {
      CloneIndex.Clones found =
          clones == null || !content || original != null || attr.size() == 0
              ? CloneIndex.Clones.NONE
              : clones.search(before, attr);
      CloneIndex index = found.equals(CloneIndex.Clones.NONE) ? null : clones;
      Change first = opening.of(metadata(attr), found.shared());
      TransferCheck.Records rest =
          target -> {
            if (content && original != null && !outline) {
              ContentSender.sendDifferences(fs, original, attr, target);
              return;
            }
            if (content && outline) {
              ContentSender.outline(fs, before, original, attr, target);
            } else if (content && local != null) {
              local.cloneContent(before, attr);
            } else if (content) {
              ContentSender.send(fs, before, attr, index, target);
            }
            target.accept(new Change.Close());
          };
      List<Change> records = new ArrayList<>(List.of(first));
      boolean readAhead = local == null && index == null && attr.size() <= FileEditor.SMALL_BYTES;
      if (readAhead) {
        rest.sendTo(records::add);
      }
      return () -> {
        for (Change record : records) {
          sink.accept(record);
        }
        if (index != null) {
          index.load(found);
        }
        if (!readAhead) {
          rest.sendTo(sink);
        }
        if (index != null && found.shared() && first instanceof Change.Create) {
          index.sent(attr);
        }
      };
    });
  }

  private Change.Metadata metadata(Attr attr) throws AshlarException {
    List<CommitFiles.Xattr> xattrs = new ArrayList<>();
    for (String name : outline ? List.<String>of() : fs.listxattrs(attr.inode())) {
      if (local != null || !name.equals(MetadataWriter.POLICY)) {
        xattrs.add(new CommitFiles.Xattr(name, fs.getxattr(attr.inode(), name)));
      }
    }
    return new Change.Metadata(
        attr.statMode(),
        attr.uid(),
        attr.gid(),
        attr.modifiedNs(),
        attr.size(),
        attr.rdev(),
        attr.type() == FileType.SYMLINK ? fs.readlink(attr.inode()) : "",
        local == null || attr.isDirectory() ? "" : attr.policy(),
        xattrs);
  }

  @Override
  public void close() {
    tasks.close();
  }
}
