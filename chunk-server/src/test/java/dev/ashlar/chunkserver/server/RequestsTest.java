package dev.ashlar.chunkserver.server;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.ashlar.chunkserver.store.BlockBytes;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.FileExtent;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ChunkRequest.FoldJournal;
import dev.ashlar.protocol.message.ChunkRequest.ReadBlock;
import dev.ashlar.protocol.message.ChunkRequest.ReadBlocks;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.ReplicaRequest;
import dev.ashlar.protocol.rpc.RpcReply;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** Block writes, reads and token checks on a real chunk server. */
class RequestsTest {
  private static final int SLICE = BlockLayout.SLICE_BYTES;
  private static final long GROUP = 4;

  @TempDir private Path dir;
  private ServerFixture f;
  private ChunkServer server;
  private long disk;

  @BeforeEach
  void start() throws IOException, InterruptedException {
    f = new ServerFixture(dir);
    server = f.start("s1");
    disk = ServerFixture.disk(server);
  }

  @AfterEach
  void stop() {
    f.close();
  }

  @Test
  void writesSealsAndReadsBackEveryRange() throws AshlarException {
    BlockKey block = new BlockKey(1, 1, 0);
    BlockToken token = f.master.token(1, 1, 7, GROUP);
    byte[] bytes = f.bytes(3 * SLICE + 1_234);
    ChunkReply.Sealed sealed = f.client.put(server, disk, block, token, bytes, SLICE);
    int[] crcs = TestClient.crcs(bytes);
    assertEquals(Checksums.root(crcs, crcs.length, bytes.length), sealed.root());
    assertArrayEquals(
        bytes, f.client.read(server, disk, block, token, 0, bytes.length), f::toString);
    for (int i = 0; i < 50; i++) {
      int offset = f.random.nextInt(bytes.length);
      int length = 1 + f.random.nextInt(bytes.length - offset);
      int from = offset / SLICE * SLICE;
      int to = Math.min(bytes.length, (offset + length + SLICE - 1) / SLICE * SLICE);
      assertArrayEquals(
          Arrays.copyOfRange(bytes, from, to),
          f.client.read(server, disk, block, token, offset, length),
          f::toString);
    }
    assertEquals(0, f.client.read(server, disk, block, token, 10 * SLICE, 5).length);
    ChunkReply.BlockInfo info =
        (ChunkReply.BlockInfo)
            f.client.call(server, new ChunkRequest.StatBlock(block, disk, token), null);
    assertTrue(info.sealed());
    assertArrayEquals(crcs, info.crcs());
  }

  @Test
  @Tag("extended")
  void aBatchOfReadsEndsBeforeTheFirstThatFails() throws AshlarException {
    BlockKey block = new BlockKey(1, 1, 0);
    BlockToken token = f.master.token(1, 1, 7, GROUP);
    byte[] bytes = f.bytes(8 * SLICE + 5);
    f.client.put(server, disk, block, token, bytes, SLICE);
    ReadBlock last = new ReadBlock(block, disk, token, 8 * SLICE - 1, SLICE);
    ReadBlock first = new ReadBlock(block, disk, token, 3, 4);
    byte[] both =
        ByteBuffer.allocate(2 * SLICE + 5)
            .put(bytes, 7 * SLICE, SLICE + 5)
            .put(bytes, 0, SLICE)
            .array();
    for (ReadBlock bad :
        List.of(
            new ReadBlock(block, disk, f.master.token(2, 1, 7, GROUP), 0, 1),
            new ReadBlock(new BlockKey(1, 1, 1), disk, token, 0, 1),
            new ReadBlock(block, disk + 1, token, 0, 1),
            new ReadBlock(block, disk, token, -1, 1),
            new ReadBlock(block, disk, token, 0, ReadBlocks.MAX_BYTES + 1))) {
      assertArrayEquals(
          both, f.client.read(server, List.of(last, first, bad, first)), bad::toString);
    }
    assertEquals(
        ReadBlocks.MAX_READS * SLICE,
        f.client.read(server, Collections.nCopies(100, first)).length);
  }

