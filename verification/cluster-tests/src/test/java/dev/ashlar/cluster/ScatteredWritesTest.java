package dev.ashlar.cluster;

import static dev.ashlar.cluster.AddedSeams.CLIENT_ALLOWANCE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.Compactor;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenFile;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.testing.Seed;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The work that scattered writes cause, and who merges their extents. */
@Tag("extended")
class ScatteredWritesTest {
  private static final int PAGE = 512;

  /** The seams that any file may have. */
  private static final int FILE_LIMIT = 2_048;

  @TempDir static Path clusterDir;
  private static InProcessCluster cluster;
  private static AshlarFileSystem other;
  private static int files;

  private final Random random = Seed.random();
  private final List<Object> requests = new CopyOnWriteArrayList<>();
  private volatile InterceptedClient.Interceptor relocations = InterceptedClient.Interceptor.NONE;

  private volatile long addedSeams;

  private InterceptedClient client;
  private AshlarFileSystem fs;
  private byte[] model;
  private long inode;

  @BeforeAll
  static void start() throws IOException {
    cluster = new InProcessCluster(clusterDir, 1, 3);
    cluster.start();
    other = cluster.connect();
  }

  @AfterAll
  static void stop() {
    other.close();
    cluster.close();
  }

  @BeforeEach
  void connect() throws IOException {
    client = new InterceptedClient(ClientConfig.of(cluster.address()));
    fs = client.files();
    client.intercept(this::intercept);
  }

  @AfterEach
  void removeFile() throws IOException {
    client.close();
    other.unlink(Attr.ROOT, "f" + files);
  }

  private CompletableFuture<RpcReply> intercept(
      Object request, Supplier<CompletableFuture<RpcReply>> forward) {
    requests.add(request);
    return (request instanceof ExtentCommand.Relocate ? relocations : new AddedSeams(addedSeams))
        .intercept(request, forward);
  }

  private void create(int pages, String policy) throws IOException {
    model = new byte[pages * PAGE];
    random.nextBytes(model);
    try (FileHandle file = other.create(Attr.ROOT, "f" + ++files, 0644, true, policy)) {
      other.append(file, ByteBuffer.wrap(model));
      inode = other.fsync(file).inode();
    }
  }

  private interface Writer {
    int write(long offset, ByteBuffer bytes) throws IOException;
  }

  private Writer writer(FileHandle file) {
    return (offset, bytes) -> fs.write(file, offset, bytes);
  }

  /** Changes every other page, which adds two seams for each. */
  private void scatter(Writer writer, int firstPage, int count) throws IOException {
    for (int i = 0; i < count; i++) {
      int offset = (firstPage + 2 * i) * PAGE;
      model[offset]++;
      assertEquals(PAGE, writer.write(offset, ByteBuffer.wrap(model, offset, PAGE)));
    }
  }

  private static byte[] content(long inode) throws IOException {
    try (FileHandle file = other.open(inode, OpenMode.READ)) {
      ByteBuffer bytes = ByteBuffer.allocate((int) file.size());
      other.read(file, 0, bytes);
      return bytes.array();
    }
  }

  private long seams() throws IOException {
    return other.internal().usage(inode).usage().seams();
  }

