package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.Compactor;
import dev.ashlar.client.DataRange;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.testing.Seed;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Overwrites, holes, clones and compaction through the library, against real servers. */
@Tag("extended")
class MutableFilesTest {
  private static final int KIB = 1 << 10;
  private static final int MIB = 1 << 20;
  private static LocalCluster cluster;

  private final Random random = Seed.random();
  private InterceptedClient client;
  private AshlarFileSystem fs;

  @BeforeAll
  static void startCluster() throws IOException {
    cluster = LocalCluster.embedded(3, "rs-2-1");
  }

  @AfterAll
  static void stopCluster() throws IOException {
    cluster.close();
  }

  @BeforeEach
  void connect() throws IOException {
    client = new InterceptedClient(ClientConfig.of(cluster.address()).withMemoryBytes(16 * MIB));
    fs = client.files();
  }

  @AfterEach
  void removeFiles() throws IOException {
    try (var _ = client) {
      for (MasterReply.Entry entry : fs.stream(Attr.ROOT).toList()) {
        if (!entry.name().equals(".volumes")) {
          fs.unlink(Attr.ROOT, entry.name());
        }
      }
    }
  }

  private byte[] bytes(int length) {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    return bytes;
  }

  private FileHandle create(String name, String policy, byte[] content) throws IOException {
    FileHandle handle = fs.create(Attr.ROOT, name, 0644, true, policy);
    fs.append(handle, ByteBuffer.wrap(content));
    fs.fsync(handle);
    return handle;
  }

  private void overwrite(FileHandle handle, byte[] model, int offset, int length)
      throws IOException {
    System.arraycopy(bytes(length), 0, model, offset, length);
    fs.write(handle, offset, ByteBuffer.wrap(model, offset, length));
  }

  private byte[] read(FileHandle handle) throws IOException {
    ByteBuffer target = ByteBuffer.allocate((int) handle.size());
    Arrays.fill(target.array(), (byte) 7);
    fs.read(handle, 0, target);
    return target.array();
  }

  private byte[] committed(long inode) throws IOException {
    FileHandle handle = fs.open(inode, OpenMode.READ);
    try {
      return read(handle);
    } finally {
      fs.release(handle);
    }
  }

  private List<ExtentReply.Chunk> chunks(long inode) throws IOException {
    return fs.internal()
        .extents(
            new ExtentRequest.GetExtents(inode, ExtentCommand.LATEST, 0, Long.MAX_VALUE, 10_000, 0))
        .chunks();
  }

  private List<Long> chunkIds(long inode) throws IOException {
    return chunks(inode).stream().map(chunk -> chunk.place().chunk()).toList();
  }

  private long storedBytes(long inode) throws IOException {
    return chunks(inode).stream().mapToLong(chunk -> chunk.place().storedLength()).sum();
  }

  private void compact() throws IOException {
    new Compactor(fs).round(() -> true);
  }

  private static void fails(ErrorCode code, Executable call) {
    assertEquals(code, assertThrows(AshlarException.class, call).code());
  }

  @ParameterizedTest
  @ValueSource(strings = {"rs-2-1", "xor-2-1-16k-32k", "mirror-3-16k-48k"})
  void randomChangesMatchAModelAndAppearOnlyAtFsync(String policy) throws IOException {
    byte[] model = new byte[0];
    byte[] published = model;
    FileHandle handle = create("f", policy, model);
    for (int step = 0; step < 100; step++) {
      int offset = random.nextInt(300 * KIB);
      int length = 1 + random.nextInt(1 << random.nextInt(18));
      switch (random.nextInt(12)) {
        case 0 -> {
          fs.fsync(handle);
          published = model.clone();
        }
        case 1 -> {
          fs.truncate(handle, offset);
          model = Arrays.copyOf(model, offset);
          published = model.clone();
        }
        case 2 -> {
          int from = random.nextInt(model.length + 1);
          fs.cloneRange(handle.inode(), from, handle, offset, length);
          byte[] source = Arrays.copyOfRange(model, from, from + length);
          model = Arrays.copyOf(model, Math.max(model.length, offset + length));
          System.arraycopy(source, 0, model, offset, length);
          published = model.clone();
        }
        case 3, 4 -> {
          fs.punchHole(handle, offset, length);
          Arrays.fill(
              model,
              Math.min(offset, model.length),
              Math.min(offset + length, model.length),
              (byte) 0);
          assertEquals(List.of(), fs.dataRanges(handle, offset, length, 1));
        }
        case 5 -> compact();
        default -> {
          model = Arrays.copyOf(model, Math.max(model.length, offset + length));
          overwrite(handle, model, offset, length);
          assertEquals(
              List.of(new DataRange(offset, length)), fs.dataRanges(handle, offset, length, 1));
        }
      }
      assertArrayEquals(model, read(handle), "step " + step);
      assertArrayEquals(published, committed(handle.inode()), "step " + step);
    }
    fs.abort(handle);
    assertArrayEquals(published, committed(handle.inode()));
    fails(ErrorCode.INVALID, () -> fs.fsync(handle));
  }

