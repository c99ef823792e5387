package dev.ashlar.cli.sync;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.walk.TreeWalk.Node;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.message.MasterReply.Entry;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Selects the entries of one directory that a sync copies: all of them, or only the paths that
 * {@code --files-from} names. As in rsync, a listed directory is copied without its entries, unless
 * its path ends with a slash.
 */
public final class FileList {
  public static final FileList EVERYTHING = new FileList(Extent.TREE);
  static final FileList NOTHING = new FileList(Extent.ITSELF);

  private enum Extent {

    /** It leads to a named path. */
    IMPLIED,
    ITSELF,
    ENTRIES,
    TREE
  }

  private final Map<String, FileList> children = new TreeMap<>();
  private Extent extent;

  /** A line that starts with # or ; is a comment, unless there is such a file. */
  private boolean isRequired;

  private FileList(Extent extent) {
    this.extent = extent;
  }

  /**
   * @param lines paths relative to the source
   * @param recursive whether a directory stands for its whole tree
   */
  static FileList of(List<String> lines, boolean recursive) throws UsageException {
    FileList top = new FileList(Extent.IMPLIED);
    for (String line : lines) {
      List<String> names =
          Stream.of(line.split("/", -1))
              .filter(name -> !name.isEmpty() && !name.equals("."))
              .toList();
      boolean mayBeComment = line.startsWith("#") || line.startsWith(";");
      if (names.contains("..")) {
        if (mayBeComment) {
          continue;
        }
        throw new UsageException(
            "--files-from: '" + line + "' has '..', but must lead down from the source");
      }
      FileList at = top;
      for (String name : names) {
        at = at.children.computeIfAbsent(name, _ -> new FileList(Extent.IMPLIED));
        at.isRequired |= !mayBeComment;
      }
      boolean entries = line.endsWith("/") || line.endsWith("/.") || names.isEmpty();
      Extent wanted = recursive ? Extent.TREE : entries ? Extent.ENTRIES : Extent.ITSELF;
      at.extent = Collections.max(List.of(at.extent, wanted));
    }
    return top;
  }

  /** Whether the directory itself is wanted, and not only something below it. */
  boolean isNamed() {
    return extent != Extent.IMPLIED;
  }

  boolean hasAllEntries() {
    return extent == Extent.ENTRIES || extent == Extent.TREE;
  }

  FileList child(String name) {
    return extent == Extent.TREE ? EVERYTHING : children.getOrDefault(name, NOTHING);
  }

  /**
   * The wanted entries of a source directory.
   *
   * @param missing receives a failure for each named path that cannot be copied
   */
  List<Entry> list(SyncTree tree, Node directory, Consumer<IOException> missing)
      throws IOException {
    List<Entry> entries = hasAllEntries() ? tree.list(directory) : new ArrayList<>();
    for (Map.Entry<String, FileList> child : children.entrySet()) {
      String path = Subtrees.child(directory.path(), child.getKey());
      Node found = tree.lookup(directory, child.getKey());
      if (found == null) {
        if (child.getValue().isRequired) {
          missing.accept(
              new FailedException(path + " does not exist: correct the list of --files-from"));
        }
      } else if (!found.attr().isDirectory() && !child.getValue().children.isEmpty()) {
        missing.accept(
            new FailedException(
                path
                    + " is not a directory, but --files-from names a path below it. Symbolic links are not followed"));
      } else if (!hasAllEntries()) {
        entries.add(new Entry(found.name(), found.attr()));
      }
    }
    return entries;
  }

  /** Looks up the entries of the destination that have the names of these sources. */
  static List<Entry> findCopies(SyncTree tree, Node directory, List<Entry> sources)
      throws IOException {
    List<Entry> entries = new ArrayList<>();
    for (Entry source : sources) {
      Node found = tree.lookup(directory, source.name());
      if (found != null) {
        entries.add(new Entry(found.name(), found.attr()));
      }
    }
    return entries;
  }
}
