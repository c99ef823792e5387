package dev.ashlar.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.Policy;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the read-ahead of many open readers that share one memory budget. */
@Tag("extended")
final class OpenReadersTest {
  @Test
  void alternatingReadersDoNotRefetchData() throws Exception {
    byte[] content = FakeCluster.bytes(1, 1 << 20);
    try (FakeCluster cluster = new FakeCluster(3, Policy.parse("rs-2-1"));
        AshlarFileSystem fs =
            AshlarFileSystem.connect(cluster.config().withMemoryBytes(16 << 20))) {
      long inode = FakeCluster.put(fs, "f", content).inode();
      List<FileReader> readers = new ArrayList<>();
      for (int i = 0; i < 100; i++) {
        readers.add(fs.reader(inode));
      }

      ByteBuffer piece = ByteBuffer.allocate(32 << 10);
      for (int offset = 0; offset < content.length; offset += piece.capacity()) {
        for (FileReader reader : readers) {
          reader.read(offset, piece.clear());
          assertEquals(ByteBuffer.wrap(content, offset, piece.capacity()), piece.flip());
        }
      }

      long fetched = cluster.servers.stream().mapToLong(FakeChunkServer::bytesRead).sum();
      assertTrue(fetched < 2L * readers.size() * content.length, fetched + " bytes");
      readers.forEach(FileReader::close);
    }
  }

  @Test
  void idleReadersReleaseTheirReadAhead() throws Exception {
    int budget = 16 << 20;
    byte[] content = FakeCluster.bytes(1, 4 << 20);
    try (FakeCluster cluster = new FakeCluster(3, Policy.parse("rs-2-1"));
        AshlarFileSystem fs = AshlarFileSystem.connect(cluster.config().withMemoryBytes(budget))) {
      long inode = FakeCluster.put(fs, "f", content).inode();
      List<FileReader> readers = new ArrayList<>();
      for (int i = 0; i < 200; i++) {
        readers.add(fs.reader(inode));
      }
      ByteBuffer piece = ByteBuffer.allocate(64 << 10);
      for (int offset = 0; offset < 3 * piece.capacity(); offset += piece.capacity()) {
        for (FileReader reader : readers) {
          reader.read(offset, piece.clear());
          assertEquals(ByteBuffer.wrap(content, offset, piece.capacity()), piece.flip());
          assertTrue(fs.services().readAhead().used() <= budget);
        }
      }
      for (FileReader reader : readers) {
        reader.close();
      }
      assertEquals(0, fs.services().readAhead().used());
    }
  }
}