  @Test
  void onlyTheLeaderCanHaveAJournalFoldedIntoABlock() throws AshlarException {
    byte[] bytes = f.bytes(5_000);
    byte[] record =
        RecordCodec.encode(
            new JournalFormat.Entry(5_100, 1, List.of(new JournalFormat.Write(100, bytes))));
    BlockToken writer = f.master.token(9, JournalFormat.VERSION, 7, JournalFormat.GROUP);
    BlockToken leader =
        f.master.token(9, JournalFormat.VERSION, JournalFormat.FENCE_EPOCH, JournalFormat.GROUP);
    f.client.call(
        server, new ReplicaRequest.AppendJournal(disk, writer, 1, TestClient.crcs(record)), record);
    f.client.call(server, new ReplicaRequest.FenceJournal(disk, leader), null);
    List<BlockPlace> here = List.of(new BlockPlace(server.advertised(), disk, false));
    BlockToken token = f.master.token(1, 1, 7, GROUP);
    ChunkPlace chunk = new ChunkPlace(0, 1, 1, 0, 0, 0, GROUP, 0, here, new int[1], token);
    Function<BlockToken, FoldJournal> fold =
        sender ->
            new FoldJournal(sender, here, false, new FoldJournal.Position(0, 0, 0), 1, chunk, 0);

    AshlarException refusal =
        assertThrows(AshlarException.class, () -> f.client.call(server, fold.apply(writer), null));
    assertEquals(ErrorCode.BAD_TOKEN, refusal.code());
    var folded = (ChunkReply.JournalFolded) f.client.call(server, fold.apply(leader), null);
    assertEquals(5_100, folded.size());
    assertArrayEquals(
        bytes, f.client.read(server, disk, new BlockKey(1, 1, 0), token, 0, bytes.length));
  }

  @Test
  void aStagedBlockIsInvisibleToReaders() throws AshlarException {
    BlockKey block = new BlockKey(1, 1, 0);
    BlockToken token = f.master.token(1, 1, 7, GROUP);
    byte[] bytes = f.bytes(SLICE);
    f.client.call(
        server,
        new ChunkRequest.WriteBlock(
            block, disk, GROUP, token, 0, 0, 0, TestClient.crcs(bytes), false),
        bytes);
    refused(ErrorCode.VERSION_GONE, () -> f.client.read(server, disk, block, token, 0, SLICE));
    f.client.call(server, new ChunkRequest.SealBlock(block, disk, GROUP, token, 0, 0, SLICE), null);
    assertArrayEquals(bytes, f.client.read(server, disk, block, token, 0, SLICE));
  }

  /** Read-ahead makes the page cache fail for the sound slices around a bad sector. */
  @Test
  void sliceThatThePageCacheCannotReadIsReadDirectly() throws Exception {
    AtomicBoolean noDirectIo = new AtomicBoolean();
    try (FileChannel failing = FileChannel.open(dir)) {
      ChunkServer ailing =
          f.start(f.config("s2", 1), store -> withoutPageCache(store, failing, noDirectIo));
      long id = ServerFixture.disk(ailing);
      BlockKey block = new BlockKey(1, 1, 0);
      BlockToken token = f.master.token(1, 1, 7, GROUP);
      byte[] bytes = f.bytes(2 * SLICE + 50);
      f.client.put(ailing, id, block, token, bytes, SLICE);
      try {
        assertArrayEquals(
            Arrays.copyOfRange(bytes, SLICE, bytes.length),
            f.client.read(ailing, id, block, token, SLICE + 5, SLICE));
      } catch (AshlarException e) {
        assumeFalse(noDirectIo.get(), "The file system has no direct I/O");
        throw e;
      }
    }
  }

  private static BlockStore withoutPageCache(
      BlockStore store, FileChannel failing, AtomicBoolean noDirectIo) {
    InvocationHandler handler =
        (_, method, arguments) -> {
          Object result;
          try {
            result = method.getName().equals("readNow") ? null : method.invoke(store, arguments);
          } catch (InvocationTargetException e) {
            throw e.getCause();
          }
          if (method.getName().equals("readUncached")) {
            noDirectIo.set(result == null);
          }
          if (result instanceof BlockBytes b) {
            List<FileExtent> extents = List.of(new FileExtent(failing, 0, b.length()));
            return new BlockBytes(
                b.offset(), b.length(), b.blockLength(), b.crcs(), extents, b.release());
          }
          return result;
        };
    return (BlockStore)
        Proxy.newProxyInstance(
            BlockStore.class.getClassLoader(), new Class<?>[] {BlockStore.class}, handler);
  }

