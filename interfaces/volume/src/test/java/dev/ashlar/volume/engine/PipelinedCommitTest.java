package dev.ashlar.volume.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.log.PipelinedLogFile;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class PipelinedCommitTest {
  private static final int MIB = 1 << 20;

  /** Records the size of each commit, and can block the next one. */
  private static final class GatedLog implements PipelinedLogFile {
    final MemoryLog log = new MemoryLog();
    final List<Long> commitMib = new CopyOnWriteArrayList<>();
    final Semaphore syncing = new Semaphore(0);
    final Semaphore gate = new Semaphore(Integer.MAX_VALUE / 2);
    final Semaphore uploaded = new Semaphore(0);
    volatile Runnable beforeWrite = () -> {};
    final AtomicLong received = new AtomicLong();
    final AtomicLong written = new AtomicLong();

    @Override
    public long receivedBytes() {
      return received.get();
    }

    @Override
    public void writeAhead(long offset, List<ByteBuffer> batches) {
      writeAhead(offset, offset, batches);
    }

    @Override
    public void writeAhead(long receivedBytes, long offset, List<ByteBuffer> batches) {
      received.set(offset + batches.stream().mapToLong(ByteBuffer::remaining).sum());
      uploaded.release();
    }

    @Override
    public void write(long offset, ByteBuffer source) throws AshlarException {
      beforeWrite.run();
      received.accumulateAndGet(offset + source.remaining(), Math::max);
      written.addAndGet(source.remaining());
      log.write(offset, source);
    }

    @Override
    public void sync() throws AshlarException {
      syncing.release();
      gate.acquireUninterruptibly();
      log.sync();
      commitMib.add(written.getAndSet(0) / MIB);
    }

    @Override
    public void punch(long offset, long length) {}

    @Override
    public void useReserve(boolean allowed) {}

    @Override
    public long size() {
      return log.size();
    }

    @Override
    public void read(long offset, ByteBuffer target) throws AshlarException {
      log.read(offset, target);
    }
  }

  private final GatedLog file = new GatedLog();

  private Volume create() throws AshlarException {
    return Volume.create(
        file,
        16 * MIB,
        new VolumeConfig(
            8192, 256, 512, 1024, () -> 64 * MIB, 1L << 40, () -> 0, Runnable::run, () -> {}));
  }

  @Test
  void endOfASegmentDoesNotSplitTheGroupsOfAStream() throws Exception {
    Volume volume = create();
    volume.write(0, ByteBuffer.allocate(1));
    file.commitMib.clear();
    for (int group = 0; group < 5; group++) {
      volume.write(group % 2 * 8L * MIB, ByteBuffer.allocate(8 * MIB));
      volume.flush();
    }
    assertEquals(5, file.commitMib.size());
  }

  @Test
  void checkpointBetweenGroupsNeedsNoCommitOfItsOwn() throws Exception {
    Volume volume = create();
    volume.write(0, ByteBuffer.allocate(1));
    file.commitMib.clear();
    List<Long> sizes = List.of(8L, 8L, 8L, 8L, 8L, 7L, 2L, 8L, 8L);
    for (long mib : sizes) {
      volume.write(0, ByteBuffer.allocate((int) mib * MIB));
      volume.flush();
      volume.state().change(volume.state()::checkpoint);
    }
    assertEquals(sizes, file.commitMib);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Timeout(120)
  void groupUploadedAheadIsCommittedWithoutLaterWrites(boolean inNewSegment) throws Exception {
    Volume volume = create();
    Callable<Boolean> flush =
        () -> {
          volume.flush();
          return true;
        };
    volume.write(0, ByteBuffer.allocate(MIB));
    file.gate.drainPermits();
    file.syncing.drainPermits();
    file.commitMib.clear();
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      try {
        var _ = threads.submit(flush);
        file.syncing.acquire();
        if (inNewSegment) {
          volume.state().change(() -> volume.state().tail.startSegmentFrom(0));
        }
        volume.write(MIB, ByteBuffer.allocate(3 * MIB));
        var _ = threads.submit(flush);
        file.uploaded.acquire();
        volume.write(5 * MIB, ByteBuffer.allocate(2 * MIB));
      } finally {
        file.gate.release(100);
      }
    }
    volume.flush();
    assertEquals(List.of(1L, 3L, 2L), file.commitMib);
  }

  @Test
  @Timeout(120)
  void groupThatArrivesWhileACommitHandsOverItsBatchesIsUploadedAhead() throws Exception {
    Volume volume = create();
    volume.write(0, ByteBuffer.allocate(MIB));
    file.gate.drainPermits();
    FutureTask<Boolean> second =
        new FutureTask<>(() -> {
          volume.write(MIB, ByteBuffer.allocate(4 * MIB));
          volume.flush();
          return true;
        });
    file.beforeWrite =
        () -> {
          file.beforeWrite = () -> {};
          Thread thread = Thread.ofPlatform().start(second);
          while (thread.getState() != Thread.State.WAITING) {
            Thread.onSpinWait();
          }
        };
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var _ =
          threads.submit(() -> {
            volume.flush();
            return true;
          });
      boolean uploaded = file.uploaded.tryAcquire(1, TimeUnit.MINUTES);
      file.gate.release(100);
      assertTrue(uploaded && second.get());
    }
  }
}
