package dev.ashlar.client;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.JournalReply;
import dev.ashlar.protocol.message.JournalRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.ReplicaRequest;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Adds a journal with three replicas to the fake cluster, by answering its requests here. */
class JournalWriterTest {
  private static final Policy POLICY = Policy.parse("mirror-3-16k");

  private final List<Long> stored = new ArrayList<>();
  private long fullDisk;
  private volatile long pauseNs;
  private volatile long nowNs;
  private volatile long suspendMs;
  private volatile long wallAheadMs;

  private static CompletableFuture<RpcReply> reply(Message message) {
    return CompletableFuture.completedFuture(new RpcReply(message, Unpooled.EMPTY_BUFFER));
  }

  private static ChunkPlace journal() {
    List<BlockPlace> replicas =
        LongStream.of(1, 2, 3).mapToObj(disk -> new BlockPlace("s" + disk, disk, false)).toList();
    BlockToken token = new BlockToken(99, 1, 3, 1, 0, Long.MAX_VALUE, 1, new byte[32]);
    return new ChunkPlace(0, 99, 1, 0, 0, 0, 0, 1, replicas, new int[0], token);
  }

  private CompletableFuture<RpcReply> append(long disk, ByteBuf record) {
    record.release();
    nowNs = pauseNs;
    wallAheadMs = suspendMs;
    if (disk == fullDisk) {
      return CompletableFuture.failedFuture(new AshlarException(ErrorCode.NO_SPACE, "full"));
    }
    stored.add(disk);
    return reply(new ChunkReply.Sealed(0, 0, new int[0]));
  }

  private RpcSender withJournal(RpcSender real) {
    return (address, message, payload, timeout) ->
        switch (message) {
          case MasterRequest.Submit m when m.command() instanceof JournalCommand.OpenJournal ->
              reply(new JournalReply.JournalOpened(journal(), false));
          case JournalRequest.ConfirmJournal _ -> reply(new MasterReply.Done());
          case ReplicaRequest.AppendJournal m -> append(m.disk(), payload);
          default -> real.send(address, message, payload, timeout);
        };
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void fsyncIsOnEveryReplicaOrCommitted(long disk) throws Exception {
    assertCommitsAfter(() -> fullDisk = disk);
  }

  /** Meanwhile the masters may have gone back to a state that lacks the journal. */
  @Test
  void writerThatIsPausedBeforeItSendsARecordCommits() throws Exception {
    assertCommitsAfter(() -> pauseNs = 4_000_000_000L);
  }

  /** The monotonic clock stands still while a machine is suspended. */
  @Test
  void writerThatIsSuspendedBeforeItSendsARecordCommits() throws Exception {
    assertCommitsAfter(() -> suspendMs = 4_000);
  }

  @Test
  void writerThatWasSuspendedBetweenFsyncsSendsNoRecord() throws Exception {
    assertCommitsAfter(() -> wallAheadMs = 4_000);
    assertEquals(List.of(1L, 2L, 3L), stored);
  }

  private void assertCommitsAfter(Runnable fault) throws Exception {
    World world =
        new StillWorld() {
          @Override
          public long nanoTime() {
            return nowNs;
          }

          @Override
          public long wallMs() {
            return super.wallMs() + wallAheadMs;
          }
        };
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        RpcClient masters = new RpcClient("test-to-master", Role.MASTER);
        RpcClient servers = new RpcClient("test-to-server", Role.CHUNK_SERVER);
        AshlarFileSystem fs =
            AshlarFileSystem.connect(
                cluster.config(), world, withJournal(masters), withJournal(servers));
        FileHandle file = fs.create(Attr.ROOT, "f", 0644, true, "")) {
      for (int i = 0; stored.isEmpty(); i++) { // the first fsyncs of a file are commits
        assertTrue(i < 20, "No fsync uses the journal");
        fs.write(file, 0, ByteBuffer.wrap(FakeCluster.bytes(i, 100)));
        fs.force(file);
      }
      assertEquals(List.of(1L, 2L, 3L), stored);

      fault.run();
      byte[] last = FakeCluster.bytes(-1, 100);
      fs.write(file, 0, ByteBuffer.wrap(last));
      fs.force(file);
      assertArrayEquals(last, FakeCluster.get(fs, file.inode()));
    }
  }
}
