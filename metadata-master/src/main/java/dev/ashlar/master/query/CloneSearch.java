package dev.ashlar.master.query;

import dev.ashlar.master.state.extent.ExtentTable;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Subtree;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.ClusterDirectories;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentReply.Range;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeRequest;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Finds files that share chunks with a file in a snapshot: {@link TreeRequest.FindClones}. */
final class CloneSearch {
  /** The most references read for one extent. A page also ends once it has read this many. */
  private static final int MAX_REFERENCES = 20_000;

  /** The estimated size of a file's attributes in a reply. */
  private static final int ATTR_CHARACTERS = 100;

  private final Tables t;
  private final TreeRequest.FindClones request;
  private final long inode;
  private final @Nullable Subtree from;
  private final Subtree to;
  private final Map<Long, TreeReply.Located> earlier = new LinkedHashMap<>();
  private boolean shared;
  private long references;
  private long characters;

  CloneSearch(Tables t, TreeRequest.FindClones request) {
    this.t = t;
    this.request = request;
    inode = SnapshotIds.inode(request.inode());
    from = request.from() == 0 ? null : TreeQueries.subtree(t, request.from());
    to = TreeQueries.subtree(t, request.to());
  }

  TreeReply.Clones page() {
    String path = to.path(inode);
    if (path == null || request.offset() < 0) {
      throw new Refusal(ErrorCode.INVALID, "The snapshot has no such file or offset");
    }
    Attr file = to.attr(inode);
    ExtentView.Page page =
        new ExtentView(t)
            .page(file.inode(), file.version(), request.offset(), file.size(), TreeRequest.PAGE);
    long end = page.end();
    for (ExtentRow extent : page.extents()) {
      if (references > MAX_REFERENCES || characters > TreeQueries.PAGE_CHARACTERS) {
        end = extent.offset();
        break;
      }
      ChunkEntry chunk = t.chunkEntry(extent.group(), extent.chunk());
      if (chunk != null && chunk.cloned() && !extent.belongsTo(request.version())) {
        search(extent);
      }
    }
    return new TreeReply.Clones(List.copyOf(earlier.values()), shared, end < file.size() ? end : 0);
  }

  /** Searches for files that share an extent, until an earlier file covers all of it. */
  private void search(ExtentRow extent) {
    byte[] prefix = Table.CHUNK_REFERENCES.key(extent.chunk());
    long start = extent.chunkOffset();
    long end = start + extent.length();
    for (Found<Range> found : t.page(Range.class, prefix, prefix, MAX_REFERENCES)) {
      references++;
      long otherStart = found.row().offset();
      long otherEnd = otherStart + found.row().length();
      if (otherStart >= end || otherEnd <= start) {
        continue;
      }
      long other = Keys.number(found.key(), 1);
      String path = from == null ? null : pathOf(from, found.key());
      if (from != null && path != null) {
        earlier.putIfAbsent(other, new TreeReply.Located(path, from.attr(other)));
        if (otherStart <= start && end <= otherEnd) {
          return;
        }
      } else if (!shared && other != inode) {
        shared = pathOf(to, found.key()) != null;
      }
    }
  }

  /** The path of the file behind a chunk reference; null if a stream of this tree omits it. */
  private @Nullable String pathOf(Subtree tree, byte[] reference) {
    long file = Keys.number(reference, 1);
    String path = characters > 2L * TreeQueries.PAGE_CHARACTERS ? null : tree.path(file);
    characters += path == null ? 0 : path.length() + ATTR_CHARACTERS;
    ExtentRow extent = path == null ? null : ExtentTable.referenced(t, reference);
    return path != null
            && extent != null
            && extent.belongsTo(tree.attr(file).version())
            && !ClusterDirectories.isUpload(path)
        ? path
        : null;
  }
}
