package dev.ashlar.chunkserver.tasks;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.chunkserver.heartbeat.HeartbeatOutbox;
import dev.ashlar.chunkserver.server.Detour;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.BlockWrite;
import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.engine.DiskStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.Task;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import dev.ashlar.protocol.message.Messages;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Races between a block report and its verdict. The fake master declares every block garbage. */
class BlockReporterTest {
  private static final BlockKey FIRST = new BlockKey(1, 1, 0);
  private static final BlockKey SECOND = new BlockKey(2, 1, 0);

  @TempDir private Path dir;
  private BlockStore store;
  private TaskRunner tasks;
  private final List<MasterRequest.BlockReport> reports = new ArrayList<>();
  private final LinkedBlockingQueue<Boolean> news = new LinkedBlockingQueue<>();
  private final HeartbeatOutbox outbox = new HeartbeatOutbox(() -> news.add(true));

  @BeforeEach
  void open() throws Exception {
    store = DiskStore.open(dir, DiskOptions.DEFAULTS);
    tasks = new TaskRunner("test", 1, 1, new NoWork(), outbox, RealWorld.INSTANCE);
    write(FIRST, 5);
    write(SECOND, 5);
    store.seal(SECOND, 1, 5, 0, 0, 100).get(30, TimeUnit.SECONDS);
  }

  @AfterEach
  void close() {
    tasks.stop();
    store.close();
  }

  private void write(BlockKey block, long epoch) throws Exception {
    ByteBuffer bytes = ByteBuffer.allocateDirect(100);
    store
        .write(new BlockWrite(block, 1, epoch, 0, 0, 0, Checksums.slices(bytes)), bytes)
        .get(30, TimeUnit.SECONDS);
  }

  private interface Meanwhile {
    void happens() throws Exception;
  }

  private void report(Meanwhile meanwhile) throws AshlarException {
    report(meanwhile, 10);
  }

  private void report(Meanwhile meanwhile, int most) throws AshlarException {
    report(meanwhile, most, store);
  }

  private void report(Meanwhile meanwhile, int most, BlockStore disk) throws AshlarException {
    new BlockReporter(
            "test",
            request -> {
              if (request instanceof MasterRequest.BlockReport r) {
                reports.add(r);
                try {
                  meanwhile.happens();
                } catch (Exception e) {
                  throw new AssertionError(e);
                }
                return new MasterReply.Verdict(r.blocks().stream().map(BlockEntry::block).toList());
              }
              return new MasterReply.ReportWanted(new long[] {1}, 7);
            },
            tasks,
            RealWorld.INSTANCE,
            most)
        .report(disk);
  }

  /** Wraps the store so that its first block is rebuilt just before this call. */
  private BlockStore rebuiltBefore(String method, Object argument) {
    return Detour.of(
        store,
        (called, arguments) -> {
          if (called.equals(method) && arguments[0].equals(argument)) {
            tasks.accept(rebuild(FIRST));
            assertEquals(true, news.poll(30, TimeUnit.SECONDS));
          }
        });
  }

  private Task.Rebuild rebuild(BlockKey block) {
    BlockToken token = new BlockToken(block.chunk(), 1, 1, 0, 1, 0, 1, new byte[32]);
    return new Task.Rebuild(
        9, block, 1, store.diskId(), "mirror-2", 100, List.of(), new int[0], token);
  }

  /** A deletion blocks the disk's other work, so a long one would look like a hang. */
  @Test
  void manyUnreferencedBlocksAreDeletedInBatches() throws Exception {
    List<CompletableFuture<?>> written = new ArrayList<>();
    for (int i = 0; i < 1_100; i++) {
      ByteBuffer bytes = ByteBuffer.allocateDirect(100);
      BlockKey key = new BlockKey(100 + i, 1, 0);
      written.add(store.write(new BlockWrite(key, 1, 5, 0, 0, 0, Checksums.slices(bytes)), bytes));
    }
    for (CompletableFuture<?> each : written) {
      each.get(30, TimeUnit.SECONDS);
    }
    List<Integer> sizes = new ArrayList<>();
    BlockStore counted =
        Detour.of(
            store,
            (called, arguments) -> {
              if (called.equals("delete")) {
                sizes.add(((List<?>) arguments[0]).size());
              }
            });
    report(() -> {}, 2_000, counted);
    assertEquals(1_102, sizes.stream().mapToInt(n -> n).sum());
    assertTrue(sizes.stream().allMatch(n -> n <= 500), sizes::toString);
  }

