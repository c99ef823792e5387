package dev.ashlar.cli.sync;

import dev.ashlar.cli.walk.TreeWalk.Node;
import dev.ashlar.client.tree.Subtrees;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** A directory of the destination during a {@link Sync}. For one thread. */
final class TargetDirectory {
  final @Nullable TargetDirectory parent;

  /** Starts with a slash, which stands for the top. */
  final String path;

  /** Null if the source lacks it, or if it keeps its attributes. */
  final @Nullable Node source;

  final Node target;

  /** What is wanted of the source's entries. */
  final FileList files;

  /** By name, its entries that have not met their sources yet. */
  final Map<String, Node> unpaired = new TreeMap<>();

  /** By name, the subdirectories that the walk has yet to enter. */
  final Map<String, TargetDirectory> waiting = new HashMap<>();

  boolean isNew;

  /** Whether it gets the attributes of its source at the end. */
  boolean isChanged;

  boolean isWritable;

  /** Whether it is in a mount from which nothing may be deleted. */
  boolean isMounted;

  /** Whether an entry without a source stays below it, so that it is neither deleted nor opened. */
  boolean isProtected;

  TargetDirectory(
      @Nullable TargetDirectory parent,
      String path,
      @Nullable Node source,
      Node target,
      FileList files) {
    this.parent = parent;
    this.path = path;
    this.source = source;
    this.target = target;
    this.files = files;
  }

  /** The path of an entry. The directory above the top has an empty path. */
  String child(String name) {
    return Subtrees.child(path, name);
  }

  void protect() {
    for (TargetDirectory at = this; at != null && !at.isProtected; at = at.parent) {
      at.isProtected = true;
    }
  }
}