  /** A request that was repeated counts once. */
  private <T> List<T> sent(Class<T> type) {
    return requests.stream().filter(type::isInstance).map(type::cast).distinct().toList();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void fsyncAndCloseCopyNothingAndTheClusterMergesLater(boolean shared) throws IOException {
    create(4_000, "rs-2-1");
    if (shared) {
      try (PosixFileSystem posix = new PosixFileSystem(fs);
          OpenFile file = posix.open(inode, OpenMode.WRITE)) {
        scatter(file::write, 0, 1_500);
        file.force();
        scatter(file::write, 3_000, 500);
      }
    } else {
      FileHandle file = fs.open(inode, OpenMode.WRITE);
      scatter(writer(file), 0, 1_500);
      fs.fsync(file);
      scatter(writer(file), 3_000, 500);
      fs.release(file);
    }
    assertEquals(0, sent(ExtentCommand.Relocate.class).size());
    assertEquals(0, sent(ChunkRequest.ReadBlock.class).size());
    assertEquals(0, sent(ChunkRequest.ReadBlocks.class).size());

    new Compactor(other).round(() -> true);
    assertEquals(0, seams());
    assertArrayEquals(model, content(inode));
  }

  @Test
  void fsyncReadAndCloseDoNotWaitForAMerge() throws Exception {
    create(5_000, "rs-2-1");
    addedSeams = CLIENT_ALLOWANCE;
    CompletableFuture<Boolean> merging = new CompletableFuture<>();
    CompletableFuture<Boolean> released = new CompletableFuture<>();
    relocations =
        (_, forward) -> {
          merging.complete(true);
          return released.thenCompose(_ -> forward.get());
        };
    FileHandle file = fs.open(inode, OpenMode.WRITE);
    scatter(writer(file), 1_000, 2_000);
    fs.fsync(file);
    scatter(writer(file), 1_001, 256);
    merging.get(1, TimeUnit.MINUTES);

    fs.fsync(file);
    ByteBuffer read = ByteBuffer.allocate(model.length);
    fs.read(file, 0, read);
    assertArrayEquals(model, read.array());
    scatter(writer(file), 0, 100);
    fs.release(file);
    released.complete(true);

    Await.until("the merge has ended", Duration.ofMinutes(1), () -> seams() < 1_000);
    assertArrayEquals(model, content(inode));
  }

  /** Without merging, the file would get 12,000 seams. */
  @Test
  void writerBeyondTheAllowanceKeepsItsSeamsBounded() throws IOException {
    create(12_000, "rs-2-1");
    byte[] before = model.clone();
    other.snapshots().create(Attr.ROOT, "before");
    addedSeams = CLIENT_ALLOWANCE;
    for (int page = 0; page < 12_000; page += 400) {
      try (FileHandle file = fs.open(inode, OpenMode.WRITE)) {
        scatter(writer(file), page, 200);
        fs.fsync(file);
      }
      assertTrue(seams() < 3 * FILE_LIMIT, seams() + " seams at page " + page);
    }
    long moves = sent(ExtentCommand.Relocate.class).stream().mapToLong(r -> r.moves().size()).sum();
    assertTrue(moves < 2 * 12_000, moves + " moves");
    assertArrayEquals(model, content(inode));
    assertArrayEquals(
        before, content(other.resolve("/.snapshots/before/f" + files).attr().inode()));
    other.snapshots().delete(Attr.ROOT, "before");
  }

  @Test
  void writerThatNeverCommitsMergesWhatEarlierWritersHaveLeft() throws Exception {
    create(4_000, "rs-2-1");
    try (FileHandle file = other.open(inode, OpenMode.WRITE)) {
      scatter((offset, bytes) -> other.write(file, offset, bytes), 0, 2_000);
      other.fsync(file);
    }
    addedSeams = CLIENT_ALLOWANCE;
    try (FileHandle file = fs.open(inode, OpenMode.WRITE)) {
      Await.until(
          "the writer has merged extents",
          Duration.ofMinutes(1),
          () -> {
            scatter(writer(file), 0, 300);
            return !sent(ExtentCommand.Relocate.class).isEmpty();
          });
    }
  }

  @Test
  void mergeWithoutSpaceFailsNoWriteAndIsNotRepeatedAtOnce() throws IOException {
    create(6_000, "rs-2-1");
    addedSeams = CLIENT_ALLOWANCE;
    relocations = (_, _) -> InterceptedClient.failure(ErrorCode.NO_SPACE, "full");
    try (FileHandle file = fs.open(inode, OpenMode.WRITE)) {
      scatter(writer(file), 0, 3_000);
      for (int round = 0; round < 3; round++) {
        fs.fsync(file);
        scatter(writer(file), 0, 600);
      }
      fs.fsync(file);
    }
    assertEquals(1, sent(ExtentCommand.Relocate.class).size());
    assertArrayEquals(model, content(inode));
  }

  @Test
  void oneStepListsOnlyAPartOfALargeFile() throws Exception {
    create(1, "rs-2-1");
    try (FileHandle file = fs.open(inode, OpenMode.WRITE)) {
      for (int i = 0; i < 20_000; i++) {
        fs.write(file, PAGE + 2L * i, ByteBuffer.allocate(1)); // holes keep these apart
      }
      addedSeams = 2 * CLIENT_ALLOWANCE;
      fs.fsync(file);
      for (int i = 0; i < 2 * 256; i++) { // the last starts the second step, after the first
        fs.write(file, 0, ByteBuffer.allocate(1));
      }
      Await.until(
          "a step has run",
          Duration.ofMinutes(1),
          () -> sent(ExtentRequest.GetExtents.class).size() >= 8);
      int pages = sent(ExtentRequest.GetExtents.class).size();
      assertTrue(pages <= 2 * 8, pages + " pages");
    }
  }

  @Test
  void clusterMergesWhatWasWrittenBehindAnUnfinishedPass() throws IOException {
    create(400, "mirror-2-16k-32k");
    FileHandle file = fs.open(inode, OpenMode.WRITE);
    scatter(writer(file), 0, 200);
    fs.fsync(file);
    Compactor compactor = new Compactor(other);
    long fragmented = seams();
    compactor.round(() -> assertDoesNotThrow(this::seams) == fragmented);
    assertTrue(seams() > 100, "the round has ended inside the file");

    scatter(writer(file), 0, 30);
    fs.release(file);
    for (int round = 0; round < 2; round++) {
      compactor.round(() -> true);
    }
    assertEquals(model.length / (32 << 10), seams());
    assertArrayEquals(model, content(inode));
  }
}
