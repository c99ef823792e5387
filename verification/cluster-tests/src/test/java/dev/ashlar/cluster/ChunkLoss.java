package dev.ashlar.cluster;

import dev.ashlar.chunkserver.server.ChunkServer;
import dev.ashlar.chunkserver.store.BlockBytes;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.FileExtent;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.NullMarked;

/** Destroys single chunks, which the failure of a disk cannot do. */
@NullMarked
record ChunkLoss(InProcessCluster cluster, AshlarFileSystem fs) {
  /** Deletes all blocks of the chunk at an offset, and waits until the masters know that. */
  void destroy(Attr file, long offset) throws AshlarException, ReflectiveOperationException {
    destroy(file, offset, -1);
  }

  /** The same, except for the block with one index. */
  void destroy(Attr file, long offset, int spared)
      throws AshlarException, ReflectiveOperationException {
    var request = new ExtentRequest.GetExtents(file.inode(), file.version(), offset, 1, 1, 0);
    ChunkPlace chunk = fs.internal().extents(request).chunks().getFirst().place();
    long before = lostChunks();
    List<BlockPlace> blocks = chunk.blocks();
    int[] doomed =
        IntStream.range(0, blocks.size())
            .filter(i -> i != spared && blocks.get(i).exists())
            .toArray();
    for (int i : doomed) {
      delete(chunk, i);
    }
    // Only now, so that no block is rebuilt from the others.
    reportUntil(
        chunk,
        IntStream.of(doomed).boxed().toList(),
        "the masters to notice the loss",
        () -> lostChunks() > before);
  }

  /** Repeats the reports, because the leader drops one while it is busy or verifies that block. */
  void reportUntil(ChunkPlace chunk, List<Integer> blocks, String what, Await.Condition condition) {
    InProcessCluster.await(
        what,
        () -> {
          if (condition.holds()) {
            return true;
          }
          for (int block : blocks) {
            report(chunk, block);
          }
          return false;
        });
  }

  /** Changes one bit of a stored slice, and tells nobody. */
  void spoil(ChunkPlace chunk, int index, int slice)
      throws IOException, ReflectiveOperationException {
    spoilByte(chunk, index, (long) slice * BlockLayout.SLICE_BYTES);
  }

  /** The same for the byte at an offset of the block. */
  void spoilByte(ChunkPlace chunk, int index, long offset)
      throws IOException, ReflectiveOperationException {
    try (BlockBytes bytes =
        storeOf(chunk.blocks().get(index)).locate(key(chunk, index), offset, 1)) {
      FileExtent first = bytes.extents().getFirst();
      long position = first.position() + offset - bytes.offset(); // it is widened to a slice
      ByteBuffer one = ByteBuffer.allocate(1);
      first.channel().read(one, position);
      Path segment = segmentOf(chunk.blocks().get(index).disk(), first.channel());
      try (FileChannel file = FileChannel.open(segment, StandardOpenOption.WRITE)) {
        file.write(one.put(0, (byte) (one.get(0) ^ 1)).flip(), position);
      }
    }
  }

  /** The store's own channel cannot write, so this finds its file by the header. */
  private Path segmentOf(long disk, FileChannel channel) throws IOException {
    String home =
        fs.admin().status().disks().stream()
            .filter(d -> d.id() == disk)
            .findFirst()
            .orElseThrow()
            .path();
    try (DirectoryStream<Path> segments = Files.newDirectoryStream(Path.of(home, "log"), "*.seg")) {
      for (Path segment : segments) {
        try (FileChannel candidate = FileChannel.open(segment)) {
          if (header(candidate).equals(header(channel))) {
            return segment;
          }
        }
      }
    }
    throw new AssertionError("No such segment in " + home);
  }

  private static ByteBuffer header(FileChannel segment) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(64);
    segment.read(bytes, 0);
    return bytes.flip();
  }

  /** Deletes one block, and tells nobody. */
  void delete(ChunkPlace chunk, int index) throws ReflectiveOperationException {
    storeOf(chunk.blocks().get(index)).delete(List.of(key(chunk, index))).join();
  }

  /** Makes the masters have a block verified. */
  void report(ChunkPlace chunk, int index) throws AshlarException {
    fs.admin().reportBad(key(chunk, index), chunk.blocks().get(index).disk(), "damaged by a test");
  }

  /** Has a block's server report what it reports about a bad sector. */
  void reportUnreadable(ChunkPlace chunk, int index) throws ReflectiveOperationException {
    BlockPlace place = chunk.blocks().get(index);
    storeOf(place).meter().failed(key(chunk, index));
    Object outbox = partOf(place, "outbox");
    Method bad = outbox.getClass().getDeclaredMethod("bad", BadBlock.class);
    bad.setAccessible(true);
    bad.invoke(outbox, new BadBlock(key(chunk, index), place.disk(), "its bytes cannot be read"));
  }

  long lostChunks() throws AshlarException {
    return fs.admin().status().redundancy().lost();
  }

  private static BlockKey key(ChunkPlace chunk, int index) {
    return new BlockKey(chunk.chunk(), chunk.version(), index);
  }

  private BlockStore storeOf(BlockPlace block) throws ReflectiveOperationException {
    Object disks = partOf(block, "disks");
    Method serving = disks.getClass().getDeclaredMethod("serving", long.class);
    serving.setAccessible(true);
    return (BlockStore) serving.invoke(disks, block.disk());
  }

  private Object partOf(BlockPlace block, String name) throws ReflectiveOperationException {
    ChunkServer server =
        cluster.servers().stream()
            .filter(each -> each.advertised().equals(block.server()))
            .findFirst()
            .orElseThrow();
    Field part = ChunkServer.class.getDeclaredField(name);
    part.setAccessible(true);
    return part.get(server);
  }
}
