package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.CommitOptions;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileRange;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.JournalReply;
import dev.ashlar.protocol.message.ReplicaRequest;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Three servers with a hard disk and an SSD each. */
@Tag("extended")
class DeviceClassesTest {
  private InProcessCluster cluster;
  private AshlarFileSystem fs;

  @BeforeEach
  void start(@TempDir Path dir) throws IOException {
    cluster = new InProcessCluster(dir, 1, 3).empty();
    cluster.addSsds();
    cluster.start();
    fs = cluster.connect();
  }

  @AfterEach
  void stop() {
    fs.close();
    cluster.close();
  }

  private boolean isSsd(BlockPlace block) throws AshlarException {
    return fs.admin().ssds().contains(block.disk());
  }

  private void assertStoredOnSsds(boolean expected, long inode) throws AshlarException {
    var chunks =
        fs.internal()
            .extents(new ExtentRequest.GetExtents(inode, ExtentCommand.LATEST, 0, 1 << 20, 100, 0))
            .chunks();
    assertFalse(chunks.isEmpty());
    for (ExtentReply.Chunk chunk : chunks) {
      for (BlockPlace block : chunk.place().blocks()) {
        assertEquals(expected, block.disk() == 0 ? expected : isSsd(block));
      }
    }
  }

  @Test
  void policyMovesDataBetweenTheClasses() throws IOException {
    byte[] content = new byte[200_000];
    new Random(2).nextBytes(content);
    long directory = fs.mkdir(Attr.ROOT, "d", 0755).inode();
    long inode;
    try (FileWriter writer = fs.stage(directory, "f", StageOptions.DEFAULT)) {
      var _ = writer.write(ByteBuffer.wrap(content));
      inode = writer.commit().inode();
    }
    assertStoredOnSsds(false, inode);

    cluster.run("policy", "set", "-r", "/d", "rs-2-1@ssd").mustSucceed();
    assertStoredOnSsds(true, inode);
    assertEquals("rs-2-1@ssd", fs.admin().space(directory).policy());
    assertEquals("rs-2-1", fs.admin().space(Attr.ROOT).policy());
    assertTrue(cluster.run("df").mustSucceed().out().contains("on SSDs rs-2-1@ssd"));
    String history = cluster.run("df", "--history").mustSucceed().out();
    assertTrue(history.contains("SSD USED") && history.contains("for the SSDs: none yet"), history);
    try (FileSystem nio =
        FileSystems.newFileSystem(URI.create("ashlar://" + cluster.address() + "/"), Map.of())) {
      assertNotEquals(Files.getFileStore(nio.getPath("/")), Files.getFileStore(nio.getPath("/d")));
    }
    assertTrue(cluster.run("server", "ok-to-stop").err().contains("too few SSDs"));
    assertTrue(cluster.run("policy", "set", "/d", "rs-2-2@ssd").err().contains("needs 4 SSDs"));

    cluster.run("policy", "set", "-r", "/d", "rs-2-1").mustSucceed();
    assertStoredOnSsds(false, inode);
    assertArrayEquals(content, read(inode));
  }

  @Test
  void moveThatCannotFitOnTheSsdsChangesNothing() throws IOException {
    long directory = fs.mkdir(Attr.ROOT, "large", 0755).inode();
    try (FileWriter writer = fs.stage(directory, "part", StageOptions.DEFAULT)) {
      var _ = writer.write(ByteBuffer.allocate(4 << 20));
      List<FileRange> ranges = Collections.nCopies(150, FileRange.whole(writer.commit()));
      var _ = fs.compose(ranges, directory, "f", StageOptions.DEFAULT, CommitOptions.DEFAULT);
    }
    for (String path : List.of("/large", "/large/f")) {
      String error = cluster.run("policy", "set", "-r", path, "mirror-3@ssd").err();
      assertEquals("rs-2-1", fs.lookup(directory, "f").policy());
      assertTrue(error.contains("--force"), error);
    }
  }

  private byte[] read(long inode) throws AshlarException {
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

  @ParameterizedTest
  @CsvSource({"'', true", "mirror-2@ssd, false"})
  void fsyncOfAMebibyteUsesAJournalUnlessItsFileIsOnSsds(String policy, boolean expected)
      throws IOException {
    byte[] content = new byte[10 << 20];
    new Random(2).nextBytes(content);
    AtomicBoolean journaled = new AtomicBoolean();
    try (InterceptedClient client = new InterceptedClient(ClientConfig.of(cluster.address()));
        FileHandle file =
            client.files().create(Attr.ROOT, "large fsyncs" + policy, 0644, true, policy)) {
      client.intercept((request, forward) -> {
        journaled.compareAndSet(false, request instanceof ReplicaRequest.AppendJournal);
        return forward.get();
      });
      for (int at = 0; at < content.length; at += 1 << 20) {
        client.files().append(file, ByteBuffer.wrap(content, at, 1 << 20));
        client.files().force(file);
      }
      assertEquals(expected, journaled.get());
      assertArrayEquals(content, read(file.inode()));
    }
  }

  @Test
  void journalsReturnToTheHardDisks() throws IOException {
    List<String> leaving =
        Arrays.stream(fs.admin().ssds().disks()).skip(1).mapToObj(DiskName::id).toList();
    leaving.forEach(disk -> cluster.run("disk", "fail", disk, "--force").mustSucceed());
    AtomicReference<JournalReply.JournalOpened> opened = new AtomicReference<>();
    try (InterceptedClient client = new InterceptedClient(ClientConfig.of(cluster.address()));
        FileHandle file = client.files().create(Attr.ROOT, "fallback", 0644, true, "")) {
      client.intercept((_, forward) ->
          forward
              .get()
              .thenApply(reply -> {
                if (reply.message() instanceof JournalReply.JournalOpened journal
                    && !journal.ssd()) {
                  opened.set(journal);
                }
                return reply;
              }));
      for (int i = 0; i < 300 && opened.get() == null; i++) {
        client.files().append(file, ByteBuffer.allocate(1));
        client.files().force(file);
      }
    }
    for (BlockPlace replica : opened.get().place().blocks()) {
      assertFalse(isSsd(replica));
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
