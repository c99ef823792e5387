package dev.ashlar.cli.files;

import dev.ashlar.cli.Sizes;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import java.io.PrintStream;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Where a file's data is stored, as stat shows it.
 *
 * @param allocatedBytes bytes that are not holes, before encoding
 * @param bytesToReencode bytes that still have an earlier policy
 * @param chunks in the order in which the file first refers to them
 * @param truncated whether the file has more than {@link #MAX_CHUNKS} chunks
 */
record FileLayout(
    long allocatedBytes,
    long extents,
    long bytesToReencode,
    List<Chunk> chunks,
    boolean truncated) {
  static final int MAX_CHUNKS = 10_000;
  private static final int PAGE = 1000;

  /**
   * @param usedBytes bytes that this file refers to
   * @param shared whether a clone or another small file also refers to the chunk
   */
  record Chunk(
      String id,
      long version,
      String policy,
      long storedBytes,
      long usedBytes,
      boolean shared,
      long group,
      long groupEpoch,
      List<Block> blocks) {}

  /**
   * @param state "stored", "empty" (nothing to store), "missing" or "unreachable"
   */
  record Block(
      int index,
      String role,
      long bytes,
      String state,
      @Nullable String server,
      @Nullable String disk,
      boolean replacement) {}

  static FileLayout read(AshlarFileSystem fs, Attr file) throws AshlarException {
    ExtentReply.Usage usage = fs.internal().usage(file.inode()).usage();
    Map<Long, ExtentReply.Chunk> found = new LinkedHashMap<>();
    Map<Long, Long> used = new HashMap<>();
    for (long offset = 0; offset < file.size() && found.size() <= MAX_CHUNKS; ) {
      ExtentReply.Extents page =
          fs.internal()
              .extents(
                  new ExtentRequest.GetExtents(
                      file.inode(), ExtentCommand.LATEST, offset, file.size() - offset, PAGE, 0));
      for (ExtentReply.Extent extent : page.extents()) {
        ExtentReply.Chunk chunk = page.chunks().get(extent.chunk());
        found.putIfAbsent(chunk.place().chunk(), chunk);
        used.merge(chunk.place().chunk(), extent.length(), Long::sum);
      }
      offset = page.end() > offset ? page.end() : file.size(); // it may have been truncated
    }
    List<Chunk> chunks =
        found.values().stream()
            .limit(MAX_CHUNKS)
            .map(c -> chunk(c, used.getOrDefault(c.place().chunk(), 0L)))
            .toList();
    return new FileLayout(
        usage.allocatedBytes(),
        usage.extents(),
        usage.foreignBytes(),
        chunks,
        found.size() > MAX_CHUNKS);
  }

  private static Chunk chunk(ExtentReply.Chunk chunk, long usedBytes) {
    ChunkPlace place = chunk.place();
    Policy policy = Policy.parse(chunk.policy());
    return new Chunk(
        Long.toHexString(place.chunk()),
        place.version(),
        chunk.policy(),
        place.storedLength(),
        usedBytes,
        chunk.shared(),
        place.group(),
        place.groupEpoch(),
        IntStream.range(0, place.blocks().size()).mapToObj(i -> block(policy, place, i)).toList());
  }

  private static Block block(Policy policy, ChunkPlace chunk, int index) {
    BlockPlace place = chunk.blocks().get(index);
    String role = index < policy.k() ? "data" : "parity";
    long bytes = BlockLayout.blockLength(policy, chunk.storedLength(), index);
    boolean empty = (BlockLayout.storedMask(policy, chunk.storedLength()) >>> index & 1) == 0;
    if (empty || !place.exists()) {
      return new Block(index, role, bytes, empty ? "empty" : "missing", null, null, false);
    }
    String server = place.server().isEmpty() ? null : place.server();
    return new Block(
        index,
        role,
        bytes,
        server == null ? "unreachable" : "stored",
        server,
        Long.toHexString(place.disk()),
        place.replacement());
  }

  void print(PrintStream out) {
    out.printf(
        "  data %d bytes (%s) in %s%n",
        allocatedBytes, Sizes.human(allocatedBytes), Plural.of(extents, "extent"));
    if (bytesToReencode > 0) {
      out.println("       " + Sizes.human(bytesToReencode) + " still to be re-encoded");
    }
    for (int i = 0; i < chunks.size(); i++) {
      Chunk c = chunks.get(i);
      out.printf(
          "chunk %d: id %s, version %d, %d bytes stored, %d valid, placement group %d (epoch %d), %s%s%n",
          i,
          c.id,
          c.version,
          c.storedBytes,
          c.usedBytes,
          c.group,
          c.groupEpoch,
          c.policy,
          c.shared ? ", shared with other files" : "");
      for (Block b : c.blocks) {
        out.printf("  block %-2d %-6s %9d bytes  %s%n", b.index, b.role, b.bytes, location(b));
      }
    }
    if (truncated) {
      out.println("Only the first " + MAX_CHUNKS + " chunks are shown.");
    }
  }

  private static String location(Block block) {
    return switch (block.state) {
      case "empty" -> "empty, not stored";
      case "missing" -> "missing, to be rebuilt";
      default ->
          Objects.toString(block.server, "server unreachable")
              + "  disk "
              + block.disk
              + (block.replacement ? "  (replacement)" : "");
    };
  }
}
