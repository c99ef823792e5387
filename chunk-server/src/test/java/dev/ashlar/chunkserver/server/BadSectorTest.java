package dev.ashlar.chunkserver.server;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.chunkserver.store.BlockBytes;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.FileExtent;
import dev.ashlar.chunkserver.store.UnreadableRanges;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.MasterReply.Task;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.AbstractList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** How often a server reads a sector that it knows to be unreadable. */
class BadSectorTest {
  private static final int SLICE = BlockLayout.SLICE_BYTES;
  private static final BlockKey BLOCK = new BlockKey(1, 1, 0);

  private final AtomicLong nowNs = new AtomicLong();
  private final UnreadableRanges known = new UnreadableRanges(nowNs::get);
  private final AtomicInteger failedReads = new AtomicInteger();
  private final AtomicInteger verifications = new AtomicInteger();

  @TempDir private Path dir;
  private ServerFixture f;
  private FileChannel failing;
  private ChunkServer server;
  private long disk;
  private BlockToken token;
  private byte[] bytes;

  /** Whether the second slice is unreadable. */
  private volatile boolean bad = true;

  @BeforeEach
  void start() throws IOException, InterruptedException {
    f = new ServerFixture(dir);
    failing = FileChannel.open(dir);
    server = f.start(f.config("s1", 1), this::withBadSector);
    disk = ServerFixture.disk(server);
    token = f.master.token(1, 1, 7, 4);
    bytes = f.bytes(8 * SLICE);
    f.client.put(server, disk, BLOCK, token, bytes, SLICE);
    assertUnreadable(token, 1, 1);
    f.master.bad(BLOCK);
    failedReads.set(0);
    verifications.set(0);
  }

  @AfterEach
  void stop() throws IOException {
    f.close();
    failing.close();
  }

  @Test
  void retriesAndReportsDoNotReachTheDrive() throws Exception {
    assertUnreadable(token, 1, 1);
    assertUnreadable(token, 0, 8);
    assertUnreadable(f.master.readAll(), 1, 1);
    assertArrayEquals(
        new byte[0],
        f.client.read(server, List.of(new ChunkRequest.ReadBlock(BLOCK, disk, token, SLICE, 9))));
    verify();
    assertReadable(token, 2);
    assertEquals(List.of(0, 0), List.of(failedReads.get(), verifications.get()));
  }

  @Test
  void theRetryOfAMoveReadsTheSectorButStartsNoVerification() throws Exception {
    nowNs.addAndGet(TimeUnit.SECONDS.toNanos(30));
    assertUnreadable(token, 1, 1);
    assertEquals(0, failedReads.get());
    assertUnreadable(f.master.readAll(), 1, 1);
    verify();
    assertEquals(List.of(1, 0), List.of(failedReads.get(), verifications.get()));
  }

  @Test
  void aSectorThatABackgroundReadGetsIsReadableForClientsToo() throws Exception {
    bad = false;
    nowNs.addAndGet(TimeUnit.SECONDS.toNanos(30));
    assertReadable(f.master.readAll(), 1);
    assertReadable(token, 1);
  }

  @Test
  void clientsAndReportsTryAgainAfterTenMinutes() throws Exception {
    nowNs.addAndGet(TimeUnit.MINUTES.toNanos(10));
    verify();
    assertEquals(1, verifications.get());
    bad = false;
    assertReadable(token, 1);
  }

  private void verify() throws InterruptedException {
    long task = f.master.taskId();
    f.master.order("s1", new Task.Verify(task, disk, List.of(BLOCK)));
    assertFalse(f.master.result(task).outcome().isEmpty());
  }

  private void assertUnreadable(BlockToken reader, int slice, int slices) {
    Executable read =
        () -> f.client.read(server, disk, BLOCK, reader, (long) slice * SLICE, slices * SLICE);
    assertEquals(ErrorCode.CORRUPT, assertThrows(AshlarException.class, read).code());
  }

  private void assertReadable(BlockToken reader, int slice) throws AshlarException {
    assertArrayEquals(
        Arrays.copyOfRange(bytes, slice * SLICE, (slice + 1) * SLICE),
        f.client.read(server, disk, BLOCK, reader, (long) slice * SLICE, SLICE));
  }

  private BlockStore withBadSector(BlockStore store) {
    InvocationHandler handler =
        (_, method, arguments) -> {
          try {
            return switch (method.getName()) {
              case "unreadable" -> known;
              case "readNow", "readUncached" -> null;
              case "verify" -> bad ? damage() : List.of();
              case "locate" -> failingIfBad((BlockBytes) method.invoke(store, arguments));
              default -> method.invoke(store, arguments);
            };
          } catch (InvocationTargetException e) {
            throw e.getCause();
          }
        };
    return (BlockStore)
        Proxy.newProxyInstance(
            BlockStore.class.getClassLoader(), new Class<?>[] {BlockStore.class}, handler);
  }

  private List<BadBlock> damage() {
    verifications.incrementAndGet();
    known.verified(BLOCK, false);
    return List.of(new BadBlock(BLOCK, disk, "its bytes cannot be read"));
  }

  /** Counts a failed read when its bytes are asked for. */
  private BlockBytes failingIfBad(BlockBytes b) {
    if (!bad || b.offset() > SLICE || b.offset() + b.length() <= SLICE) {
      return b;
    }
    List<FileExtent> extents =
        new AbstractList<>() {
          @Override
          public FileExtent get(int index) {
            failedReads.incrementAndGet();
            return new FileExtent(failing, 0, b.length());
          }

          @Override
          public int size() {
            return 1;
          }
        };
    return new BlockBytes(b.offset(), b.length(), b.blockLength(), b.crcs(), extents, b.release());
  }
}
