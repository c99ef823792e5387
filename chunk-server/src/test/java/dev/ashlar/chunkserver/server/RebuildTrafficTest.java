package dev.ashlar.chunkserver.server;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.MasterReply.Task;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RebuildTrafficTest {
  private static final int BLOCK_BYTES = 64 << 10;
  private static final int CHUNKS = 8;

  @Test
  void aSourceOnTheSameServerSavesOneBlockOfTraffic(@TempDir Path dir) throws Exception {
    try (ServerFixture f = new ServerFixture(dir)) {
      AtomicLong remoteBytes = new AtomicLong();
      Detour.Stop count =
          (method, arguments) ->
              remoteBytes.addAndGet(method.equals("locate") ? (int) arguments[2] : 0);
      ChunkServer remote = f.start(f.config("remote", 1), store -> Detour.of(store, count));
      ChunkServer target = f.start("target");
      for (long id = 1; id <= CHUNKS; id++) {
        TestChunk chunk = new TestChunk(Policy.parse("rs-4-2"), 4 * BLOCK_BYTES, f.random);
        List<BlockPlace> places = new ArrayList<>(List.of(BlockPlace.NOWHERE));
        for (int i = 1; i < 6; i++) {
          ChunkServer at = i == 5 ? target : remote;
          long disk = ServerFixture.disk(at);
          f.client.put(
              at,
              disk,
              new BlockKey(id, 1, i),
              f.master.token(id, 1, 1, 1),
              chunk.blocks[i],
              1 << 20);
          places.add(new BlockPlace(at.advertised(), disk, false));
        }
        long task = f.master.taskId();
        f.master.order(
            "target",
            new Task.Rebuild(
                task,
                new BlockKey(id, 1, 0),
                1,
                ServerFixture.disk(target),
                "rs-4-2",
                chunk.length,
                places,
                chunk.roots,
                f.master.readAll()));
        assertEquals("", f.master.result(task).outcome());
      }
      assertEquals(CHUNKS * 3L * BLOCK_BYTES, remoteBytes.get());
    }
  }
}
