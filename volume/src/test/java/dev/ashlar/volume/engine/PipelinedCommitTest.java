package dev.ashlar.volume.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.testing.Seed;
import dev.ashlar.volume.log.PipelinedLogFile;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

final class PipelinedCommitTest {
  private static final int MIB = 1 << 20;

  private static final int SIZE = 4 * MIB;
  private static final byte[] NOISE = new byte[2 * SIZE];

  static {
    Seed.random().nextBytes(NOISE);
  }

  enum Fault {
    /** The file keeps the bytes that it has received. */
    TIMEOUT(ErrorCode.TIMEOUT),
    /** The file keeps them too, and the writer switches to the reserve. */
    FULL_CLUSTER(ErrorCode.NO_SPACE),
    /** The file loses all uncommitted bytes. */
    LOST_LEASE(ErrorCode.RETRY);

    final ErrorCode code;

    Fault(ErrorCode code) {
      this.code = code;
    }
  }

  /** Ends a nested flush at the point where another thread would wait for the running commit. */
  private static final class WouldWait extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  /** Like the real file, it ignores bytes that it already has, and commits all that it has. */
  private static final class UploadingLog implements PipelinedLogFile {
    final MemoryLog log = new MemoryLog();
    final List<Long> commitMib = new CopyOnWriteArrayList<>();
    final Semaphore uploaded = new Semaphore(0);
    final NavigableMap<Long, ByteBuffer> received = new ConcurrentSkipListMap<>();
    volatile MemoryLog.Hook hook = _ -> {};
    private final AtomicLong written = new AtomicLong();

    @Override
    public long receivedBytes() {
      Map.Entry<Long, ByteBuffer> last = received.lastEntry();
      return last == null ? log.size() : last.getKey() + last.getValue().remaining();
    }

    private void receive(long offset, ByteBuffer source) {
      if (offset >= receivedBytes()) {
        received.put(offset, ByteBuffer.allocate(source.remaining()).put(source).flip());
      }
    }

    @Override
    public void writeAhead(long offset, List<ByteBuffer> batches) {
      writeAhead(offset, offset, batches);
    }

    @Override
    public void writeAhead(long receivedBytes, long offset, List<ByteBuffer> batches) {
      uploaded.release();
      try {
        for (ByteBuffer batch : batches) {
          hook.run("upload");
          receive(Math.max(offset, receivedBytes()), batch);
        }
      } catch (AshlarException e) {
        return; // the commit of these batches reports it
      }
    }

    @Override
    public void write(long offset, ByteBuffer source) throws AshlarException {
      hook.run("write");
      written.addAndGet(source.remaining());
      receive(offset, source);
    }

