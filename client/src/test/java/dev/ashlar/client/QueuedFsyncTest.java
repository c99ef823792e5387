package dev.ashlar.client;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.client.internal.file.MutableFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcSender;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/** An fsync that waits behind a commit of five minutes. Its waits pass in no real time. */
class QueuedFsyncTest {
  private static final Policy POLICY = Policy.parse("mirror-2-16k");
  private static final byte[] DATA = FakeCluster.bytes(1, 100);

  private final CompletableFuture<Boolean> commitHeld = new CompletableFuture<>();
  private final CompletableFuture<Boolean> commitReleased = new CompletableFuture<>();
  private final AtomicBoolean queued = new AtomicBoolean();
  private final Thread waiter = Thread.currentThread();
  private Runnable meanwhile = () -> {};
  private Duration waited = Duration.ZERO;

  private final StillWorld world =
      new StillWorld() {
        @Override
        public <T> T await(CompletableFuture<T> future, long timeoutNs)
            throws InterruptedException, ExecutionException, TimeoutException {
          if (!Thread.currentThread().equals(waiter) || !queued.getAndSet(false)) {
            return super.await(future, timeoutNs);
          }
          meanwhile.run();
          waited = waited.plusNanos(timeoutNs);
          if (waited.toMinutes() == 5) {
            commitReleased.complete(true);
            return future.get();
          }
          queued.set(true);
          throw new TimeoutException();
        }
      };

  private RpcSender holdingFirstCommit(RpcSender real) {
    return (address, message, payload, timeout) ->
        message instanceof MasterRequest.Submit m
                && m.command() instanceof CommitFiles
                && commitHeld.complete(true)
            ? commitReleased.thenCompose(_ -> real.send(address, message, payload, timeout))
            : real.send(address, message, payload, timeout);
  }

  private void fsyncBehindCommit(boolean writesProgress) throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        RpcClient masters = new RpcClient("test-to-master", Role.MASTER);
        RpcClient servers = new RpcClient("test-to-server", Role.CHUNK_SERVER);
        AshlarFileSystem fs =
            AshlarFileSystem.connect(
                cluster.config(), world, holdingFirstCommit(masters), servers);
        FileHandle file = fs.create(Attr.ROOT, "f", 0644, true, "");
        FileHandle other = fs.create(Attr.ROOT, "other", 0644, true, "")) {
      MutableFile mutable = file.writable();
      fs.write(file, 0, ByteBuffer.wrap(DATA));
      FutureTask<Attr> first = new FutureTask<>(mutable::fsync);
      Thread.ofVirtual().start(first);
      commitHeld.get();
      if (writesProgress) {
        meanwhile =
            () ->
                assertDoesNotThrow(() -> {
                  fs.write(other, 0, ByteBuffer.wrap(DATA));
                  return fs.fsync(other);
                });
      }
      queued.set(true);
      try {
        var _ = mutable.fsync(Duration.ofSeconds(60));
      } finally {
        queued.set(false);
        commitReleased.complete(true);
        var _ = first.get();
      }
      assertArrayEquals(DATA, FakeCluster.get(fs, file.inode()));
    }
  }

  @Test
  void waitsWhileTheClusterAcceptsWrites() throws Exception {
    fsyncBehindCommit(true);
    assertEquals(Duration.ofMinutes(5), waited);
  }

  @Test
  void failsAtItsLimitIfNoWriteProgresses() {
    AshlarException e = assertThrows(AshlarException.class, () -> fsyncBehindCommit(false));
    assertEquals(ErrorCode.TIMEOUT, e.code());
    assertEquals(Duration.ofSeconds(60), waited);
  }
}
