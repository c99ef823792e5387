package dev.ashlar.client;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.internal.batch.SmallFileCommitter;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.testing.Seed;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the packing of small files into shared chunks. */
@Tag("extended")
class PackTest {
  private static final Policy POLICY = Policy.parse("rs-3-2-16k");

  private static AshlarFileSystem connect(FakeCluster cluster, int minFiles)
      throws AshlarException {
    return AshlarFileSystem.connect(cluster.config().withPacking(128 << 10, minFiles));
  }

  /** Files from many threads read back intact, however they were packed. */
  @ParameterizedTest
  @ValueSource(strings = {"rs-3-2-16k", "rs-6-3", "mirror-2-16k", "rs-2-1-16k-64k"})
  void concurrentlyPutFilesAreReadBack(String policy) throws Exception {
    long seed = Seed.value();
    Policy p = Policy.parse(policy);
    try (FakeCluster cluster = new FakeCluster(p.width() + 1, p);
        AshlarFileSystem fs = connect(cluster, 2)) {
      Map<String, byte[]> contents = new ConcurrentHashMap<>();
      runInParallel(
          16,
          t -> {
            Random random = new Random(seed + t);
            for (int i = 0; i < 12; i++) {
              int size = random.nextInt(6) == 0 ? random.nextInt(3) : random.nextInt(40_000);
              byte[] content = FakeCluster.bytes(random.nextLong(), size);
              contents.put("f" + t + "-" + i, content);
              assertEquals(size, FakeCluster.put(fs, "f" + t + "-" + i, content).size());
            }
          });
      assertTrue(cluster.state.count("CommitPack") > 0);
      assertTrue(cluster.state.count("Stage") < 16 * 12);
      Random random = new Random(seed);
      for (Map.Entry<String, byte[]> e : contents.entrySet()) {
        long inode = fs.lookup(Attr.ROOT, e.getKey()).inode();
        byte[] content = e.getValue();
        assertArrayEquals(content, FakeCluster.get(fs, inode), e.getKey());
        int from = random.nextInt(content.length + 1);
        int to = from + random.nextInt(content.length - from + 1);
        assertArrayEquals(
            Arrays.copyOfRange(content, from, to),
            FakeCluster.get(fs, inode, from, to - from),
            e.getKey());
      }
      FakeCluster.await("nothing staged", () -> cluster.state.stagedChunks() == 0);
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  private interface Task {
    void run(int number) throws Exception;
  }

  private static void runInParallel(int threads, Task task) throws InterruptedException {
    ConcurrentLinkedQueue<Throwable> failures = new ConcurrentLinkedQueue<>();
    List<Thread> all = new ArrayList<>();
    for (int t = 0; t < threads; t++) {
      int number = t;
      all.add(
          Thread.ofVirtual()
              .start(() -> {
                try {
                  task.run(number);
                } catch (Throwable e) {
                  failures.add(e);
                }
              }));
    }
    for (Thread thread : all) {
      assertTrue(thread.join(Duration.ofSeconds(60)));
    }
    assertTrue(failures.isEmpty(), () -> failures.toString());
  }

  @Test
  void eachFileSucceedsOrFailsIndependently() throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = connect(cluster, 1)) {
      FakeCluster.put(fs, "there", new byte[10]);
      StageOptions fresh = StageOptions.DEFAULT.withReplace(false);
      AshlarException e =
          assertThrows(
              AshlarException.class, () -> FakeCluster.put(fs, "there", new byte[20], fresh));
      assertEquals(ErrorCode.EXISTS, e.code());
      assertEquals(10, fs.lookup(Attr.ROOT, "there").size());
      assertEquals(20, FakeCluster.put(fs, "there", new byte[20]).size());
    }
  }

