package dev.ashlar.master.query;

import dev.ashlar.master.state.extent.ExtentTable;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Origin;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Subtree;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.names.ClusterDirectories;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentReply.Range;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeRequest;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Finds files that share chunks with a file in a snapshot: {@link TreeRequest.FindClones}. */
final class CloneSearch {
  /** The most references read for one extent. A page also ends once it has read this many. */
  private static final int MAX_REFERENCES = 20_000;

  /** The most frozen files that are examined for one reference. */
  private static final int MAX_KEEPERS = 64;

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
    from = request.from() == 0 ? null : TreeComparison.subtree(t, request.from());
    to = TreeComparison.subtree(t, request.to());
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
    boolean frozen = Origin.of(t, inode, file.version()) != null || Origin.isKept(t, inode);
    long end = page.end();
    for (ExtentRow extent : page.extents()) {
      if (references > MAX_REFERENCES || characters > TreeQueries.PAGE_CHARACTERS) {
        end = extent.offset();
        break;
      }
      ChunkEntry chunk = t.chunkEntry(extent.group(), extent.chunk());
      if (chunk != null && (chunk.cloned() || frozen) && !extent.belongsTo(request.version())) {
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
      long owner = Keys.number(found.key(), 1);
      ExtentRow theirs = Objects.requireNonNull(ExtentTable.referenced(t, found.key()));
      List<Long> files = new ArrayList<>(List.of(owner));
      Origin.keepers(t, owner, theirs, MAX_KEEPERS).forEach(keeper -> files.add(keeper.file()));
      references += files.size() - 1;
      for (long other : files) {
        ExtentRow life =
            other == owner ? theirs : Objects.requireNonNull(Origin.of(t, other)).life();
        String path = from == null ? null : pathOf(from, other, life);
        if (from != null && path != null) {
          earlier.putIfAbsent(other, new TreeReply.Located(path, from.attr(other)));
          if (otherStart <= start && end <= otherEnd) {
            return;
          }
        } else if (!shared && other != inode) {
          shared = pathOf(to, other, life) != null;
        }
      }
    }
  }

  /** The path of a file whose version in a tree has an extent; null if a stream omits it. */
  private @Nullable String pathOf(Subtree tree, long file, ExtentRow extent) {
    String path = characters > 2L * TreeQueries.PAGE_CHARACTERS ? null : tree.path(file);
    characters += path == null ? 0 : path.length() + ATTR_CHARACTERS;
    return path != null
            && extent.belongsTo(tree.attr(file).version())
            && !ClusterDirectories.isUpload(path)
        ? path
        : null;
  }
}
