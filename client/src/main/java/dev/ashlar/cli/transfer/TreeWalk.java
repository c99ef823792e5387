package dev.ashlar.cli.transfer;

import dev.ashlar.cli.remote.Place;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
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

  /** Holds the length of its path only: a path per level would take quadratic memory. */
  private record Level<S>(
      long parent,
      String name,
      Attr attr,
      int pathLength,
      S state,
      Iterator<MasterReply.Entry> pending) {}

  private final LongFunction<Iterator<MasterReply.Entry>> list;
  private final Tasks tasks;
  private final Visitor<S> visitor;
  private final Deque<Level<S>> levels = new ArrayDeque<>();

  /** The path of the directory entered last. Each open level's path is a prefix of it. */
  private String deepestPath = "";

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
    walk.push(new Node(root.parent, root.name, Paths.normalize(root.path), root.attr), state);
    while (!walk.levels.isEmpty()) {
      walk.advance();
    }
  }

  private void push(Node directory, S state) {
    List<MasterReply.Entry> subdirectories = new ArrayList<>();
    tasks.guard(directory.path, () -> visitEntries(directory, state, subdirectories));
    Iterator<MasterReply.Entry> pending =
        subdirectories.size() > MAX_REMEMBERED
            ? list.apply(directory.attr.inode())
            : subdirectories.iterator();
    deepestPath = directory.path;
    levels.push(
        new Level<>(
            directory.parent,
            directory.name,
            directory.attr,
            deepestPath.length(),
            state,
            pending));
  }

  private void visitEntries(Node directory, S state, List<MasterReply.Entry> subdirectories) {
    Iterator<MasterReply.Entry> entries = list.apply(directory.attr.inode());
    while (!tasks.stopped() && entries.hasNext()) {
      MasterReply.Entry entry = entries.next();
      Node child = child(directory, entry);
      tasks.guard(child.path, () -> visitor.entry(child, state));
      if (entry.attr().isDirectory() && subdirectories.size() <= MAX_REMEMBERED) {
        subdirectories.add(entry);
      }
    }
  }

  /** Enters the next subdirectory of the innermost level, or leaves that level. */
  private void advance() {
    Level<S> level = levels.element();
    Node directory =
        new Node(level.parent, level.name, deepestPath.substring(0, level.pathLength), level.attr);
    Node child = nextSubdirectory(directory, level.pending);
    if (child == null) {
      levels.pop();
      tasks.guard(directory.path, () -> visitor.leave(directory, level.state));
      return;
    }
    tasks.guard(
        child.path,
        () -> {
          S state = visitor.enter(child, level.state);
          if (state != null) {
            push(child, state);
          }
        });
  }

  private @Nullable Node nextSubdirectory(Node directory, Iterator<MasterReply.Entry> entries) {
    try {
      while (!tasks.stopped() && entries.hasNext()) {
        MasterReply.Entry entry = entries.next();
        if (entry.attr().isDirectory()) {
          return child(directory, entry);
        }
      }
    } catch (UncheckedIOException e) {
      tasks.failed(directory.path, e);
    }
    return null;
  }

  private static Node child(Node directory, MasterReply.Entry entry) {
    return new Node(
        directory.attr.inode(),
        entry.name(),
        Place.below(directory.path, entry.name()),
        entry.attr());
  }
}
