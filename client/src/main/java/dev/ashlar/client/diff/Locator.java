package dev.ashlar.client.diff;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Finds the files of a tree walk by inode in another snapshot or the live tree, in batches. */
public final class Locator {
  private final AshlarFileSystem fs;
  private final long tree;
  private final Map<Long, Optional<TreeReply.Located>> pending = new HashMap<>();

  /**
   * @param tree the top directory in the other state; 0 if there is none
   */
  public Locator(AshlarFileSystem fs, long tree) {
    this.fs = fs;
    this.tree = tree;
  }

  /** Looks up the entries of a page in one request, and returns the page. */
  public MasterReply.Entries prefetch(MasterReply.Entries page) throws AshlarException {
    prefetch(page.entries().stream().map(MasterReply.Entry::attr));
    return page;
  }

  /** Looks up files in one request. */
  public void prefetch(Stream<Attr> files) throws AshlarException {
    if (tree != 0) {
      long[] inodes = files.mapToLong(file -> SnapshotIds.inode(file.inode())).toArray();
      Map<Long, TreeReply.Located> found = fs.snapshots().locate(tree, inodes);
      Arrays.stream(inodes)
          .forEach(inode -> pending.put(inode, Optional.ofNullable(found.get(inode))));
    }
  }

  /** Returns null if the other state lacks the file. */
  public TreeReply.@Nullable Located take(Attr file) throws AshlarException {
    long inode = SnapshotIds.inode(file.inode());
    Optional<TreeReply.Located> known = pending.remove(inode);
    return known != null
        ? known.orElse(null)
        : tree == 0 ? null : fs.snapshots().locate(tree, inode).get(inode);
  }
}
