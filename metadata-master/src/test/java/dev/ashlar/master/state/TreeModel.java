package dev.ashlar.master.state;

import dev.ashlar.protocol.message.TreeReply.Totals;
import java.util.Arrays;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.BiPredicate;
import java.util.stream.Stream;

/** A directory tree as plain objects. Content is in the units of {@link ExtentWorld}. */
final class TreeModel {
  final long inode;
  final boolean directory;
  final SortedMap<String, TreeModel> entries = new TreeMap<>();
  final SortedMap<String, String> xattrs = new TreeMap<>();
  long[] content = {};

  /** Counts the changes of the content. */
  int edits;

  TreeModel(long inode, boolean directory) {
    this.inode = inode;
    this.directory = directory;
  }

  /** A deep copy, in which hard links become separate objects. */
  TreeModel copy() {
    TreeModel copy = new TreeModel(inode, directory);
    entries.forEach((name, child) -> copy.entries.put(name, child.copy()));
    copy.xattrs.putAll(xattrs);
    copy.content = content.clone();
    copy.edits = edits;
    return copy;
  }

  /** This node and all below it, by inode. */
  SortedMap<Long, TreeModel> nodes() {
    SortedMap<Long, TreeModel> all = new TreeMap<>(Map.of(inode, this));
    entries.values().forEach(child -> all.putAll(child.nodes()));
    return all;
  }

  /**
   * The totals below this directory; a file counts under the names that {@code charged} accepts.
   */
  Totals totals(BiPredicate<TreeModel, String> charged) {
    Totals sum = Totals.NONE;
    for (Map.Entry<String, TreeModel> entry : entries.entrySet()) {
      TreeModel child = entry.getValue();
      if (child.directory) {
        sum = sum.plus(child.totals(charged)).plus(new Totals(0, 0, 0, 1));
      } else if (charged.test(this, entry.getKey())) {
        long allocated = Arrays.stream(child.content).filter(unit -> unit != 0).count();
        sum =
            sum.plus(
                new Totals(
                    child.content.length * ExtentWorld.UNIT, allocated * ExtentWorld.UNIT, 1, 1));
      }
    }
    return sum;
  }

  /** The entries that differ, as "directory/name", in the directories that both trees have. */
  Set<String> changedEntries(TreeModel other) {
    Set<String> changed = new TreeSet<>();
    forEachCommon(
        other,
        (a, b) ->
            Stream.concat(a.entries.keySet().stream(), b.entries.keySet().stream())
                .filter(name -> a.inodeOf(name) != b.inodeOf(name))
                .forEach(name -> changed.add(a.inode + "/" + name)));
    return changed;
  }

  /** The files that both trees have, and whose content or extended attributes have changed. */
  Set<Long> changedFiles(TreeModel other) {
    Set<Long> changed = new TreeSet<>();
    forEachCommon(
        other,
        (a, b) -> {
          if (!a.directory && (a.edits != b.edits || !a.xattrs.equals(b.xattrs))) {
            changed.add(a.inode);
          }
        });
    return changed;
  }

  private long inodeOf(String name) {
    return entries.containsKey(name) ? entries.get(name).inode : 0;
  }

  private void forEachCommon(TreeModel other, BiConsumer<TreeModel, TreeModel> action) {
    Map<Long, TreeModel> theirs = other.nodes();
    nodes().values().stream()
        .filter(node -> theirs.containsKey(node.inode))
        .forEach(node -> action.accept(node, theirs.get(node.inode)));
  }
}
