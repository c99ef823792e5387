package dev.ashlar.cluster;

import dev.ashlar.chunkserver.server.ChunkServer;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentRequest;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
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
    ChunkPlace chunk = fs.extents(request).chunks().getFirst().place();
    long before = lostChunks();
    List<BlockPlace> blocks = chunk.blocks();
    int[] doomed =
        IntStream.range(0, blocks.size())
            .filter(i -> i != spared && blocks.get(i).exists())
            .toArray();
    for (int i : doomed) {
      storeOf(blocks.get(i)).delete(List.of(key(chunk, i))).join();
    }
    for (int i : doomed) { // only now, so that no block is rebuilt from the others
      fs.admin().reportBad(key(chunk, i), blocks.get(i).disk(), "destroyed by a test");
    }
    InProcessCluster.await("the masters to notice the loss", () -> lostChunks() > before);
  }

  long lostChunks() throws AshlarException {
    return fs.admin().status().redundancy().lost();
  }

  private static BlockKey key(ChunkPlace chunk, int index) {
    return new BlockKey(chunk.chunk(), chunk.version(), index);
  }

  private BlockStore storeOf(BlockPlace block) throws ReflectiveOperationException {
    ChunkServer server =
        cluster.servers().stream()
            .filter(each -> each.advertised().equals(block.server()))
            .findFirst()
            .orElseThrow();
    Field disks = ChunkServer.class.getDeclaredField("disks");
    disks.setAccessible(true);
    Method serving = disks.getType().getDeclaredMethod("serving", long.class);
    serving.setAccessible(true);
    return (BlockStore) serving.invoke(disks.get(server), block.disk());
  }
}
