package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.JournalReply;
import dev.ashlar.protocol.message.RecordCodec;
import dev.ashlar.protocol.message.ReplicaRequest;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Three servers with a hard disk and an SSD each. */
class DeviceClassesTest {
  @TempDir static Path dir;
  private static InProcessCluster cluster;
  private static AshlarFileSystem fs;

  @BeforeAll
  static void start() throws IOException {
    cluster = new InProcessCluster(dir, 1, 3).empty();
    cluster.addSsds();
    cluster.start();
    fs = cluster.connect();
  }

  @AfterAll
  static void stop() {
    fs.close();
    cluster.close();
  }

  private static boolean isSsd(BlockPlace block) throws AshlarException {
    return fs.admin().status().disks().stream()
        .anyMatch(d -> d.id() == block.disk() && d.path().endsWith("disk-2"));
  }

  private static byte[] read(long inode) throws AshlarException {
    try (FileReader reader = fs.reader(inode)) {
      ByteBuffer read = ByteBuffer.allocate((int) reader.size());
      reader.read(0, read);
      return read.array();
    }
  }

  @Test
  void largeJournalOnSsdsIsFolded() throws Exception {
    byte[] content = new byte[9 << 20];
    new Random(1).nextBytes(content);
    CompletableFuture<JournalReply.JournalOpened> opened = new CompletableFuture<>();
    CompletableFuture<byte[]> folded = new CompletableFuture<>();
    try (InterceptedClient client = new InterceptedClient(ClientConfig.of(cluster.address()));
        FileHandle file = client.files().create(Attr.ROOT, "journaled", 0644, true, "")) {
      long inode = file.inode();
      // The writer waits for its journal while the test fills it and a reader has it folded.
      client.once(
          JournalCommand.OpenJournal.class,
          (_, forward) -> {
            RpcReply reply = forward.get().join();
            try {
              opened.complete((JournalReply.JournalOpened) reply.message());
              append(opened.join().place(), content);
              folded.complete(read(inode));
            } catch (IOException | RuntimeException e) {
              folded.completeExceptionally(e);
            }
            return CompletableFuture.completedFuture(reply);
          });
      for (int i = 0; i < 100 && !folded.isDone(); i++) {
        client.files().append(file, ByteBuffer.allocate(1));
        client.files().force(file);
      }
    }
    assertArrayEquals(content, folded.getNow(null));
    assertTrue(opened.join().ssd());
    assertEquals(2, opened.join().place().blocks().size());
    for (BlockPlace replica : opened.join().place().blocks()) {
      assertTrue(isSsd(replica));
    }
  }

  @Test
  void fsyncOfAMebibyteCanUseAJournalOnSsds() throws IOException {
    byte[] content = new byte[40 << 20];
    new Random(2).nextBytes(content);
    AtomicBoolean journaled = new AtomicBoolean();
    try (InterceptedClient client = new InterceptedClient(ClientConfig.of(cluster.address()));
        FileHandle file = client.files().create(Attr.ROOT, "large fsyncs", 0644, true, "")) {
      client.intercept((request, forward) -> {
        journaled.compareAndSet(false, request instanceof ReplicaRequest.AppendJournal);
        return forward.get();
      });
      int length = 0;
      for (; !journaled.get(); length += 1 << 20) {
        assertTrue(length < content.length, "No fsync used the journal");
        client.files().append(file, ByteBuffer.wrap(content, length, 1 << 20));
        client.files().force(file);
      }
      assertArrayEquals(Arrays.copyOf(content, length), read(file.inode()));
    }
  }

  /** Stores the content as records of 3 MiB, which straddle the chunks of the fold. */
  private static void append(ChunkPlace journal, byte[] content) {
    int length = 3 << 20;
    try (RpcClient rpc = new RpcClient("test", Role.CHUNK_SERVER, null)) {
      for (int at = 0; at < content.length; at += length) {
        var write = new JournalFormat.Write(at, Arrays.copyOfRange(content, at, at + length));
        byte[] record = RecordCodec.encode(new JournalFormat.Entry(at + length, 1, List.of(write)));
        int[] crcs = Checksums.slices(ByteBuffer.wrap(record));
        for (BlockPlace replica : journal.blocks()) {
          var request =
              new ReplicaRequest.AppendJournal(
                  replica.disk(), journal.token(), at / length + 1, crcs);
          rpc.send(replica.server(), request, Unpooled.wrappedBuffer(record), Duration.ofMinutes(1))
              .join()
              .close();
        }
      }
    }
  }
}
