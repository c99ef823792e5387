package dev.ashlar.client;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcSender;
import dev.ashlar.testing.Seed;
import java.io.IOException;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests appends and truncations on a cluster from before extents, whose files consist of fixed
 * chunks.
 */
class AppendTest {
  private static byte[] join(byte[] a, byte[] b) {
    byte[] joined = Arrays.copyOf(a, a.length + b.length);
    System.arraycopy(b, 0, joined, a.length, b.length);
    return joined;
  }

  private static byte[] read(AshlarFileSystem fs, FileHandle handle, int size) throws IOException {
    ByteBuffer target = ByteBuffer.allocate(size + 1);
    int count = fs.read(handle, 0, target);
    return Arrays.copyOf(target.array(), Math.max(0, count));
  }

  /** The size of a commit that failed must not be published later without its chunks. */
  @Test
  void afterAFailedCommitNothingMoreIsPublished() throws Exception {
    Policy policy = Policy.parse("xor-2-1-16k");
    try (FakeCluster cluster = FakeCluster.withoutExtents(3, policy);
        AshlarFileSystem fs = cluster.connect()) {
      byte[] before = FakeCluster.bytes(1, 1000);
      FileHandle handle = fs.create(Attr.ROOT, "f", 0644, true, "");
      fs.append(handle, ByteBuffer.wrap(before));
      assertEquals(1000, fs.fsync(handle).size());
      fs.append(handle, ByteBuffer.wrap(FakeCluster.bytes(2, 500)));
      failNextCommit(cluster);
      assertThrows(AshlarException.class, () -> fs.fsync(handle));
      assertThrows(AshlarException.class, () -> fs.fsync(handle));
      assertThrows(AshlarException.class, () -> fs.append(handle, ByteBuffer.allocate(1)));
      assertThrows(AshlarException.class, () -> fs.release(handle));
      assertArrayEquals(before, FakeCluster.get(fs, handle.inode()));
      FileHandle again = fs.open(handle.inode(), OpenMode.APPEND);
      assertEquals(1000, again.size());
      fs.release(again);

      try (FileWriter staged =
          fs.stage(Attr.ROOT, "g", StageOptions.DEFAULT.withExpectedSize(1 << 20))) {
        staged.write(ByteBuffer.wrap(before));
        failNextCommit(cluster);
        assertThrows(AshlarException.class, staged::commit);
        assertThrows(AshlarException.class, staged::commit);
      }
      assertThrows(AshlarException.class, () -> fs.lookup(Attr.ROOT, "g"));
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  /**
   * Memory runs out while a stripe is reloaded, committed or sealed. The incomplete state must
   * never be published.
   */
  @ParameterizedTest
  @ValueSource(ints = {1000, 200_000}) // in a pack, and in a chunk of its own
  void writerOutOfMemoryPublishesNothing(int size) throws Exception {
    Policy policy = Policy.parse("xor-2-1-16k");
    AtomicReference<Predicate<Message>> noMemoryFor = new AtomicReference<>(message -> false);
    try (FakeCluster cluster = FakeCluster.withoutExtents(3, policy);
        RpcClient toMasters = new RpcClient("to-masters", Role.MASTER);
        RpcClient toServers = new RpcClient("to-servers", Role.CHUNK_SERVER);
        AshlarFileSystem fs =
            AshlarFileSystem.connect(
                cluster.config().withPacking(128 << 10, 1),
                RealWorld.INSTANCE,
                failing(toMasters, noMemoryFor),
                failing(toServers, noMemoryFor))) {
      byte[] before = FakeCluster.bytes(1, size);
      long inode = FakeCluster.put(fs, "f", before).inode();
      ByteBuffer more = ByteBuffer.wrap(FakeCluster.bytes(2, 500));

      FileHandle filling = fs.open(inode, OpenMode.APPEND);
      noMemoryFor.set(message -> message instanceof MasterRequest.GetLayout);
      assertThrows(OutOfMemoryError.class, () -> fs.append(filling, more.duplicate()));
      noMemoryFor.set(message -> false);
      assertThrows(AshlarException.class, () -> fs.release(filling));
      assertArrayEquals(before, FakeCluster.get(fs, inode));

      FileHandle committing = fs.open(inode, OpenMode.APPEND);
      fs.append(committing, more.duplicate());
      noMemoryFor.set(message ->
          message instanceof MasterRequest.Submit s && s.command() instanceof Command.Commit);
      assertThrows(OutOfMemoryError.class, () -> fs.fsync(committing));
      noMemoryFor.set(message -> false);
      assertThrows(AshlarException.class, () -> fs.release(committing));
      assertArrayEquals(before, FakeCluster.get(fs, inode));

      FileHandle sealing = fs.open(inode, OpenMode.APPEND);
      fs.append(sealing, more.duplicate());
      noMemoryFor.set(message -> message instanceof ChunkRequest);
      assertThrows(OutOfMemoryError.class, () -> fs.release(sealing));
      noMemoryFor.set(message -> false);
      assertArrayEquals(before, FakeCluster.get(fs, inode));
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  private static RpcSender failing(RpcSender sender, AtomicReference<Predicate<Message>> when) {
    return (address, message, payload, timeout) -> {
      if (when.get().test(message)) {
        if (payload != null) {
          payload.release();
        }
        throw new OutOfMemoryError("simulated");
      }
      return sender.send(address, message, payload, timeout);
    };
  }

  /**
   * The truncation succeeded but its reply was lost, so the writer must not append at the old end.
   */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void afterATruncationOfUnknownOutcomeNothingIsAppended(boolean appended) throws Exception {
    Policy policy = Policy.parse("xor-2-1-16k");
    try (FakeCluster cluster = FakeCluster.withoutExtents(3, policy);
        AshlarFileSystem fs = cluster.connect()) {
      long inode = FakeCluster.put(fs, "f", FakeCluster.bytes(1, 1000)).inode();
      FileHandle handle = fs.open(inode, OpenMode.APPEND);
      if (appended) {
        fs.append(handle, ByteBuffer.wrap(FakeCluster.bytes(2, 500)));
        fs.fsync(handle);
      }
      cluster.masterFault =
          request ->
              request instanceof MasterRequest.Submit s && s.command() instanceof Command.Truncate
                  ? applyAndFail(cluster, request)
                  : null;
      assertThrows(AshlarException.class, () -> fs.truncate(handle, 0));
      assertEquals(0, fs.getattr(inode).size());

      ByteBuffer more = ByteBuffer.wrap(FakeCluster.bytes(3, 10));
      assertThrows(AshlarException.class, () -> fs.append(handle, more.duplicate()));
      fs.release(handle);
      assertEquals(0, fs.getattr(inode).size());
      FileHandle again = fs.open(inode, OpenMode.APPEND);
      fs.append(again, more.duplicate());
      fs.release(again);
      assertArrayEquals(more.array(), FakeCluster.get(fs, inode));
    }
  }

  /** Applies the request, and returns an error that hides its success. */
  private static AshlarException applyAndFail(FakeCluster cluster, MasterRequest request) {
    try {
      cluster.state.answer(request);
      return new AshlarException(ErrorCode.INTERNAL, "something failed after that");
    } catch (AshlarException e) {
      return e;
    }
  }

  private static void failNextCommit(FakeCluster cluster) {
    AtomicBoolean failed = new AtomicBoolean();
    cluster.masterFault =
        request ->
            request instanceof MasterRequest.Submit s
                    && s.command() instanceof Command.Commit
                    && failed.compareAndSet(false, true)
                ? new AshlarException(ErrorCode.CONFLICT, "blocks were lost meanwhile")
                : null;
  }

  @ParameterizedTest
  @ValueSource(strings = {"rs-3-2-16k", "xor-2-1-32k", "mirror-2-16k", "rs-6-3-16k"})
  void appendsTruncationsAndReopeningKeepTheBytes(String text) throws Exception {
    Policy policy = Policy.parse(text);
    long seed = Seed.value();
    System.out.println("seed " + seed + " policy " + text);
    Random random = new Random(seed);
    try (FakeCluster cluster = FakeCluster.withoutExtents(policy.width() + 1, policy);
        AshlarFileSystem fs = cluster.connect()) {
      byte[] model = new byte[0];
      FileHandle handle = fs.create(Attr.ROOT, "f", 0644, true, "");
      for (int step = 0; step < 120; step++) {
        switch (random.nextInt(8)) {
          case 0 -> assertEquals(model.length, fs.fsync(handle).size());
          case 1 -> {
            fs.release(handle);
            assertArrayEquals(model, FakeCluster.get(fs, handle.inode()), "step " + step);
            handle = fs.open(handle.inode(), OpenMode.APPEND);
          }
          case 2 -> {
            int size = random.nextInt(model.length + 1 + policy.stripeBytes());
            fs.truncate(handle, size);
            model = Arrays.copyOf(model, size);
          }
          case 3 -> assertArrayEquals(model, read(fs, handle, model.length), "step " + step);
          default -> {
            int length =
                switch (random.nextInt(4)) {
                  case 0 -> random.nextInt(100);
                  case 1 -> policy.stripeBytes() - model.length % policy.stripeBytes();
                  case 2 -> random.nextInt(policy.cellBytes());
                  default -> random.nextInt(3 * policy.stripeBytes());
                };
            byte[] more = FakeCluster.bytes(random.nextLong(), length);
            assertEquals(length, fs.write(handle, model.length, ByteBuffer.wrap(more)));
            model = join(model, more);
          }
        }
      }
      fs.release(handle);
      assertArrayEquals(model, FakeCluster.get(fs, handle.inode()));
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  @Test
  @Tag("extended")
  void appendsCrossChunks() throws Exception {
    Policy policy = Policy.parse("mirror-2-16k");
    try (FakeCluster cluster = FakeCluster.withoutExtents(3, policy);
        AshlarFileSystem fs = cluster.connect()) {
      byte[] model = FakeCluster.bytes(1, (int) policy.chunkBytes() - 5000);
      Attr attr = FakeCluster.put(fs, "f", model);
      FileHandle handle = fs.open(attr.inode(), OpenMode.APPEND);
      for (int i = 0; i < 3; i++) {
        byte[] more = FakeCluster.bytes(i, 3000);
        fs.append(handle, ByteBuffer.wrap(more));
        fs.fsync(handle);
        model = join(model, more);
      }
      byte[] more = FakeCluster.bytes(5, (int) policy.chunkBytes() + 1);
      fs.append(handle, ByteBuffer.wrap(more));
      fs.release(handle);
      assertArrayEquals(join(model, more), FakeCluster.get(fs, attr.inode()));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void appendRewritesTheChunkAfterAServerLoss(boolean dead) throws Exception {
    Policy policy = Policy.parse("rs-3-2-16k");
    try (FakeCluster cluster = FakeCluster.withoutExtents(policy.width() + 1, policy);
        AshlarFileSystem fs = cluster.connect()) {
      byte[] model = FakeCluster.bytes(1, 7 * policy.stripeBytes() + 123);
      Attr attr = FakeCluster.put(fs, "f", model);
      if (dead) {
        cluster.servers.get(1).die();
      } else {
        FakeChunkServer victim = cluster.servers.get(1);
        victim.keys().forEach(victim::drop);
      }
      FileHandle handle = fs.open(attr.inode(), OpenMode.APPEND);
      for (int i = 0; i < 4; i++) {
        byte[] more = FakeCluster.bytes(i, 30_000);
        fs.append(handle, ByteBuffer.wrap(more));
        model = join(model, more);
        fs.fsync(handle);
        assertArrayEquals(model, FakeCluster.get(fs, attr.inode()));
      }
      fs.release(handle);
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  @Test
  void onlyTheEndCanBeWritten() throws Exception {
    Policy policy = Policy.parse("xor-2-1-16k");
    try (FakeCluster cluster = FakeCluster.withoutExtents(3, policy);
        AshlarFileSystem fs = cluster.connect()) {
      FileHandle handle = fs.create(Attr.ROOT, "f", 0644, true, "");
      fs.append(handle, ByteBuffer.wrap(new byte[10]));
      AshlarException e =
          assertThrows(
              AshlarException.class, () -> fs.write(handle, 5, ByteBuffer.wrap(new byte[1])));
      assertEquals(ErrorCode.INVALID, e.code());
      assertEquals(
          ErrorCode.LEASE_LOST,
          assertThrows(AshlarException.class, () -> fs.open(handle.inode(), OpenMode.WRITE))
              .code());
      fs.release(handle);
      FileHandle reading = fs.open(handle.inode(), OpenMode.READ);
      assertEquals(
          ErrorCode.PERMISSION,
          assertThrows(
                  AshlarException.class, () -> fs.append(reading, ByteBuffer.wrap(new byte[1])))
              .code());
      fs.release(reading);
    }
  }

  /** The result must neither mix two versions nor repeat bytes. */
  @Test
  void readRestartsAfterAVersionChange() throws Exception {
    Policy policy = Policy.parse("mirror-2-16k-64k");
    try (FakeCluster cluster = FakeCluster.withoutExtents(2, policy);
        AshlarFileSystem fs = cluster.connect()) {
      byte[] before = FakeCluster.bytes(1, (int) policy.chunkBytes() + 1000);
      long inode = FakeCluster.put(fs, "f", before).inode();
      FileHandle reading = fs.open(inode, OpenMode.READ);
      FileHandle appending = fs.open(inode, OpenMode.APPEND);
      byte[] more = FakeCluster.bytes(2, 5000);
      fs.append(appending, ByteBuffer.wrap(more));
      fs.release(appending);
      cluster.servers.forEach(AppendTest::dropOldVersions);

      byte[] now = join(before, more);
      ByteBuffer target = ByteBuffer.allocate(7 + now.length).position(7);
      cluster.servers.forEach(s -> s.fault(FakeChunkServer.Fault.STALL_GONE));
      CompletableFuture<Integer> read =
          CompletableFuture.supplyAsync(
              () -> assertDoesNotThrow(() -> fs.read(reading, 100, target)));
      FakeCluster.await(
          "bytes of the first version",
          () -> {
            VarHandle.acquireFence();
            return target.position() > 7;
          });
      cluster.servers.forEach(s -> s.fault(FakeChunkServer.Fault.NONE));
      assertEquals(now.length - 100, read.get(60, TimeUnit.SECONDS));
      assertEquals(7 + now.length - 100, target.position());
      assertArrayEquals(
          Arrays.copyOfRange(now, 100, now.length),
          Arrays.copyOfRange(target.array(), 7, target.position()));
      fs.release(reading);
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  @Test
  void aReadOfSeveralRangesShowsOneVersion() throws Exception {
    try (FakeCluster cluster = FakeCluster.withoutExtents(2, Policy.parse("mirror-2-16k-64k"));
        AshlarFileSystem fs = cluster.connect()) {
      byte[] before = FakeCluster.bytes(1, 1000);
      byte[] more = FakeCluster.bytes(2, 1000);
      long inode = FakeCluster.put(fs, "f", before).inode();
      FileHandle reading = fs.open(inode, OpenMode.READ);
      FileHandle appending = fs.open(inode, OpenMode.APPEND);
      fs.append(appending, ByteBuffer.wrap(more));
      fs.release(appending);
      cluster.servers.forEach(AppendTest::dropOldVersions);

      ByteBuffer[] targets = {ByteBuffer.allocate(1000), ByteBuffer.allocate(2000)};
      fs.read(reading, new long[] {1000, 0}, targets);
      assertArrayEquals(join(before, more), targets[1].array());
      assertArrayEquals(more, targets[0].array());
      fs.release(reading);
    }
  }

  private static void dropOldVersions(FakeChunkServer server) {
    List<BlockKey> keys = server.keys();
    keys.stream()
        .filter(old ->
            keys.stream().anyMatch(k -> k.chunk() == old.chunk() && k.version() > old.version()))
        .forEach(server::drop);
  }

  /** A new version closes the handle's reader, but only after the reads in progress finish. */
  @Test
  void readInProgressSurvivesAVersionChange() throws Exception {
    Policy policy = Policy.parse("mirror-2-16k");
    try (FakeCluster cluster = FakeCluster.withoutExtents(2, policy);
        AshlarFileSystem fs = cluster.connect()) {
      byte[] content = FakeCluster.bytes(1, 1000);
      FileHandle handle = fs.open(FakeCluster.put(fs, "f", content).inode(), OpenMode.WRITE);
      cluster.servers.forEach(s -> s.fault(FakeChunkServer.Fault.STALL));
      FutureTask<byte[]> read = new FutureTask<>(() -> read(fs, handle, 1000));
      Thread reader = Thread.ofVirtual().start(read);
      FakeCluster.await(
          "a stalled read", () -> cluster.servers.stream().anyMatch(FakeChunkServer::stalling));
      assertEquals(500, fs.truncate(handle, 500).size());
      cluster.servers.forEach(s -> s.fault(FakeChunkServer.Fault.NONE));
      assertArrayEquals(content, read.get());
      reader.join();
      assertArrayEquals(Arrays.copyOf(content, 500), read(fs, handle, 1000));
      fs.release(handle);
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  @Test
  void aFullClusterRefusesOnlyTheAppendThatNeedsAChunk() throws Exception {
    Policy policy = Policy.parse("mirror-2-16k-64k");
    try (FakeCluster cluster = FakeCluster.withoutExtents(2, policy);
        AshlarFileSystem fs = cluster.connect()) {
      Function<MasterRequest, @Nullable AshlarException> full =
          request -> {
            if (request instanceof MasterRequest.Submit s
                && s.command() instanceof Command.Allocate a
                && a.first() > 0) {

              return new AshlarException(ErrorCode.NO_SPACE, "add disks or delete files");
            }
            return null;
          };
      byte[] model = FakeCluster.bytes(1, 3 * (int) policy.chunkBytes());
      cluster.masterFault = full;
      FileHandle handle = fs.create(Attr.ROOT, "f", 0644, true, "");
      for (int at = 0; at < 3000; at += 1000) {
        fs.append(handle, ByteBuffer.wrap(model, at, 1000));
        fs.fsync(handle);
      }

      cluster.masterFault = request -> null;
      fs.append(handle, ByteBuffer.wrap(model, 3000, model.length - 3000));
      fs.release(handle);
      assertArrayEquals(model, FakeCluster.get(fs, handle.inode()));

      cluster.masterFault = full;
      FileHandle second = fs.create(Attr.ROOT, "g", 0644, true, "");
      AshlarException e =
          assertThrows(AshlarException.class, () -> fs.append(second, ByteBuffer.wrap(model)));
      assertEquals(ErrorCode.NO_SPACE, e.code());
      assertThrows(AshlarException.class, () -> fs.release(second));
    }
  }
}