  @Test
  void unsyncedWritesBeyondTheBufferStayInvisibleAndBounded() throws IOException {
    byte[] model = new byte[12 * MIB];
    FileHandle handle = create("f", "", new byte[0]);
    overwrite(handle, model, 0, model.length);
    // Each pass leaves a few live bytes in its chunk.
    for (int pass = 1; pass <= 16; pass++) {
      overwrite(handle, model, pass * 100, 4 * MIB);
    }
    assertArrayEquals(model, read(handle));
    assertEquals(0, fs.getattr(handle.inode()).size());
    fs.release(handle);
    assertArrayEquals(model, committed(handle.inode()));
    assertTrue(storedBytes(handle.inode()) <= 48 * MIB, "of 76 MiB written");
  }

  @Test
  void commitLargerThanOneCommandIsOneVersion() throws IOException {
    byte[] model = new byte[2 * ExtentCommand.MAX_EDITS + 100];
    FileHandle handle = create("f", "", new byte[0]);
    long version = fs.getattr(handle.inode()).version();
    for (int offset = 1; offset < model.length; offset += 2) {
      overwrite(handle, model, offset, 1);
    }
    assertEquals(version + 1, fs.fsync(handle).version());
    assertEquals(model.length / 2, fs.allocatedBytes(handle.inode()));
    long clone = fs.cloneFile(handle.inode(), Attr.ROOT, "clone", StageOptions.DEFAULT).inode();
    assertArrayEquals(model, committed(clone));
  }

  @Test
  @Tag("slow")
  void moreRangesThanOneCommitHoldsAreMergedOrRefused() throws IOException {
    byte[] model = bytes(2 * 240_000);
    FileHandle dense = create("dense", "", model);
    for (int offset = 0; offset < model.length; offset += 2) {
      overwrite(dense, model, offset, 1);
    }
    ByteBuffer start = ByteBuffer.allocate(8 * KIB);
    fs.read(dense, 0, start);
    assertArrayEquals(Arrays.copyOf(model, 8 * KIB), start.array());
    FileHandle sparse = create("sparse", "", new byte[0]);
    fails(
        ErrorCode.TOO_LARGE,
        () -> {
          for (long i = 0; i < ExtentCommand.MAX_ATOMIC_EDITS; i++) {
            fs.write(sparse, i * MIB, ByteBuffer.allocate(1));
          }
        });
    assertEquals(1, fs.truncate(sparse, 1).size());
  }

  @Test
  void smallFsyncCostsOneCommandAndOneRequestPerBlock() throws IOException {
    byte[] model = bytes(64 * KIB);
    FileHandle handle = create("f", "", model);
    List<String> requests = new CopyOnWriteArrayList<>();
    client.intercept((request, forward) -> {
      requests.add(request.getClass().getSimpleName());
      return forward.get();
    });
    overwrite(handle, model, 100, 4 * KIB);
    fs.fsync(handle);
    assertArrayEquals(model, read(handle));
    assertEquals(
        List.of("WriteBlock", "WriteBlock", "CommitFiles"),
        requests.stream()
            .filter(name -> !Set.of("Renew", "ReadBlock", "ReadBlocks").contains(name))
            .toList());
  }

  @Test
  void readsAndWritesProceedDuringACommit() throws IOException {
    byte[] model = bytes(64 * KIB);
    FileHandle handle = create("f", "", model);
    overwrite(handle, model, 100, 1000);
    byte[] synced = model.clone();
    client.once(
        CommitFiles.class,
        (_, forward) ->
            assertDoesNotThrow(() -> {
              overwrite(handle, model, 0, 2000);
              assertArrayEquals(model, read(handle));
              return forward.get();
            }));
    fs.fsync(handle);
    assertArrayEquals(synced, committed(handle.inode()));
    fs.release(handle);
    assertArrayEquals(model, committed(handle.inode()));
  }

