package dev.ashlar.cli.walk;

import dev.ashlar.client.Paths;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.function.LongFunction;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;

/**
 * Walks a local tree or one in the cluster, without recursion and with bounded memory per level, so
 * a tree can have any depth and width. For each directory it visits all entries, then walks the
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

    public Node child(String childName, Attr childAttr) {
      return new Node(attr.inode(), childName, Subtrees.child(path, childName), childAttr);
    }

    public NodeType type() {
      return attr.nodeType();
    }
  }

  /** Lists a directory, for which the visitor has returned a state. The walk closes the stream. */
  public interface Lister<S> {
    Stream<MasterReply.Entry> list(Node directory, S state) throws IOException;

    /** Whether it holds each listing in memory anyway, so that none is repeated. */
    default boolean isBuffered() {
      return false;
    }

    static <S> Lister<S> buffered(WholeLister<S> whole) {
      return new Lister<>() {
        @Override
        public Stream<MasterReply.Entry> list(Node directory, S state) throws IOException {
          return whole.list(directory, state).stream();
        }

        @Override
        public boolean isBuffered() {
          return true;
        }
      };
    }
  }

  /** Lists a directory at once. */
  public interface WholeLister<S> {
    List<MasterReply.Entry> list(Node directory, S state) throws IOException;
  }

  /** Called on the walking thread. */
  public interface Visitor<S> {
    /** Starts a subdirectory and returns its state. Null or an exception skips it. */
    @Nullable S enter(Node directory, S parent) throws IOException;

    /** Visits an entry of any type. */
    void entry(Node entry, S parent) throws IOException;

    /** Follows the last entry of a directory, unless its listing has failed. */
    default void listed(Node directory, S state) throws IOException {}

    /** Ends a directory, including the root, after everything below it. */
    default void leave(Node directory, S state) throws IOException {}
  }

  private final Lister<S> lister;
  private final Tasks tasks;
  private final Visitor<S> visitor;

  /** The states of the open directories, innermost last. */
  private final List<S> states = new ArrayList<>();

  /** The second listings that are open, innermost last. */
  private final Deque<Stream<MasterReply.Entry>> streams = new ArrayDeque<>();

  private TreeWalk(Lister<S> lister, Tasks tasks, Visitor<S> visitor) {
    this.lister = lister;
    this.tasks = tasks;
    this.visitor = visitor;
  }

  /**
   * Walks everything below {@code root}, for which the caller has prepared {@code state}.
   *
   * @param list lists a directory of the cluster by inode
   */
  public static <S> void walk(
      LongFunction<Iterator<MasterReply.Entry>> list,
      Tasks tasks,
      Node root,
      S state,
      Visitor<S> visitor) {
    Lister<S> lister = (directory, _) -> stream(list.apply(directory.attr.inode()));
    walk(
        tasks,
        new Node(root.parent, root.name, Paths.normalize(root.path), root.attr),
        state,
        lister,
        visitor);
  }

  /** Adapts a listing of the cluster for a {@link Lister}. */
  public static Stream<MasterReply.Entry> stream(Iterator<MasterReply.Entry> entries) {
    return StreamSupport.stream(
        Spliterators.spliteratorUnknownSize(entries, Spliterator.ORDERED), false);
  }

  /** Like the other {@code walk}, for any kind of tree. */
  public static <S> void walk(
      Tasks tasks, Node root, S state, Lister<S> lister, Visitor<S> visitor) {
    TreeWalk<S> walk = new TreeWalk<>(lister, tasks, visitor);
    walk.states.add(state);
    MasterReply.Entry top = new MasterReply.Entry(root.name, root.attr);
    tasks.guard(
        root.path,
        () -> Subtrees.walk(walk::open, root.parent, root.path, top, walk.new Descent()));
  }

  /** Visits all entries of a directory, and returns its subdirectories. */
  private Subtrees.Cursor open(String path, MasterReply.Entry entry) {
    Node directory = node(0, path, entry);
    List<MasterReply.Entry> subdirectories = new ArrayList<>();
    tasks.guard(path, () -> visitEntries(directory, subdirectories));
    streams.addLast(subdirectories.stream());
    if (!remembers(subdirectories)) {
      tasks.guard(
          path,
          () -> {
            Stream<MasterReply.Entry> again = lister.list(directory, states.getLast());
            streams.removeLast().close();
            streams.addLast(again);
          });
    }
    Iterator<MasterReply.Entry> pending = streams.getLast().iterator();
    return current -> nextSubdirectory(current, pending);
  }

  private boolean remembers(List<MasterReply.Entry> subdirectories) {
    return subdirectories.size() <= MAX_REMEMBERED || lister.isBuffered();
  }

  private void visitEntries(Node directory, List<MasterReply.Entry> subdirectories)
      throws IOException {
    S state = states.getLast();
    try (Stream<MasterReply.Entry> listing = lister.list(directory, state)) {
      Iterator<MasterReply.Entry> entries = listing.iterator();
      while (!tasks.stopped() && entries.hasNext()) {
        MasterReply.Entry entry = entries.next();
        Node child = directory.child(entry.name(), entry.attr());
        tasks.guard(child.path, () -> visitor.entry(child, state));
        if (entry.attr().isDirectory() && remembers(subdirectories)) {
          subdirectories.add(entry);
        }
      }
    }
    if (!tasks.stopped()) {
      visitor.listed(directory, state);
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
      streams.removeLast().close();
      tasks.guard(path, () -> visitor.leave(node(parent, path, directory), states.removeLast()));
    }
  }
}