  private List<Long> remainingBlocks() throws AshlarException {
    return store.list(null, 10).blocks().stream().map(b -> b.block().chunk()).toList();
  }

  @Test
  void manyBlocksAreReportedInParts() throws Exception {
    write(new BlockKey(2, 1, 4), 5);
    write(new BlockKey(9, 1, 0), 5);
    report(() -> {}, 2);
    assertEquals(List.of(0L, 9L), reports.stream().map(r -> r.from()).toList());
    assertEquals(List.of(9L, 0L), reports.stream().map(r -> r.to()).toList());
    assertEquals(
        List.of(List.of(1L, 2L, 2L), List.of(9L)), // a chunk is never split
        reports.stream()
            .map(r -> r.blocks().stream().map(b -> b.block().chunk()).toList())
            .toList());
    assertEquals(List.of(), remainingBlocks(), "the verdict on each part counts");
  }

  @Test
  void aGroupWithoutBlocksIsOneReport() throws Exception {
    report(() -> {});
    reports.clear();
    report(() -> {});
    assertEquals(1, reports.size());
    assertEquals(0, reports.getFirst().to());
  }

  @Test
  void theLargestReportFitsInAMessage() {
    BlockEntry largest =
        new BlockEntry(
            new BlockKey(Long.MAX_VALUE, Long.MAX_VALUE, Integer.MAX_VALUE),
            Long.MAX_VALUE,
            Long.MAX_VALUE,
            Integer.MIN_VALUE,
            Long.MAX_VALUE,
            true);
    MasterRequest message =
        new MasterRequest.BlockReport(
            "s",
            1,
            1,
            Collections.nCopies(ChunkServerConfig.REPORT_BLOCKS + 64, largest),
            1,
            0,
            Long.MAX_VALUE);
    int bytes = Messages.encode(message).length;
    assertTrue(bytes < 2 << 20, bytes + " bytes");
  }

  @Test
  void unreferencedBlocksAreDeleted() throws Exception {
    report(() -> {});
    assertEquals(List.of(), remainingBlocks());
  }

  @Test
  void blockRewrittenByANewLeaseIsKept() throws Exception {
    report(() -> write(FIRST, 6));
    assertEquals(List.of(1L), remainingBlocks());
  }

  @Test
  void blockWithALaterRebuildOrderIsKept() throws Exception {
    report(() -> tasks.accept(rebuild(SECOND)));
    assertEquals(List.of(2L), remainingBlocks());
  }

  @Test
  void blockRebuiltDuringTheReportIsKept() throws Exception {
    report(() -> {}, 10, rebuiltBefore("stat", SECOND));
    assertEquals("", outbox.next().results().getFirst().outcome());
    assertEquals(List.of(1L), remainingBlocks());
  }

  @Test
  void blockBeingDeletedDoesNotCountAsRebuilt() throws Exception {
    report(() -> {}, 10, rebuiltBefore("delete", List.of(FIRST, SECOND)));
    String outcome = outbox.next().results().getFirst().outcome();
    assertTrue(outcome.startsWith("RETRY"), outcome);
    assertEquals(List.of(), remainingBlocks());
    outbox.acknowledge(outbox.next());
    tasks.accept(rebuild(FIRST));
    assertEquals(true, news.poll(30, TimeUnit.SECONDS));
    assertEquals("", outbox.next().results().getFirst().outcome());
  }

  private static final class NoWork implements TaskRunner.TaskExecutor {
    @Override
    public long rebuild(Task.Rebuild task) {
      return 0;
    }

    @Override
    public long delete(Task.Delete task) {
      return 0;
    }

    @Override
    public long verify(Task.Verify task) {
      return 0;
    }
  }
}
