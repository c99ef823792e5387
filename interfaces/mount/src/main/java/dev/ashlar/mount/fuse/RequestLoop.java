package dev.ashlar.mount.fuse;

import dev.ashlar.linux.Errno;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Semaphore;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The threads of a mount. A reader answers its request itself, because a hand-off costs more than a
 * buffered write. Only the last free reader hands off, so interrupts and unlocks always get
 * through. All are platform threads: a blocking native call would pin a carrier.
 */
final class RequestLoop {
  private static final Logger LOG = LoggerFactory.getLogger(RequestLoop.class);
  private static final int BUFFER_BYTES = FuseChannel.MAX_IO_BYTES + FuseChannel.PAGE;
  private static final int MAX_THREADS = 2048;
  private static final int MAX_LOCK_WAITS = MAX_THREADS / 2;

  private final FuseChannel channel;
  private final FuseFileSystem fs;
  private final Dispatcher dispatcher;
  private final boolean interruptible;
  private final RunningRequests running = new RunningRequests();
  private final Semaphore inline;
  private final @Nullable RequestBudget budget;
  private volatile @Nullable FuseObserver observer;
  private final Semaphore lockWaits = new Semaphore(MAX_LOCK_WAITS);
  private final CountDownLatch ended = new CountDownLatch(1);
  private final ExecutorService threads =
      new ThreadPoolExecutor(
          0,
          MAX_THREADS,
          10,
          TimeUnit.SECONDS,
          new SynchronousQueue<>(),
          Thread.ofPlatform().daemon().name("fuse-", 0).factory(),
          new ThreadPoolExecutor.CallerRunsPolicy());

  RequestLoop(FuseChannel channel, FuseFileSystem fs) {
    this.channel = channel;
    this.fs = fs;
    dispatcher = new Dispatcher(fs);
    interruptible = fs.features().contains(FuseFileSystem.Feature.INTERRUPTS);
    inline = new Semaphore(fs.readers() - 1);
    budget =
        fs.features().contains(FuseFileSystem.Feature.BOUNDED_MEMORY) ? new RequestBudget() : null;
  }

  /** Answers INIT, then starts the readers. */
  void start() throws IOException {
    FuseRequest init = channel.receive(Arena.ofAuto().allocate(BUFFER_BYTES, FuseChannel.PAGE));
    if (init == null) {
      throw new IOException("The file system was unmounted while it was starting");
    }
    answer(init);
    for (int i = 0; i < fs.readers(); i++) {
      threads.execute(this::read);
    }
  }

  private void read() {
    try {
      MemorySegment in = Arena.ofAuto().allocate(BUFFER_BYTES, FuseChannel.PAGE);
      for (FuseRequest request = channel.receive(in);
          request != null;
          request = channel.receive(in)) {
        switch (request.opcode()) {
          case FORGET, BATCH_FORGET -> dispatcher.forget(request);
          case INTERRUPT -> {
            if (interruptible && !running.signal(request.longAt(0))) {
              channel.fail(request, Errno.EAGAIN); // the kernel repeats it if it still matters
            }
          }
          case SETLKW -> {
            if (lockWaits.tryAcquire()) {
              handOff(request, lockWaits::release);
            } else {
              channel.fail(request, Errno.ENOLCK);
            }
          }
          default -> {
            if (inline.tryAcquire()) {
              answer(request);
              inline.release();
            } else if (budget == null) {
              handOff(request, () -> {});
            } else {
              int bytes = (int) request.bytes().byteSize() + request.replyBytes();
              budget.acquire(bytes);
              handOff(request, () -> budget.release(bytes));
            }
          }
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      ended.countDown();
    }
  }

  private void handOff(FuseRequest request, Runnable onDone) {
    int bytes = (int) request.bytes().byteSize();
    ByteBuffer in = RequestBuffers.take(bytes).limit(bytes);
    FuseRequest copy = new FuseRequest(MemorySegment.ofBuffer(in).copyFrom(request.bytes()));
    threads.execute(() -> {
      if (answer(copy)) {
        RequestBuffers.give(in);
      }
      onDone.run();
    });
  }

  /** Returns whether the request succeeded. If not, abandoned I/O may still use its buffers. */
  private boolean answer(FuseRequest request) {
    ByteBuffer out = RequestBuffers.take(FuseChannel.OUT_HEADER + request.replyBytes());
    boolean succeeded = answer(request, out);
    if (succeeded || request.opcode() != Opcode.READ) {
      RequestBuffers.give(out);
    }
    return succeeded;
  }

  private boolean answer(FuseRequest request, ByteBuffer out) {
    out.limit(FuseChannel.OUT_HEADER + request.replyBytes()).position(FuseChannel.OUT_HEADER);
    FuseObserver measuring = observer;
    long startNs = measuring == null ? 0 : System.nanoTime();
    running.begin(request);
    int error =
        ScopedValue.where(FuseCaller.CURRENT, request.caller()).call(() -> dispatch(request, out));
    boolean interrupted = running.end(request);
    if (error != 0) {
      out.position(FuseChannel.OUT_HEADER);
    }
    int errno = error != 0 && interrupted ? Errno.EINTR : error;
    if (measuring != null) {
      measuring.completed(
          request.opcode().name(), System.nanoTime() - startNs, contentBytes(request, out), errno);
    }
    channel.send(out, -errno, request.unique());
    return error == 0;
  }

  private int dispatch(FuseRequest request, ByteBuffer out) {
    try {
      dispatcher.dispatch(request, out);
      return 0;
    } catch (Errno e) {
      if (e.number() == Errno.ESTALE) {
        fs.names().expectRetry();
      }
      return e.number();
    } catch (IOException e) {
      int error = fs.errors().applyAsInt(e);
      if (error == Errno.EIO && !Thread.currentThread().isInterrupted()) {
        LOG.warn("{} of inode {} failed: {}", request.opcode(), request.node(), e.getMessage());
      }
      return error;
    } catch (RuntimeException | Error e) { // without a reply, the caller could not even be killed
      LOG.error("{} of inode {} failed", request.opcode(), request.node(), e);
      return Errno.EIO;
    }
  }

  private static long contentBytes(FuseRequest request, ByteBuffer out) {
    return switch (request.opcode()) {
      case READ -> out.position() - FuseChannel.OUT_HEADER;
      case WRITE -> request.intAt(16);
      default -> 0;
    };
  }

  void observe(FuseObserver requests) {
    observer = requests;
  }

  void awaitEnd() throws InterruptedException {
    ended.await();
  }

  /** Returns whether all threads ended in time. */
  boolean stop(Duration timeout) throws InterruptedException {
    threads.shutdown();
    if (interruptible) {
      running.interruptAll();
    }
    return threads.awaitTermination(timeout.toMillis(), TimeUnit.MILLISECONDS);
  }
}
