package dev.ashlar.monitor.console;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.StaleReads;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The JSON of {@code /api/files}: a page of a directory, a page of a file's chunks, or a link's
 * target. It never contains file content or block tokens.
 *
 * @param stale whether it comes from one master's own copy, because no leader answered
 */
record FileView(
    Node node,
    boolean stale,
    @Nullable Listing listing,
    @Nullable Layout layout,
    @Nullable String target) {
  private static final int ENTRIES_PER_PAGE = 100;
  private static final int EXTENTS_PER_PAGE = 50;

  record Node(
      String name,
      String type,
      long size,
      String policy,
      int mode,
      long uid,
      long gid,
      long modifiedMs) {
    static Node of(String name, Attr attr) {
      return new Node(
          name,
          attr.nodeType().name().toLowerCase(Locale.ROOT),
          attr.size(),
          attr.policy(),
          attr.mode() & ~NodeType.MASK,
          Integer.toUnsignedLong(attr.uid()),
          Integer.toUnsignedLong(attr.gid()),
          attr.modifiedNs() / 1_000_000);
    }
  }

  /**
   * @param next the first name of the next page, null on the last
   */
  record Listing(List<Node> entries, @Nullable String next) {}

  /**
   * @param next the offset of the next page, null on the last
   */
  record Layout(List<Chunk> chunks, @Nullable String next) {}

  /** A range of the file and the chunk that holds it. */
  record Chunk(
      long offset, long bytes, String id, String policy, boolean shared, List<Block> blocks) {}

  record Block(int index, boolean parity, long bytes, String state, String disk) {}

  private interface Lookup {
    Attr find(long directory, String name) throws AshlarException;
  }

  private interface ReadDir {
    MasterReply.Entries read(long directory, String after, int limit) throws AshlarException;
  }

  static FileView read(AshlarFileSystem fs, String path, String from, long offset)
      throws AshlarException {
    Attr attr;
    try {
      attr = fs.resolve(path, false).attr();
    } catch (AshlarException e) {
      if (!Retry.isOutage(e)) {
        throw e;
      }
      return readStale(new StaleReads(fs), path, from);
    }
    return new FileView(
        Node.of(path, attr),
        false,
        attr.isDirectory() ? list(fs::lookup, fs::readdir, attr.inode(), from) : null,
        attr.nodeType() == NodeType.FILE ? locate(fs, attr, offset) : null,
        attr.type() == FileType.SYMLINK ? fs.readlink(attr.inode()) : null);
  }

  private static FileView readStale(StaleReads stale, String path, String from)
      throws AshlarException {
    Attr attr = stale.resolve(path, false).attr();
    return new FileView(
        Node.of(path, attr),
        true,
        attr.isDirectory() ? list(stale::lookup, stale::readdir, attr.inode(), from) : null,
        null,
        attr.type() == FileType.SYMLINK ? stale.readlink(attr.inode()) : null);
  }

  /** The masters list the names after a given one, so that name itself is looked up. */
  private static Listing list(Lookup lookup, ReadDir readDir, long directory, String from)
      throws AshlarException {
    List<Node> entries = new ArrayList<>();
    if (!List.of("", ".", "..").contains(from)) {
      Calls.attempt(
          () -> entries.add(Node.of(from, lookup.find(directory, from))), ErrorCode.NOT_FOUND);
    }
    for (MasterReply.Entry entry : readDir.read(directory, from, ENTRIES_PER_PAGE + 1).entries()) {
      entries.add(Node.of(entry.name(), entry.attr()));
    }
    return entries.size() <= ENTRIES_PER_PAGE
        ? new Listing(entries, null)
        : new Listing(entries.subList(0, ENTRIES_PER_PAGE), entries.get(ENTRIES_PER_PAGE).name);
  }

  private static Layout locate(AshlarFileSystem fs, Attr file, long offset) throws AshlarException {
    if (offset >= file.size()) {
      return new Layout(List.of(), null);
    }
    ExtentReply.Extents page =
        fs.internal()
            .extents(
                new ExtentRequest.GetExtents(
                    file.inode(),
                    ExtentCommand.LATEST,
                    offset,
                    file.size() - offset,
                    EXTENTS_PER_PAGE,
                    0));
    List<Chunk> chunks = new ArrayList<>();
    for (ExtentReply.Extent extent : page.extents()) {
      ExtentReply.Chunk chunk = page.chunks().get(extent.chunk());
      chunks.add(
          new Chunk(
              extent.offset(),
              extent.length(),
              Long.toHexString(chunk.place().chunk()),
              chunk.policy(),
              chunk.shared(),
              blocks(Policy.parse(chunk.policy()), chunk.place())));
    }
    return new Layout(chunks, page.end() < file.size() ? Long.toString(page.end()) : null);
  }

  private static List<Block> blocks(Policy policy, ChunkPlace chunk) {
    List<Block> blocks = new ArrayList<>();
    for (int i = 0; i < chunk.blocks().size(); i++) {
      BlockPlace place = chunk.blocks().get(i);
      long bytes = BlockLayout.blockLength(policy, chunk.storedLength(), i);
      if (bytes > 0) {
        String state = place.reachable() ? "stored" : place.exists() ? "unreachable" : "missing";
        blocks.add(new Block(i, i >= policy.k(), bytes, state, DiskName.id(place.disk())));
      }
    }
    return blocks;
  }
}
