package dev.ashlar.master.state.level1;

import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Presents extent maps to level-1 clients, for which chunk i covers the bytes from i times the
 * chunk size and only the first bytes may lie in a pack. Any other map is refused, because such a
 * client would return wrong bytes.
 */
record FixedChunkLayouts(Tables t, Level1.Locator locator) {
  /** The chunk of a migrated pack, which has a number but no inode. */
  static @Nullable ChunkRow packChunk(Tables t, long number) {
    List<byte[]> keys = t.keys(Table.PACK_NUMBERS.key(number), 1);
    return keys.isEmpty()
        ? null
        : t.chunkById(Keys.number(keys.getFirst(), 1), Keys.number(keys.getFirst(), 2));
  }

  MasterReply.Layout layout(long inode, int first, int count) {
    InodeRow row = t.inode(inode);
    ChunkRow pack = row == null ? packChunk(t, inode) : null;
    if (pack != null) {
      return new MasterReply.Layout(
          packAttr(inode, pack),
          first == 0 ? List.of(locator.locate(0, pack, true)) : List.of(),
          null);
    }
    Attr attr =
        row != null && row.attr().type() == FileType.PACK
            ? row.attr()
            : Inodes.file(t, inode).attr();
    MasterReply.Slice slice = null;
    ExtentRow head = packedHead(attr);
    if (head != null) {
      ChunkEntry entry = t.entryOf(head);
      ChunkRow chunk = t.chunkOf(head);
      Attr packAttr =
          entry.row() == null
              ? Inodes.existing(t, entry.inode()).attr()
              : packAttr(entry.pack(), chunk);
      slice =
          new MasterReply.Slice(
              packAttr, locator.locate(0, chunk, true), head.chunkOffset(), head.length());
    }
    return new MasterReply.Layout(
        attr, places(attr, head, first, first + (long) count, count + 1, true), slice);
  }

  /** For a scan. A migrated pack is not listed itself, so it appears as chunk 0 of its files. */
  List<ChunkPlace> scanned(Attr attr, int first, int limit) {
    ExtentRow head = packedHead(attr);
    List<ChunkPlace> places = places(attr, head, first, Integer.MAX_VALUE, limit, false);
    if (head != null && first == 0 && t.slice(attr.inode()) == null) {
      places.addFirst(
          locator.locate(0, Chunks.withValidLength(t.chunkOf(head), head.length()), false));
    }
    return places.subList(0, Math.min(limit, places.size()));
  }

  private @Nullable ExtentRow packedHead(Attr attr) {
    FileMap map = t.fileMap(attr.inode());
    if (map == null ? t.slice(attr.inode()) == null : !map.packed()) {
      return null;
    }
    List<ExtentRow> first =
        new ExtentView(t).page(attr.inode(), attr.version(), 0, attr.size(), 1).extents();
    if (first.isEmpty() || first.getFirst().offset() != 0) {
      return null;
    }
    requireExpressible(attr, t.policyOf(first.getFirst().group()).equals(attr.policy()));
    return first.getFirst();
  }

  private List<ChunkPlace> places(
      Attr attr,
      @Nullable ExtentRow head,
      long first,
      long end,
      int limit,
      boolean includeMissing) {
    long chunkBytes = Policies.of(attr.policy()).chunkBytes();
    requireExpressible(attr, attr.size() <= Integer.MAX_VALUE * chunkBytes);
    long from = Math.max(first * chunkBytes, head == null ? 0 : head.end());
    List<ChunkPlace> places = new ArrayList<>();
    for (ExtentRow extent :
        new ExtentView(t)
            .page(attr.inode(), attr.version(), from, end * chunkBytes, limit)
            .extents()) {
      requireExpressible(
          attr,
          extent.offset() % chunkBytes == 0
              && extent.chunkOffset() == 0
              && t.policyOf(extent.group()).equals(attr.policy()));
      places.add(
          locator.locate(
              (int) (extent.offset() / chunkBytes),
              Chunks.withValidLength(t.chunkOf(extent), extent.length()),
              includeMissing));
    }
    return places;
  }

  private void requireExpressible(Attr attr, boolean expressible) {
    if (!expressible) {
      throw new Refusal(
          ErrorCode.UNSUPPORTED_VERSION,
          Inodes.path(t, attr.inode())
              + ": this client is too old for the file's extent layout (it was overwritten, cloned, compacted or re-encoded): update the client");
    }
  }

  private Attr packAttr(long number, ChunkRow chunk) {
    return new Attr(
        number,
        FileType.PACK,
        0,
        0,
        0,
        0,
        chunk.storedLength(),
        1,
        0,
        0,
        0,
        t.policyOf(chunk.group()));
  }
}