  @Test
  void concurrentReadsNeverSeePartOfAWrite() throws Exception {
    int block = 100 * KIB;
    FileHandle handle = create("f", "xor-2-1-16k-32k", new byte[2 * block]);
    List<Callable<Integer>> workers = new ArrayList<>();
    for (int i = 0; i < 6; i++) {
      Random own = new Random(random.nextLong());
      workers.add(() -> {
        byte[] bytes = new byte[block];
        for (int step = 0; step < 30; step++) {
          Arrays.fill(bytes, (byte) own.nextInt());
          fs.write(handle, (long) own.nextInt(2) * block, ByteBuffer.wrap(bytes));
          if (own.nextBoolean()) {
            fs.fsync(handle);
          }
          fs.read(handle, (long) own.nextInt(2) * block, ByteBuffer.wrap(bytes));
          assertEquals(-1, Arrays.mismatch(bytes, 0, block - 1, bytes, 1, block));
        }
        return 0;
      });
    }
    try (ExecutorService threads = Executors.newCachedThreadPool()) {
      for (Future<Integer> worker : threads.invokeAll(workers)) {
        worker.get();
      }
    }
    byte[] last = read(handle);
    fs.release(handle);
    assertArrayEquals(last, committed(handle.inode()));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void commitOfUnknownOutcomeIsSettledByTheNextFsync(boolean applied) throws IOException {
    byte[] model = bytes(64 * KIB);
    FileHandle handle = create("f", "", model);
    long version = fs.getattr(handle.inode()).version();
    overwrite(handle, model, 100, 1000);
    client.once(
        CommitFiles.class,
        (_, forward) -> {
          if (applied) {
            forward.get().join().close();
          }
          return InterceptedClient.failure(ErrorCode.INTERNAL, "the answer was lost");
        });
    fails(ErrorCode.INTERNAL, () -> fs.fsync(handle));
    overwrite(handle, model, 600, 1000);
    assertEquals(version + 2, fs.fsync(handle).version());
    assertArrayEquals(model, read(handle));
    assertArrayEquals(model, committed(handle.inode()));
  }

  @Test
  void chunkRejectedAtCommitIsWrittenAgain() throws IOException {
    List<CommittedChunk> rejected = new ArrayList<>();
    client.once(
        CommitFiles.class,
        (request, _) -> {
          rejected.addAll(((CommitFiles) request).chunks());
          return CompletableFuture.failedFuture(
              new AshlarException(
                  ErrorCode.CONFLICT,
                  "Too few good blocks",
                  ErrorReason.CHUNK_REJECTED,
                  Long.toString(rejected.getFirst().index())));
        });
    byte[] model = bytes(200 * KIB);
    long inode = create("f", "", model).inode();
    assertArrayEquals(model, committed(inode));
    assertFalse(chunkIds(inode).contains(rejected.getFirst().chunk()));
  }

  @Test
  void invalidRangesLeaveTheHandleUsable() throws IOException {
    FileHandle handle = create("f", "", bytes(10));
    fails(ErrorCode.INVALID, () -> fs.write(handle, -1, ByteBuffer.allocate(1)));
    fails(ErrorCode.TOO_LARGE, () -> fs.write(handle, Long.MAX_VALUE, ByteBuffer.allocate(9)));
    fails(ErrorCode.INVALID, () -> fs.punchHole(handle, 0, -1));
    fails(ErrorCode.INVALID, () -> fs.truncate(handle, -1));
    fails(ErrorCode.TOO_LARGE, () -> fs.truncate(handle, Long.MAX_VALUE));
    fails(ErrorCode.IS_DIRECTORY, () -> fs.cloneRange(Attr.ROOT, 0, handle, 0, 1));
    fs.append(handle, ByteBuffer.allocate(1));
    fs.internal().checkLease(handle);
    assertEquals(11, fs.fsync(handle).size());
  }

  @Test
  void idleHandlesReleaseTheirBuffers() throws IOException {
    byte[] content = bytes(3 * MIB);
    List<FileHandle> handles = new ArrayList<>();
    for (int i = 0; i < 7; i++) {
      handles.add(create("f" + i, "", new byte[0]));
      fs.append(handles.getLast(), ByteBuffer.wrap(content));
    }
    for (FileHandle handle : handles) {
      fs.release(handle);
      assertArrayEquals(content, committed(handle.inode()));
    }
  }

  @Test
  void readerFinishesItsVersionAfterOverwriteAndUnlink() throws IOException {
    byte[] before = bytes(40 * 16 * KIB);
    FileHandle writing = create("f", "mirror-2-16k-16k", before);
    FileHandle reading = fs.open(writing.inode(), OpenMode.READ);
    overwrite(writing, before.clone(), 400 * KIB, 100 * KIB);
    fs.release(writing);
    fs.unlink(Attr.ROOT, "f");
    assertArrayEquals(before, read(reading));
  }

  @Test
  void holesAndSharingSurviveReencoding() throws IOException {
    byte[] data = bytes(100 * KIB);
    Attr file;
    try (FileWriter writer = fs.stage(Attr.ROOT, "f", StageOptions.DEFAULT.withModified(5))) {
      for (int i = 0; i < 2; i++) {
        writer.write(ByteBuffer.wrap(data));
        writer.skip(MIB - data.length);
      }
      file = writer.commit();
    }
    long clone = fs.cloneFile(file.inode(), Attr.ROOT, "clone", StageOptions.DEFAULT).inode();
    List<Long> left = new ArrayList<>();
    fs.reencode(List.of(file.inode(), clone), "mirror-2", (done, total) -> left.add(total - done));
    assertEquals(0, left.getLast());
    assertEquals(chunkIds(file.inode()), chunkIds(clone));
    assertEquals(
        List.of("mirror-2"), chunks(clone).stream().map(ExtentReply.Chunk::policy).toList());
    assertEquals(2L * data.length, storedBytes(clone));
    byte[] model = Arrays.copyOf(data, 2 * MIB);
    System.arraycopy(data, 0, model, MIB, data.length);
    assertArrayEquals(model, committed(clone));
    try (FileReader reader = fs.reader(file.inode())) {
      assertEquals(5, reader.attr().modifiedNs());
      assertEquals(
          List.of(new DataRange(0, data.length), new DataRange(MIB, data.length)),
          reader.dataRanges(0, Long.MAX_VALUE, 9));
    }
  }

  @Test
  void compactionMergesExtentsFreesDeadBytesAndKeepsAConcurrentWrite() throws IOException {
    byte[] model = bytes(MIB);
    FileHandle handle = create("f", "", model);
    for (int i = 0; i < 50; i++) {
      overwrite(handle, model, i * 20 * KIB, KIB);
    }
    fs.fsync(handle);
    client.once(
        ExtentCommand.Relocate.class,
        (_, forward) ->
            assertDoesNotThrow(() -> {
              overwrite(handle, model, 0, 100);
              fs.fsync(handle);
              return forward.get();
            }));
    compact();
    assertTrue(fs.internal().usage(handle.inode()).usage().extents() <= 2);
    FileHandle neighbor = create("neighbor", "", bytes(100 * KIB));
    fs.truncate(neighbor, KIB);
    fs.truncate(handle, 100 * KIB);
    Await.until(
        "the truncated bytes are reclaimed",
        Duration.ofMinutes(1),
        () -> {
          compact();
          // The new chunk may also hold bytes of other sparse chunks, but is at least half live.
          return storedBytes(handle.inode()) <= 2 * 100 * KIB;
        });
    assertArrayEquals(Arrays.copyOf(model, 100 * KIB), committed(handle.inode()));
    assertArrayEquals(Arrays.copyOf(model, 100 * KIB), read(handle));
  }

  @Test
  void relocationKeepsARangeWhoseStartIsDeadAfterAFailedRead() throws IOException {
    byte[] model = bytes(100 * KIB);
    FileHandle handle = create("f", "", model);
    fs.release(handle);
    AtomicBoolean refreshed = new AtomicBoolean();
    client.intercept((request, forward) -> {
      if (request instanceof ChunkRequest.ReadBlock && !refreshed.get()) {
        return InterceptedClient.failure(ErrorCode.BAD_TOKEN, "expired");
      }
      if (request instanceof ExtentRequest.GetLiveRanges && !refreshed.getAndSet(true)) {
        var rest = List.of(new ExtentReply.Range(KIB, model.length - KIB));
        return forward
            .get()
            .thenApply(reply ->
                new RpcReply(
                    new ExtentReply.LiveRanges(
                        ((ExtentReply.LiveRanges) reply.message()).chunk(), rest),
                    reply.payload()));
      }
      return forward.get();
    });
    fs.reencode(handle.inode(), "mirror-3", (_, _) -> {});
    assertTrue(refreshed.get());
    assertArrayEquals(model, committed(handle.inode()));
  }

  /** The reads cover buffered, uploaded and committed data, holes, and offsets past the end. */
  @ParameterizedTest
  @ValueSource(strings = {"", "UNSUPPORTED_VERSION", "UNAVAILABLE"})
  void scatteredRangesAreReadInBatches(String firstBatchFails) throws IOException {
    byte[] model = bytes(3 * MIB);
    FileHandle handle = create("scattered" + firstBatchFails, "", model);
    fs.punchHole(handle, MIB, 100 * KIB);
    Arrays.fill(model, MIB, MIB + 100 * KIB, (byte) 0);
    fs.fsync(handle);
    byte[] before = model.clone();
    for (int i = 1; i <= 60; i++) {
      overwrite(handle, model, random.nextInt(2 * MIB), 3001);
      if (i == 30) {
        handle.startUpload();
      }
    }
    long[] offsets =
        LongStream.concat(
                random.longs(200, 0, model.length),
                LongStream.of(model.length - 9, model.length + 9))
            .toArray();
    List<Object> requests = new CopyOnWriteArrayList<>();
    AtomicBoolean fails = new AtomicBoolean(!firstBatchFails.isEmpty());
    client.intercept((request, forward) -> {
      requests.add(request);
      return request instanceof ChunkRequest.ReadBlocks && fails.getAndSet(false)
          ? InterceptedClient.failure(ErrorCode.valueOf(firstBatchFails), "not now")
          : forward.get();
    });
    try (FileReader reader = fs.reader(handle.inode())) {
      for (byte[] expected : List.of(model, before)) {
        ByteBuffer[] targets =
            Stream.generate(() -> ByteBuffer.allocate(4 * KIB))
                .limit(offsets.length)
                .toArray(ByteBuffer[]::new);
        if (expected == model) {
          fs.read(handle, offsets, targets);
        } else {
          reader.read(offsets, targets);
        }
        for (int i = 0; i < offsets.length; i++) {
          int from = (int) Math.min(offsets[i], expected.length);
          assertEquals(
              ByteBuffer.wrap(expected, from, Math.min(4 * KIB, expected.length - from)),
              targets[i].flip());
        }
      }
    }
    long reads =
        requests.stream()
            .filter(request ->
                request instanceof ChunkRequest.ReadBlock
                    || request instanceof ChunkRequest.ReadBlocks)
            .count();
    assertTrue(reads < offsets.length, reads + " requests for twice " + offsets.length + " ranges");
    fs.release(handle);
  }

  @Test
  void compactionFetchesInterleavedExtentsWithFewRequests() throws IOException {
    byte[] model = bytes(6 * MIB);
    FileHandle handle = create("f", "", model);
    for (int i = 1; i <= 600; i++) {
      overwrite(handle, model, random.nextInt(5 * MIB), i % 100 == 0 ? 40 * KIB : 3001);
      if (i % 200 == 0) {
        fs.fsync(handle);
      }
    }
    long extents = fs.internal().usage(handle.inode()).usage().extents();
    List<String> requests = new CopyOnWriteArrayList<>();
    client.intercept((request, forward) -> {
      requests.add(request.getClass().getSimpleName());
      return forward.get();
    });
    compact();
    long reads = requests.stream().filter(name -> name.startsWith("ReadBlock")).count();
    assertTrue(reads < extents / 4, reads + " requests for " + extents + " extents");
    assertEquals(1, fs.internal().usage(handle.inode()).usage().extents());
    assertArrayEquals(model, committed(handle.inode()));
  }

  @Test
  void compactionOfDivergedClonesTerminates() throws IOException {
    byte[] before = bytes(MIB);
    byte[] model = before.clone();
    FileHandle handle = create("f", "", model);
    long clone = fs.cloneFile(handle.inode(), Attr.ROOT, "clone", StageOptions.DEFAULT).inode();
    for (int i = 0; i < 50; i++) {
      overwrite(handle, model, i * 20 * KIB, KIB);
    }
    fs.release(handle);
    Compactor compactor = new Compactor(fs);
    for (int round = 0; compactor.round(() -> true) > 0; round++) {
      assertTrue(round < 5, "still compacting");
    }
    assertArrayEquals(before, committed(clone));
    assertArrayEquals(model, committed(handle.inode()));
    assertFalse(Collections.disjoint(chunkIds(clone), chunkIds(handle.inode())));
  }
}