  @Test
  void appendSharesTheKeptBytes() throws AshlarException {
    byte[] first = f.bytes(2 * SLICE + 50);
    f.client.put(
        server, disk, new BlockKey(1, 1, 0), f.master.token(1, 1, 7, GROUP), first, 4 * SLICE);
    BlockKey next = new BlockKey(1, 2, 0);
    BlockToken token = f.master.token(1, 2, 8, GROUP);
    byte[] tail = f.bytes(SLICE + 99);
    ChunkReply.Sealed sealed =
        (ChunkReply.Sealed)
            f.client.call(
                server,
                new ChunkRequest.WriteBlock(
                    next,
                    disk,
                    GROUP,
                    token,
                    1,
                    2L * SLICE,
                    2L * SLICE,
                    TestClient.crcs(tail),
                    true),
                tail);
    byte[] whole = Arrays.copyOf(first, 2 * SLICE + tail.length);
    System.arraycopy(tail, 0, whole, 2 * SLICE, tail.length);
    assertArrayEquals(TestClient.crcs(whole), sealed.crcs());
    assertArrayEquals(whole, f.client.read(server, disk, next, token, 0, whole.length));
    assertArrayEquals(
        first, f.client.read(server, disk, new BlockKey(1, 1, 0), token, 0, first.length));
  }

  @Test
  void refusesMismatchedTokensWithoutChangingData() throws AshlarException {
    BlockKey block = new BlockKey(1, 1, 0);
    BlockToken token = f.master.token(1, 1, 7, GROUP);
    byte[] bytes = f.bytes(SLICE);
    f.client.put(server, disk, block, token, bytes, SLICE);
    long later = System.currentTimeMillis() + 100_000;
    BlockKey other = new BlockKey(2, 1, 0);
    refused(ErrorCode.BAD_TOKEN, () -> f.client.put(server, disk, other, token, bytes, SLICE));
    refused(ErrorCode.BAD_TOKEN, () -> f.client.read(server, disk, other, token, 0, SLICE));
    refused(
        ErrorCode.BAD_TOKEN,
        () ->
            f.client.put(
                server,
                disk,
                other,
                f.master.sign(2, 1, BlockToken.READ, 7, GROUP, later),
                bytes,
                SLICE));
    refused(
        ErrorCode.BAD_TOKEN,
        () ->
            f.client.put(
                server,
                disk,
                other,
                f.master.sign(2, 1, BlockToken.WRITE, 7, GROUP, System.currentTimeMillis() - 1),
                bytes,
                SLICE));
    refused(
        ErrorCode.BAD_TOKEN,
        () ->
            f.client.put(
                server,
                disk,
                other,
                new BlockToken(2, 1, 3, 7, GROUP, later, 1, new byte[32]),
                bytes,
                SLICE));
    refused(
        ErrorCode.BAD_TOKEN,
        () ->
            f.client.call(
                server, new ChunkRequest.ListBlocks(disk, token, new BlockKey(0, 0, 0), 10), null));
    assertArrayEquals(bytes, f.client.read(server, disk, block, token, 0, SLICE));
  }

  @Test
  void anOlderLeaseCanChangeNothingAfterANewerOneWrote() throws AshlarException {
    byte[] bytes = f.bytes(SLICE);
    f.client.put(server, disk, new BlockKey(1, 1, 0), f.master.token(1, 1, 9, GROUP), bytes, SLICE);
    refused(
        ErrorCode.STALE_EPOCH,
        () ->
            f.client.put(
                server, disk, new BlockKey(1, 2, 0), f.master.token(1, 2, 8, GROUP), bytes, SLICE));
  }

  @Test
  void refusesGarbage() throws AshlarException {
    BlockToken token = f.master.token(1, 1, 7, GROUP);
    byte[] bytes = f.bytes(SLICE);
    int[] crcs = TestClient.crcs(bytes);
    int[] wrong = {crcs[0] + 1};
    BlockKey block = new BlockKey(1, 1, 0);
    refused(
        ErrorCode.CORRUPT,
        () ->
            f.client.call(
                server,
                new ChunkRequest.WriteBlock(block, disk, GROUP, token, 0, 0, 0, wrong, true),
                bytes));
    refused(
        ErrorCode.INVALID,
        () ->
            f.client.call(
                server,
                new ChunkRequest.WriteBlock(block, disk, GROUP, token, 0, 0, -5, crcs, true),
                bytes));
    refused(
        ErrorCode.INVALID,
        () ->
            f.client.call(
                server,
                new ChunkRequest.WriteBlock(
                    new BlockKey(1, 1, 64), disk, GROUP, token, 0, 0, 0, crcs, true),
                bytes));
    refused(
        ErrorCode.INVALID,
        () -> f.client.call(server, new ChunkRequest.ReadBlock(block, disk, token, -1, 5), null));
    refused(
        ErrorCode.INVALID,
        () ->
            f.client.call(
                server,
                new ChunkRequest.ReadBlock(block, disk, token, 0, Integer.MAX_VALUE),
                null));
    refused(
        ErrorCode.DISK_FAILED,
        () -> f.client.call(server, new ChunkRequest.StatBlock(block, disk + 1, token), null));
    refused(
        ErrorCode.VERSION_GONE,
        () -> f.client.call(server, new ChunkRequest.StatBlock(block, disk, token), null));
    refused(
        ErrorCode.INVALID,
        () ->
            f.client.rpc.call(
                server.advertised(), new MasterRequest.StatFs(), null, TestClient.LIMIT));
    f.client.put(server, disk, block, token, bytes, SLICE);
  }

