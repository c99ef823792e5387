package dev.ashlar.chunkserver.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import dev.ashlar.chunkserver.scrub.ParityProgress;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.storage.ChecksummedFile;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.MasterReply.Task;
import dev.ashlar.protocol.message.MasterRequest.Heartbeat;
import dev.ashlar.protocol.message.ScrubReply;
import dev.ashlar.protocol.message.ScrubReport;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Scrubs on a real server whose five disks hold all blocks of each chunk. */
@Tag("extended")
class ParityScrubTest {
  @TempDir Path dir;
  private ServerFixture f;
  private ChunkServer server;

  @BeforeEach
  void createFixture() throws IOException {
    f = new ServerFixture(dir);
  }

  @AfterEach
  void stop() {
    f.close();
  }

  @Test
  void requestedScrubFindsExactlyTheWrongChunks() throws Exception {
    server = f.start(f.config("s", 5));
    List<Long> wrong = new ArrayList<>();
    long id = 0;
    for (String policy : List.of("rs-3-2", "xor-2-1", "mirror-3")) {
      for (int length : new int[] {1, 70_000, 800_001}) {
        store(++id, policy, length, false);
        store(++id, policy, length, true);
        wrong.add(id);
      }
    }
    store(++id, "rs-3-2", 200_000, false).set(1, BlockPlace.NOWHERE);

    f.master.scrubRequest = 5;
    Heartbeat done = f.master.heartbeat("s", ParityScrubTest::finished);
    assertEquals(Set.copyOf(wrong), f.master.corrections.keySet(), f.toString());
    assertEquals(1, done.disks().stream().mapToLong(d -> d.scrub().skippedChunks()).sum());
    assertEquals(List.of(), f.master.allBad());
  }

  @Test
  void storedMismatchIsReportedUntilTheChunkIsDeleted() throws Exception {
    server = f.start(f.config("s", 5));
    List<BlockPlace> places = store(7, "rs-3-2", 200_000, true);
    Path file = Path.of(server.disks().getFirst().path(), "parity.scrub");
    f.stop(server);
    List<BlockKey> found = List.of(new BlockKey(7, 1, 0));
    long nowMs = System.currentTimeMillis();
    new ChecksummedFile<>(file, ParityProgress.class)
        .write(
            new ParityProgress(
                0, ScrubReport.Activity.IDLE, nowMs, nowMs, null, 0, 0, found, 0, 0));
    server = f.start(f.config("s", 5));
    f.master.heartbeat("s", h -> mismatched(h).equals(List.of(7L)));

    for (int i = 0; i < places.size(); i++) {
      f.master.order(
          "s",
          new Task.Delete(f.master.taskId(), places.get(i).disk(), List.of(new BlockKey(7, 1, i))));
    }
    f.master.heartbeat("s", h -> mismatched(h).isEmpty());
  }

  @Test
  void leaderGetsTheRightRootsAndNoMismatch() throws Exception {
    server = f.start(f.config("s", 5));
    store(1, "rs-3-2", 800_001, false);
    store(2, "rs-3-2", 800_001, true);

    f.master.scrubRequest = 5;

    assertEquals(List.of(), mismatched(f.master.heartbeat("s", ParityScrubTest::finished)));
    assertEquals(Set.of(2L), f.master.corrections.keySet());
    int[] committed = f.master.chunks.get(2L).place().roots();
    assertEquals(committed[3], f.master.corrections.get(2L)[0]);
    assertNotEquals(committed[4], f.master.corrections.get(2L)[1]);
  }

  private static boolean finished(Heartbeat h) {
    return h.disks().stream()
        .flatMap(d -> Stream.of(d.scrub().checksums(), d.scrub().parity()))
        .allMatch(p -> p.request() == 5 && p.activity() == ScrubReport.Activity.IDLE);
  }

  private static List<Long> mismatched(Heartbeat h) {
    return h.disks().stream()
        .flatMapToLong(d -> Arrays.stream(d.scrub().mismatchedChunks()))
        .sorted()
        .boxed()
        .toList();
  }

  /** A faulty writer gets the last parity byte wrong before it computes the checksums. */
  private List<BlockPlace> store(long id, String policy, int length, boolean faulty)
      throws IOException {
    TestChunk chunk = new TestChunk(Policy.parse(policy), length, f.random);
    byte[] last = chunk.blocks[chunk.blocks.length - 1];
    if (faulty) {
      last[last.length - 1]++;
    }
    long group = chunk.policy.k();
    BlockToken token = f.master.token(id, 1, 1, group);
    List<BlockPlace> places = new ArrayList<>();
    for (int i = 0; i < chunk.blocks.length; i++) {
      if (chunk.blocks[i].length == 0) {
        places.add(BlockPlace.NOWHERE);
        continue;
      }
      long disk = server.disks().get(i).disk();
      chunk.roots[i] =
          f.client
              .put(server, disk, new BlockKey(id, 1, i), token, chunk.blocks[i], 1 << 20)
              .root();
      places.add(new BlockPlace(server.advertised(), disk, false));
    }
    f.master.chunks.put(
        id,
        new ScrubReply.Located(
            policy,
            new ChunkPlace(0, id, 1, 0, length, length, group, 1, places, chunk.roots, token)));
    return places;
  }
}
