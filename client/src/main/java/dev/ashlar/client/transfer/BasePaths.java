package dev.ashlar.client.transfer;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.tree.NameLookups;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.Attr;
import java.util.ArrayList;
import java.util.List;

/**
 * Resolves the paths in {@link Change}s against the base snapshot, the one that an incremental
 * transfer starts from. It follows no symbolic link. Not thread-safe.
 */
final class BasePaths {
  /**
   * An object of the base.
   *
   * @param parent the live inode of its directory
   * @param attr its attributes in the snapshot
   */
  record Found(long parent, String name, Attr attr) {
    /** Its live inode. */
    long inode() {
      return SnapshotIds.inode(attr.inode());
    }
  }

  private final AshlarFileSystem fs;
  private final long root;
  private final NameLookups lastNames;

  // The directories of the last path, which the next one often shares.
  private final List<String> names = new ArrayList<>();
  private final List<Long> inodes = new ArrayList<>();

  BasePaths(AshlarFileSystem fs, long root) {
    this.fs = fs;
    this.root = root;
    lastNames = new NameLookups(fs);
  }

  /** The live inode of a directory, which may be the top. */
  long directory(String path) throws AshlarException {
    return SnapshotIds.inode(path.equals("/") ? root : walk(split(path)));
  }

  /** An object below the top. */
  Found entry(String path) throws AshlarException {
    List<String> parts = split(path);
    long parent = walk(parts.subList(0, parts.size() - 1));
    String name = parts.getLast();
    FileNames.check(name);
    return new Found(SnapshotIds.inode(parent), name, lastNames.lookup(parent, name));
  }

  private static List<String> split(String path) throws AshlarException {
    if (!path.startsWith("/")) {
      throw Change.invalid("a path does not start with '/'");
    }
    return List.of(path.substring(1).split("/", -1));
  }

  private long walk(List<String> path) throws AshlarException {
    int shared = 0;
    while (shared < Math.min(path.size(), names.size())
        && path.get(shared).equals(names.get(shared))) {
      shared++;
    }
    names.subList(shared, names.size()).clear();
    inodes.subList(shared, inodes.size()).clear();
    for (String name : path.subList(shared, path.size())) {
      Attr next = lookup(inodes.isEmpty() ? root : inodes.getLast(), name);
      if (!next.isDirectory()) {
        throw Change.invalid(name + " is not a directory in the base");
      }
      names.add(name);
      inodes.add(next.inode());
    }
    return inodes.isEmpty() ? root : inodes.getLast();
  }

  private Attr lookup(long directory, String name) throws AshlarException {
    FileNames.check(name);
    return fs.lookup(directory, name);
  }
}
