package dev.ashlar.client;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.internal.buffer.BufferPool;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.rpc.PayloadPool;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import java.nio.ByteBuffer;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Writes that wait five minutes for the memory of slow uploads, in no real time. */
class SlowWritesTest {
  private static final Policy POLICY = Policy.parse("mirror-2-16k");
  private static final byte[] DATA = FakeCluster.bytes(1, 100);

  private final Thread writer = Thread.currentThread();
  private Runnable meanwhile = () -> {};
  private volatile Duration waited = Duration.ZERO;
  private volatile boolean starved;

  private final StillWorld world =
      new StillWorld() {
        @Override
        public long nanoTime() {
          if (starved && Thread.currentThread().equals(writer)) {
            waited = waited.plusSeconds(5);
            meanwhile.run();
          }
          return super.nanoTime() + waited.toNanos();
        }

        @Override
        public void sleep(long ns) throws InterruptedException {
          if (!Thread.currentThread().equals(writer)) {
            super.sleep(ns);
          }
        }
      };

  private void writeWithoutMemory(boolean encoding, boolean writesProgress) throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        RpcClient masters = new RpcClient("test-to-master", Role.MASTER);
        RpcClient servers = new RpcClient("test-to-server", Role.CHUNK_SERVER);
        AshlarFileSystem fs = AshlarFileSystem.connect(cluster.config(), world, masters, servers);
        FileHandle file = fs.create(Attr.ROOT, "f", 0644, true, "")) {
      ClientServices services = fs.services();
      BufferPool pool = encoding ? services.pool() : services.writeBack().pool();
      int pages = (int) (services.config().memoryBytes() >> 16);
      assertTrue(pool.tryReserve(pages, 1 << 16, true));
      meanwhile =
          () -> {
            services.stats().uploads.add(writesProgress ? 1 : 0);
            if (waited.toMinutes() == 5) {
              starved = false;
              pool.unreserve(pages, 1 << 16);
            }
          };
      starved = true;
      try {
        fs.write(file, 0, ByteBuffer.wrap(DATA));
        fs.fsync(file);
      } catch (AshlarException e) {
        fs.abort(file);
        throw e;
      }
      assertArrayEquals(DATA, FakeCluster.get(fs, file.inode()));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void writerWaitsForMemoryWhileTheClusterAcceptsWrites(boolean encoding) throws Exception {
    writeWithoutMemory(encoding, true);
    assertEquals(Duration.ofMinutes(5), waited);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void writerGivesUpIfNoWriteProgresses(boolean encoding) {
    AshlarException e =
        assertThrows(AshlarException.class, () -> writeWithoutMemory(encoding, false));
    assertEquals(ErrorCode.RETRY, e.code());
  }

  @Test
  void partsOfAnUploadCountAsProgress() throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = AshlarFileSystem.connect(cluster.config());
        FileHandle file = fs.create(Attr.ROOT, "f", 0644, true, "")) {
      fs.write(file, 0, ByteBuffer.allocate(4 * PayloadPool.MAX_PIECE_BYTES - 1));
      fs.fsync(file);
      long steps = fs.services().stats().uploads.sum();
      assertTrue(steps >= 4, steps + " steps");
    }
  }
}