    @Override
    public void sync() throws AshlarException {
      hook.run("sync");
      for (Map.Entry<Long, ByteBuffer> batch : received.entrySet()) {
        log.write(batch.getKey(), batch.getValue().duplicate());
      }
      log.sync();
      received.clear();
      commitMib.add(written.getAndSet(0) / MIB);
      hook.run("synced");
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

  private static final VolumeConfig CONFIG =
      new VolumeConfig(
          8192, 256, 512, 1024, () -> 64 * MIB, 1L << 40, () -> 0, Runnable::run, () -> {});

  /**
   * A commit of 1 MiB, during which a second writer uploads 3 MiB ahead and a third writes 1 MiB.
   * All run on one thread. One call to the file may fail.
   */
  private static final class Overlap {
    final UploadingLog file = new UploadingLog();
    final Volume volume = Volume.create(file, SIZE, CONFIG);
    final byte[] model = new byte[SIZE];
    int steps;
    private final String moment;
    private final boolean inNewSegment;
    private final Fault fault;
    private final int failingStep;
    private boolean overlapped;
    private boolean nested;
    private boolean leaseLost;

    /**
     * @param moment "sync" or "synced": whether the first commit includes the upload
     */
    Overlap(String moment, boolean inNewSegment, Fault fault, int failingStep)
        throws AshlarException {
      this.moment = moment;
      this.inNewSegment = inNewSegment;
      this.fault = fault;
      this.failingStep = failingStep;
      write(0, MIB);
      file.commitMib.clear();
      file.hook = this::step;
    }

    private void write(int offset, int length) throws AshlarException {
      System.arraycopy(NOISE, 2 * offset, model, offset, length);
      volume.write(offset, ByteBuffer.wrap(model, offset, length));
    }

    private void step(String operation) throws AshlarException {
      if (nested && !operation.equals("upload")) {
        throw new WouldWait();
      }
      if (operation.equals(moment) && !overlapped) {
        overlapped = true;
        uploadAhead();
      }
      boolean fails = steps++ == failingStep;
      leaseLost |= fails && fault == Fault.LOST_LEASE;
      if (leaseLost && !nested) { // only a call that reports the loss takes a new lease
        leaseLost = false;
        file.received.clear();
        fails = true;
      }
      if (fails || leaseLost) {
        throw new AshlarException(fault.code, "injected");
      }
    }

    private void uploadAhead() throws AshlarException {
      int stepsBefore = steps;
      if (inNewSegment) {
        volume.state().change(() -> volume.state().tail.startSegmentFrom(0));
      }
      write(MIB / 2, 3 * MIB);
      nested = true;
      assertThrows(WouldWait.class, volume::flush);
      nested = false;
      boolean full = fault == Fault.FULL_CLUSTER && failingStep < stepsBefore;
      assertEquals(full ? 0 : 1, file.uploaded.availablePermits(), "early uploads");
      write(3 * MIB, MIB);
    }

    /** Flushes as each of the writers would, and repeats a flush that has failed. */
    void flushAll() throws AshlarException {
      for (int writer = 0; writer < 2; writer++) {
        try {
          volume.flush();
        } catch (AshlarException e) {
          assertEquals(fault.code, e.code());
          var _ = Volume.open(file.log.committed(), CONFIG); // a crash now leaves a valid log
          volume.flush();
        }
      }
    }

    void assertHolds(Volume actual) throws AshlarException {
      ByteBuffer content = ByteBuffer.allocate(SIZE);
      actual.read(0, content);
      assertEquals(-1, Arrays.mismatch(model, content.array()), "fault at step " + failingStep);
    }
  }

  private final UploadingLog file = new UploadingLog();

  private Volume create() throws AshlarException {
    return Volume.create(file, 16 * MIB, CONFIG);
  }

  @Test
  void endOfASegmentDoesNotSplitTheCommitsOfAStream() throws Exception {
    Volume volume = create();
    volume.write(0, ByteBuffer.allocate(1));
    file.commitMib.clear();
    for (int flush = 0; flush < 5; flush++) {
      volume.write(flush % 2 * 8L * MIB, ByteBuffer.allocate(8 * MIB));
      volume.flush();
    }
    assertEquals(5, file.commitMib.size());
  }

  @Test
  void checkpointBetweenFlushesNeedsNoCommitOfItsOwn() throws Exception {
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
  void earlyUploadIsCommittedWithoutLaterWrites(boolean inNewSegment) throws Exception {
    Overlap run = new Overlap("sync", inNewSegment, Fault.TIMEOUT, -1);
    run.flushAll();
    assertEquals(List.of(1L, 3L, 1L), run.file.commitMib);
  }

  @ParameterizedTest
  @EnumSource
  void flushedWritesSurviveAFaultAtEveryStepAndACrash(Fault fault) throws Exception {
    for (String moment : List.of("sync", "synced")) {
      for (boolean inNewSegment : List.of(false, true)) {
        Overlap run;
        int step = 0;
        do {
          run = new Overlap(moment, inNewSegment, fault, step);
          run.flushAll();
          run.assertHolds(run.volume);
          run.assertHolds(Volume.open(run.file.log.committed(), CONFIG));
        } while (step++ < run.steps);
      }
    }
  }

  @Test
  @Timeout(120)
  void flushThatArrivesWhileACommitHandsOverItsBatchesUploadsEarly() throws Exception {
    Volume volume = create();
    volume.write(0, ByteBuffer.allocate(MIB));
    Semaphore flushing = new Semaphore(0);
    FutureTask<Boolean> second =
        new FutureTask<>(() -> {
          volume.write(MIB, ByteBuffer.allocate(4 * MIB));
          flushing.release();
          volume.flush();
          return true;
        });
    AtomicBoolean uploadedDuringTheSync = new AtomicBoolean();
    MemoryLog.Hook awaitUpload =
        operation -> {
          if (operation.equals("sync")) {
            file.hook = _ -> {};
            uploadedDuringTheSync.set(tryAcquire(file.uploaded));
          }
        };
    file.hook =
        _ -> {
          file.hook = awaitUpload;
          Thread.ofPlatform().start(second);
          flushing.acquireUninterruptibly();
        };
    volume.flush();
    assertTrue(second.get() && uploadedDuringTheSync.get());
  }

  private static boolean tryAcquire(Semaphore event) {
    try {
      return event.tryAcquire(1, TimeUnit.MINUTES);
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }
}
