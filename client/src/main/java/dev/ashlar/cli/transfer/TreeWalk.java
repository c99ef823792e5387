package dev.ashlar.cli.transfer;

import dev.ashlar.client.Paths;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.replication.internal.Subtrees;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Walks a directory tree in the cluster without recursion and with bounded memory per level, so a
 * tree can have any depth and width. For each directory it visits all entries, then walks the
 * subdirectories. Failures are reported to {@link Tasks}, and the walk continues until they stop.
 *
 * @param <S> the visitor's state for one directory
 */
public final class TreeWalk<S> {
  /** A directory with more subdirectories is listed a second time to find them. */
  static final int MAX_REMEMBERED = 1000;

  /** A directory entry; {@code parent} is the inode of its directory. */
  public record Node(long parent, String name, String path, Attr attr) {
    /** The start of a walk whose visitor does not need the root's own directory entry. */
    public static Node root(String path, Attr attr) {
      return new Node(0, "", path, attr);
    }
  }

  /** Called on the walking thread. */
  public interface Visitor<S> {
    /** Starts a subdirectory and returns its state. Null or an exception skips it. */
    @Nullable S enter(Node directory, S parent) throws IOException;

    /** Visits an entry of any type. */
    void entry(Node entry, S parent) throws IOException;

    /** Ends a directory, including the root, after everything below it. */
    default void leave(Node directory, S state) throws IOException {}
  }

  private final LongFunction<Iterator<MasterReply.Entry>> list;
  private final Tasks tasks;
  private final Visitor<S> visitor;

  /** The states of the open directories, innermost last. */
  private final List<S> states = new ArrayList<>();

  private TreeWalk(
      LongFunction<Iterator<MasterReply.Entry>> list, Tasks tasks, Visitor<S> visitor) {
    this.list = list;
    this.tasks = tasks;
    this.visitor = visitor;
  }

  /**
   * Walks everything below {@code root}, for which the caller has prepared {@code state}.
   *
   * @param list lists a directory by inode
   */
  public static <S> void walk(
      LongFunction<Iterator<MasterReply.Entry>> list,
      Tasks tasks,
      Node root,
      S state,
      Visitor<S> visitor) {
    TreeWalk<S> walk = new TreeWalk<>(list, tasks, visitor);
    walk.states.add(state);
    String path = Paths.normalize(root.path);
    MasterReply.Entry top = new MasterReply.Entry(root.name, root.attr);
    tasks.guard(path, () -> Subtrees.walk(walk::open, root.parent, path, top, walk.new Descent()));
  }

  /** Visits all entries of a directory, and returns its subdirectories. */
  private Subtrees.Cursor open(String path, MasterReply.Entry directory) {
    long inode = directory.attr().inode();
    List<MasterReply.Entry> subdirectories = new ArrayList<>();
    tasks.guard(path, () -> visitEntries(inode, path, subdirectories));
    Iterator<MasterReply.Entry> pending =
        subdirectories.size() > MAX_REMEMBERED ? list.apply(inode) : subdirectories.iterator();
    return current -> nextSubdirectory(current, pending);
  }

  private void visitEntries(long directory, String path, List<MasterReply.Entry> subdirectories) {
    Iterator<MasterReply.Entry> entries = list.apply(directory);
    while (!tasks.stopped() && entries.hasNext()) {
      MasterReply.Entry entry = entries.next();
      Node child = node(directory, Subtrees.child(path, entry.name()), entry);
      tasks.guard(child.path, () -> visitor.entry(child, states.getLast()));
      if (entry.attr().isDirectory() && subdirectories.size() <= MAX_REMEMBERED) {
        subdirectories.add(entry);
      }
    }
  }

  private MasterReply.@Nullable Entry nextSubdirectory(
      String path, Iterator<MasterReply.Entry> entries) {
    try {
      while (!tasks.stopped() && entries.hasNext()) {
        MasterReply.Entry entry = entries.next();
        if (entry.attr().isDirectory()) {
          return entry;
        }
      }
    } catch (UncheckedIOException e) {
      tasks.failed(path, e);
    }
    return null;
  }

  private static Node node(long parent, String path, MasterReply.Entry entry) {
    return new Node(parent, entry.name(), path, entry.attr());
  }

  private final class Descent implements Subtrees.Visitor {
    @Override
    public boolean visit(long parent, String path, MasterReply.Entry directory) {
      int depth = states.size();
      tasks.guard(
          path,
          () ->
              Optional.ofNullable(visitor.enter(node(parent, path, directory), states.getLast()))
                  .ifPresent(states::add));
      return states.size() > depth;
    }

    @Override
    public void leave(long parent, String path, MasterReply.Entry directory) {
      tasks.guard(path, () -> visitor.leave(node(parent, path, directory), states.removeLast()));
    }
  }
}