  /** A pack is written again if it loses its disks or its lease before the commit. */
  @ParameterizedTest
  @ValueSource(strings = {"CONFLICT", "LEASE_LOST"})
  void packIsRewrittenAfterARejectedCommit(String code) throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = connect(cluster, 1)) {
      AtomicInteger commits = new AtomicInteger();
      cluster.masterFault =
          request ->
              request instanceof MasterRequest.Submit s
                      && s.command() instanceof CommitFiles
                      && commits.incrementAndGet() < 3
                  ? new AshlarException(ErrorCode.valueOf(code), "gone")
                  : null;
      byte[] content = FakeCluster.bytes(1, 1000);
      Attr attr = FakeCluster.put(fs, "f", content);
      assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
      assertEquals(3, commits.get());
      FakeCluster.await("nothing staged", () -> cluster.state.stagedChunks() == 0);
    }
  }

  /**
   * Writers that were acknowledged together tend to write again together, so the first waits for
   * the others.
   */
  @Test
  void aPackWaitsForAsManyFilesAsTheLastOneHad() throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        RpcClient toMasters = new RpcClient("to-masters", Role.MASTER);
        RpcClient toServers = new RpcClient("to-servers", Role.CHUNK_SERVER);
        AshlarFileSystem fs =
            AshlarFileSystem.connect(
                cluster.config().withPacking(128 << 10, 1),
                new StillWorld(true),
                toMasters,
                toServers)) {
      CountDownLatch othersQueued = new CountDownLatch(1);
      cluster.masterFault =
          request -> {
            if (request instanceof MasterRequest.Submit s && s.command() instanceof CommitFiles) {
              await(othersQueued);
            }
            return null;
          };
      List<Thread> callers = new ArrayList<>(List.of(startPut(fs, "first")));
      FakeCluster.await("the first to commit", () -> cluster.state.count("Stage") == 1);
      for (int round = 0; round < 5; round++) {
        for (int i = 0; i < 3; i++) {
          Thread caller = startPut(fs, "f" + round + "-" + i);
          callers.add(caller);
          if (round == 0 || i < 2) {
            FakeCluster.await("the put to wait for its pack", () -> waitsForItsPack(caller));
          }
        }
        othersQueued.countDown();
        for (Thread caller : callers) {
          assertTrue(caller.join(Duration.ofMinutes(1)));
        }
        assertEquals(2 + round, cluster.state.count("CommitPack"));
      }
    }
  }

  /**
   * A pack is staged for one directory, which may have been deleted or have a policy that needs
   * more servers.
   */
  @ParameterizedTest
  @ValueSource(strings = {"NOT_FOUND", "UNAVAILABLE"})
  void refusedPackFailsOnlyTheFilesOfItsDirectory(String code) throws Exception {
    World clocked = // the client retries until its deadline
        new StillWorld() {
          @Override
          public long nanoTime() {
            return System.nanoTime();
          }

          @Override
          public void sleep(long ns) throws InterruptedException {
            RealWorld.INSTANCE.sleep(ns);
          }
        };
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        RpcClient toMasters = new RpcClient("to-masters", Role.MASTER);
        RpcClient toServers = new RpcClient("to-servers", Role.CHUNK_SERVER);
        AshlarFileSystem fs =
            AshlarFileSystem.connect(
                cluster
                    .config()
                    .withPacking(128 << 10, 1)
                    .withMasterDeadline(Duration.ofSeconds(2)),
                clocked,
                toMasters,
                toServers)) {
      CountDownLatch othersQueued = new CountDownLatch(1);
      long gone = 77;
      cluster.masterFault =
          request -> {
            if (!(request instanceof MasterRequest.Submit s)) {
              return null;
            }
            if (s.command() instanceof CommitFiles) {
              await(othersQueued);
            }
            return s.command() instanceof Command.Stage stage && stage.policyParent() == gone
                ? new AshlarException(ErrorCode.valueOf(code), "nothing for " + gone)
                : null;
          };
      // The first file has another policy, so the others cannot use the pack that its commit
      // stages.
      Future<Attr> first = startPutAndAwaitQueued(fs, Attr.ROOT, "first", "mirror-2-16k");
      Future<Attr> refused = startPutAndAwaitQueued(fs, gone, "refused", "");
      Future<Attr> sameBatch = startPutAndAwaitQueued(fs, Attr.ROOT, "beside", "");
      othersQueued.countDown();
      assertEquals(1000, first.get(1, TimeUnit.MINUTES).size());
      assertEquals(1000, sameBatch.get(1, TimeUnit.MINUTES).size());
      ExecutionException e =
          assertThrows(ExecutionException.class, () -> refused.get(1, TimeUnit.MINUTES));
      assertEquals(
          ErrorCode.valueOf(code), assertInstanceOf(AshlarException.class, e.getCause()).code());
    }
  }

  /** Starts a put on a new thread, and returns once it is waiting for its pack. */
  private static Future<Attr> startPutAndAwaitQueued(
      AshlarFileSystem fs, long parent, String name, String policy) {
    FutureTask<Attr> put =
        new FutureTask<>(() -> {
          StageOptions options = StageOptions.DEFAULT.withPolicy(policy);
          try (FileWriter writer = fs.stage(parent, name, options)) {
            var _ = writer.write(ByteBuffer.allocate(1000));
            return writer.commit();
          }
        });
    Thread caller = Thread.ofPlatform().name("putting-" + name).daemon().start(put);
    FakeCluster.await("the put to wait for its pack", () -> waitsForItsPack(caller));
    return put;
  }

  /** Starting the pack writer's thread can fail. The next put must start another. */
  @Test
  void failedThreadStartDoesNotBlockLaterFiles() throws Exception {
    AtomicBoolean noMemory = new AtomicBoolean(true);
    StillWorld world =
        new StillWorld() {
          @Override
          public Running start(String name, Runnable task) {
            if (name.equals("ashlar-client-small-files") && noMemory.getAndSet(false)) {
              throw new OutOfMemoryError("simulated");
            }
            return super.start(name, task);
          }
        };
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        RpcClient toMasters = new RpcClient("to-masters", Role.MASTER);
        RpcClient toServers = new RpcClient("to-servers", Role.CHUNK_SERVER);
        AshlarFileSystem fs =
            AshlarFileSystem.connect(
                cluster.config().withPacking(128 << 10, 1), world, toMasters, toServers)) {
      assertThrows(OutOfMemoryError.class, () -> FakeCluster.put(fs, "f", new byte[10]));
      runInParallel(1, _ -> assertEquals(20, FakeCluster.put(fs, "g", new byte[20]).size()));
      assertThrows(
          AshlarException.class,
          () -> fs.lookup(Attr.ROOT, "f"),
          "the failed put must not be committed");
    }
  }

  private static Thread startPut(AshlarFileSystem fs, String name) {
    return Thread.ofPlatform()
        .name("putting-" + name)
        .daemon()
        .start(() -> {
          try {
            var _ = FakeCluster.put(fs, name, new byte[1000]);
          } catch (IOException e) {
            throw new IllegalStateException(e);
          }
        });
  }

  private static boolean waitsForItsPack(Thread caller) {
    return (caller.getState() == Thread.State.WAITING
            || caller.getState() == Thread.State.TIMED_WAITING)
        && Arrays.stream(caller.getStackTrace())
            .anyMatch(f -> f.getClassName().equals(SmallFileCommitter.class.getName()));
  }

  private static void await(CountDownLatch latch) {
    try {
      assertTrue(latch.await(1, TimeUnit.MINUTES));
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  /** A late commit would overwrite a newer put. Tested with and without packing. */
  @ParameterizedTest
  @ValueSource(ints = {2, 1})
  void aPutThatWasInterruptedIsNotCommittedLater(int minFiles) throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = connect(cluster, minFiles)) {
      FakeChunkServer slow = cluster.servers.get(4);
      slow.fault(FakeChunkServer.Fault.STALL);
      FutureTask<Attr> put = new FutureTask<>(() -> FakeCluster.put(fs, "f", new byte[1000]));
      Thread caller = Thread.ofPlatform().daemon().start(put);
      FakeCluster.await("the write to reach the server", slow::stalling);
      caller.interrupt();
      ExecutionException e =
          assertThrows(ExecutionException.class, () -> put.get(1, TimeUnit.MINUTES));

      cluster.state.placed(index -> 0b01111L);
      byte[] newer = FakeCluster.bytes(1, 200_000);
      FakeCluster.put(fs, "f", newer);
      slow.fault(FakeChunkServer.Fault.NONE);
      FakeCluster.await("nothing staged", () -> cluster.state.stagedChunks() == 0);
      assertArrayEquals(newer, FakeCluster.get(fs, fs.lookup(Attr.ROOT, "f").inode()));
      assertTrue(
          String.valueOf(e.getMessage())
              .contains(minFiles == 1 ? "nothing was changed" : "Interrupted"),
          e::getMessage);
    }
  }

  /** The commit may already have been applied, so the writer cannot report a failure. */
  @Test
  void writerInterruptedDuringTheCommitWaitsForTheOutcome() throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = connect(cluster, 1)) {
      CountDownLatch committing = new CountDownLatch(1);
      CountDownLatch interrupted = new CountDownLatch(1);
      cluster.masterFault =
          request -> {
            if (request instanceof MasterRequest.Submit s && s.command() instanceof CommitFiles) {
              committing.countDown();
              await(interrupted);
            }
            return null;
          };
      AtomicBoolean stillInterrupted = new AtomicBoolean();
      FutureTask<Attr> put =
          new FutureTask<>(() -> {
            Attr attr = FakeCluster.put(fs, "f", new byte[1000]);
            stillInterrupted.set(Thread.interrupted());
            return attr;
          });
      Thread caller = Thread.ofPlatform().daemon().start(put);
      await(committing);
      caller.interrupt();
      FakeCluster.await("the caller to notice the interrupt", () -> !caller.isInterrupted());
      interrupted.countDown();
      assertEquals(1000, put.get(1, TimeUnit.MINUTES).size());
      assertTrue(stillInterrupted.get());
    }
  }

  /** After a lost reply the client resends the commit, which must not be applied twice. */
  @Test
  void packIsCommittedOnceDespiteALostReply() throws Exception {
    long seed = Seed.value();
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = connect(cluster, 1)) {
      Random random = new Random(seed);
      cluster.loseReply =
          request -> {
            synchronized (random) {
              return random.nextInt(3) == 0;
            }
          };
      runInParallel(
          4,
          t -> {
            for (int i = 0; i < 5; i++) {
              byte[] content = FakeCluster.bytes(i, 3000);
              StageOptions once = StageOptions.DEFAULT.withReplace(false);
              Attr attr = FakeCluster.put(fs, "f" + t + "-" + i, content, once);
              assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
            }
          });
    }
  }

  /** The size of a stream is unknown, so it stays in memory only while it is small. */
  @Test
  void aStreamThatTurnsOutLargeIsWrittenLikeAnyFile() throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = connect(cluster, 1)) {
      for (int size : new int[] {0, 1, 8191, 8192, 8193, 131_071, 131_072, 131_073, 400_000}) {
        byte[] content = FakeCluster.bytes(size, size);
        int before = cluster.state.count("CommitPack");
        try (FileWriter writer = fs.stage(Attr.ROOT, "s" + size, StageOptions.DEFAULT)) {
          assertEquals(
              size, writer.transferFrom(Channels.newChannel(new ByteArrayInputStream(content))));
          assertEquals(size, writer.size());
          assertEquals(size, writer.commit().size());
          assertThrows(AshlarException.class, writer::commit);
        }
        assertEquals(size <= 131_072 ? 1 : 0, cluster.state.count("CommitPack") - before);
        assertArrayEquals(
            content, FakeCluster.get(fs, fs.lookup(Attr.ROOT, "s" + size).inode()), "size " + size);
        try (FileWriter writer = fs.stage(Attr.ROOT, "w" + size, StageOptions.DEFAULT)) {
          for (int at = 0; at < size; at += 5000) {
            writer.write(ByteBuffer.wrap(content, at, Math.min(5000, size - at)));
          }
          assertEquals(size, writer.commit().size());
        }
        assertArrayEquals(
            content, FakeCluster.get(fs, fs.lookup(Attr.ROOT, "w" + size).inode()), "size " + size);
      }
    }
  }

  @Test
  void fullClusterFailsEachFileWithNoSpace() throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = connect(cluster, 1)) {
      cluster.servers.get(1).fault(FakeChunkServer.Fault.FULL);
      cluster.servers.get(2).fault(FakeChunkServer.Fault.FULL);
      AshlarException e =
          assertThrows(AshlarException.class, () -> FakeCluster.put(fs, "f", new byte[100_000]));
      assertEquals(ErrorCode.NO_SPACE, e.code());
      assertTrue(String.valueOf(e.getMessage()).contains("'f' in directory 1"), e.getMessage());
      assertThrows(AshlarException.class, () -> fs.lookup(Attr.ROOT, "f"));
    }
  }
}
