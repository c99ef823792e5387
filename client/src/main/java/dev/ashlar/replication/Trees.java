package dev.ashlar.replication;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.internal.Subtrees;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Deletes and clones whole trees. Neither is atomic. */
public record Trees(AshlarFileSystem fs, World world) {
  /**
   * Fails with NOT_EMPTY if a directory of the tree has a snapshot, or a quota, a schedule or a
   * policy that the credentials cannot remove, and with PERMISSION if they cannot change one.
   */
  public void requireNoSnapshots(long directory) throws AshlarException {
    requireRemovable(List.of(directory));
  }

  /** Like {@link #requireNoSnapshots}, for several trees at once. */
  public void requireRemovable(List<Long> directories) throws AshlarException {
    if (directories.isEmpty()) {
      return;
    }
    RemovalCheck check = new RemovalCheck(fs);
    for (long directory : directories) {
      if (!SnapshotIds.isFrozen(directory)) { // else the first change is refused
        check.requireTree(directory);
      }
    }
  }

  /**
   * Like {@link #requireNoSnapshots}, except for the directory itself. Needs credentials without a
   * uid.
   */
  public void requireRemovableBelow(long directory) throws AshlarException {
    new RemovalCheck(fs).requirePart(directory, 0, "/"::equals);
  }

  /**
   * Deletes a directory with everything in it, if it exists. Refuses a tree with snapshots. Skips
   * the directories that are moved away before their turn.
   */
  public void delete(long parent, String name) throws IOException {
    Attr top = TreeEditor.find(fs, parent, name);
    if (top == null || !top.isDirectory()) {
      return;
    }
    requireNoSnapshots(top.inode());
    try (OrderedTasks tasks = new OrderedTasks(world)) {
      MasterReply.Entry entry = new MasterReply.Entry(name, top);
      Removal removal =
          new Removal(
              fs, tasks, new ArrayList<>(List.of(new Link(parent, entry))), new HashSet<>());
      Subtrees.walk(Subtrees.committed(fs), parent, "/", entry, removal);
      tasks.drain();
    }
  }

  private record Link(long parent, MasterReply.Entry entry) {}

  /**
   * Unlinks files concurrently, and removes each directory after its content.
   *
   * @param open the directories from the top to the current one
   * @param moved the inodes of the directories that are no longer in the tree, and so are kept
   */
  private record Removal(AshlarFileSystem fs, OrderedTasks tasks, List<Link> open, Set<Long> moved)
      implements Subtrees.Visitor {
    /** Bounds the lookups for each directory of a very deep tree. */
    private static final int MAX_CHECKED_LEVELS = 16;

    @Override
    public boolean visit(long parent, String path, MasterReply.Entry entry) throws IOException {
      if (moved.contains(parent)) {
        return false;
      }
      if (!entry.attr().isDirectory()) {
        tasks.run(() -> fs.unlink(parent, entry.name()));
        return false;
      }
      open.add(new Link(parent, entry));
      for (Link link : open.subList(Math.max(0, open.size() - MAX_CHECKED_LEVELS), open.size())) {
        if (moved.contains(link.parent)
            || !Subtrees.isInPlace(
                link.entry.attr(), () -> fs.lookup(link.parent, link.entry.name()))) {
          moved.add(link.entry.attr().inode());
        }
      }
      if (moved.remove(entry.attr().inode())) {
        open.removeLast();
        return false;
      }
      return true;
    }

    @Override
    public void leave(long parent, String path, MasterReply.Entry directory) throws IOException {
      open.removeLast();
      if (!moved.remove(directory.attr().inode())) {
        tasks.then(() -> fs.rmdir(parent, directory.name()));
      }
    }
  }

  /**
   * Fills an empty directory with the tree of a snapshot, whose data it shares. The directory has a
   * snapshot of its own meanwhile, which a crash leaves behind.
   */
  public void cloneInto(TreeReply.Snapshot source, long directory) throws IOException {
    TreeReply.Snapshot empty = fs.snapshots().create(directory, "before-clone");
    try (PosixFileSystem posix = new PosixFileSystem(fs);
        TreeEditor editor =
            new TreeEditor(fs, posix, world, empty.root(), empty.id(), TreeEditor.Mode.RESTORE);
        TreeSender sender = new TreeSender(fs, world, editor, editor)) {
      sender.sendTree(0, source.root());
    }
    fs.snapshots().delete(directory, empty.name());
  }
}