  @Test
  void listsBlocksAndReportsItsStateWithoutAToken() throws AshlarException {
    for (int i = 1; i <= 5; i++) {
      f.client.put(
          server, disk, new BlockKey(i, 1, 2), f.master.token(i, 1, 7, GROUP), f.bytes(100), SLICE);
    }
    ChunkReply.Blocks blocks =
        (ChunkReply.Blocks)
            f.client.call(
                server,
                new ChunkRequest.ListBlocks(disk, f.master.readAll(), new BlockKey(2, 1, 2), 2),
                null);
    assertEquals(List.of(3L, 4L), blocks.blocks().stream().map(b -> b.block().chunk()).toList());
    assertTrue(blocks.more());
    ChunkReply.ServerState state =
        (ChunkReply.ServerState) f.client.call(server, new ChunkRequest.GetServerState(), null);
    assertEquals("s1", state.server());
    assertEquals(5, state.disks().getFirst().blocks());
  }

  @Test
  void sealedBlocksSurviveARestart() throws Exception {
    BlockToken token = f.master.token(1, 1, 7, GROUP);
    byte[] bytes = f.bytes(5 * SLICE + 7);
    f.client.put(server, disk, new BlockKey(1, 1, 0), token, bytes, 2 * SLICE);
    f.stop(server);
    f.master.forget();
    server = f.start("s1");
    assertEquals(disk, ServerFixture.disk(server));
    assertArrayEquals(
        bytes, f.client.read(server, disk, new BlockKey(1, 1, 0), token, 0, bytes.length));
  }

  @Test
  void asksToRetryUntilItHasKeys() throws Exception {
    f.master.leader("127.0.0.1:1");
    try (ChunkServer alone = ChunkServer.start(f.config("s2", 1))) {
      refused(
          ErrorCode.RETRY,
          () ->
              f.client.put(
                  alone,
                  ServerFixture.disk(alone),
                  new BlockKey(1, 1, 0),
                  f.master.token(1, 1, 7, GROUP),
                  f.bytes(10),
                  SLICE));
      f.master.leader("");
      f.master.heartbeat("s2");
    }
  }

  @Test
  void hungDiskDoesNotBlockReadsOfOtherDisks() throws Exception {
    AtomicLong hung = new AtomicLong();
    CountDownLatch answers = new CountDownLatch(1);
    ChunkServer two =
        f.start(
            f.config("s2", 2),
            store ->
                Detour.of(
                    store,
                    (method, _) -> {
                      if (method.equals("locate") && store.diskId() == hung.get()) {
                        answers.await();
                      }
                    }));
    hung.set(two.disks().get(0).disk());
    long good = two.disks().get(1).disk();
    BlockKey block = new BlockKey(1, 1, 0);
    BlockToken token = f.master.token(1, 1, 7, GROUP);
    byte[] bytes = f.bytes(SLICE);
    f.client.put(two, good, block, token, bytes, SLICE);
    List<CompletableFuture<RpcReply>> waiting = new ArrayList<>();
    try {
      for (int i = 0; i < 10; i++) {
        waiting.add(
            f.client.rpc.send(
                two.advertised(),
                new ChunkRequest.ReadBlock(block, hung.get(), token, 0, SLICE),
                null,
                TestClient.LIMIT));
      }
      assertArrayEquals(bytes, f.client.read(two, good, block, token, 0, SLICE));
    } finally {
      answers.countDown();
    }
    for (CompletableFuture<RpcReply> each : waiting) {
      assertThrows(ExecutionException.class, each::get, "the block is on the other disk");
    }
  }

  private static void refused(ErrorCode code, Executable request) {
    assertEquals(code, assertThrows(AshlarException.class, request).code());
  }
}
