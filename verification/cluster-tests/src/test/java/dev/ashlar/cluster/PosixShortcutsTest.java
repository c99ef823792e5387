package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.CheckedOpen;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.OpenFile;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.NodeRequest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Operations that are optimized to skip a request must still see the changes of other clients. */
@Tag("extended")
@ExtendWith(SharedCluster.class)
class PosixShortcutsTest {
  private static final Owner USER = new Owner(1000, 100);
  private static final AttrChange TO_USER = AttrChange.NONE.uid(1000).gid(100);
  private static LocalCluster cluster;

  @BeforeAll
  static void start(LocalCluster shared) throws IOException {
    cluster = shared;
  }

  @Test
  void anOpenChecksItsPathInTheSameRequest() throws IOException {
    try (AshlarFileSystem other = cluster.connect();
        InterceptedClient intercepted = new InterceptedClient(ClientConfig.of(cluster.address()));
        PosixFileSystem posix = new PosixFileSystem(intercepted.files())) {
      long dir = other.mkdirs("/open", 0777).inode();
      long inode;
      try (OpenFile file = posix.create(dir, "a", 0644, USER, true)) {
        file.write(0, UTF_8.encode("text"));
        inode = file.inode();
      }
      other.rename(dir, "a", dir, "b", false, false);
      NodeRequest.Link old = new NodeRequest.Link(dir, "a", inode);
      AtomicInteger queries = new AtomicInteger();
      intercepted.intercept((request, forward) -> {
        if (request instanceof NodeRequest.Query || request instanceof ExtentRequest.GetExtents) {
          queries.incrementAndGet();
        }
        return forward.get();
      });
      CheckedOpen opened =
          posix.openForReading(inode, List.of(new NodeRequest.Link(dir, "b", inode), old));
      try (OpenFile file = opened.file()) {
        assertEquals(1, queries.get());
        assertEquals(List.of(old), opened.staleLinks());
        ByteBuffer bytes = ByteBuffer.allocate(10);
        file.read(0, bytes);
        assertEquals("text", UTF_8.decode(bytes.flip()).toString());

        CheckedOpen again = posix.openForReading(inode, List.of(old));
        again.file().close();
        assertEquals(List.of(old), again.staleLinks());
      }
    }
  }

  @Test
  void seeminglyRedundantChownOverridesAnotherClientsChown() throws IOException {
    try (AshlarFileSystem other = cluster.connect();
        AshlarFileSystem own = cluster.connect();
        PosixFileSystem posix = new PosixFileSystem(own)) {
      long dir = other.mkdirs("/chown", 0777).inode();
      for (int i = 0; i < 50; i++) {
        try (OpenFile file = posix.create(dir, "f" + i, 0644, USER, true)) {
          other.setattr(file.inode(), AttrChange.NONE.uid(7));
          assertEquals(1000, posix.setattr(file.inode(), TO_USER).uid());
          assertEquals(1000, other.getattr(file.inode()).uid());
        }
      }
    }
  }
}
