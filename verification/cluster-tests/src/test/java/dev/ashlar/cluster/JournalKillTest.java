package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.testing.JavaProcess;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Kills a journaling writer, together with all but one of the journal's replicas. */
@Tag("slow")
class JournalKillTest {
  private static final int PAGE = 4096;

  /**
   * Writes the number of each fsync to both ends of a file, and prints it once the fsync has
   * returned.
   */
  public static final class Writer {
    private Writer() {}

    public static void main(String[] args) throws IOException {
      try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(args[0]));
          FileHandle file = fs.create(Attr.ROOT, "db", 0644, true, "")) {
        for (int n = 1; System.in.read() >= 0; n++) {
          fs.write(file, 0, page(n));
          fs.write(file, (long) n * PAGE, page(n));
          fs.force(file);
          fs.write(file, 0, page(-1)); // never synced
          System.out.println(n);
        }
      }
    }
  }

  private static ByteBuffer page(int n) {
    byte[] bytes = new byte[PAGE];
    new Random(n).nextBytes(bytes);
    return ByteBuffer.wrap(bytes);
  }

  /** The two remaining servers are too few for a stripe, or for a complete mirror. */
  @Test
  @Timeout(300)
  void acknowledgedFsyncsSurvive() throws Exception {
    try (LocalCluster cluster = LocalCluster.start(1, 4, "rs-2-2");
        AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()))) {
      List<String> command = JavaProcess.command(Writer.class.getName());
      command.add(cluster.address());
      Process writer =
          new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
      int acknowledged = 0;
      try {
        while (acknowledged < 40 || fs.admin().journals().isEmpty()) {
          writer.outputWriter().append('.').flush();
          acknowledged = Integer.parseInt(writer.inputReader().readLine());
        }
      } finally {
        writer.destroyForcibly().waitFor();
      }
      long[] replicas = fs.admin().journals().getFirst().disks();
      assertEquals(3, replicas.length);
      fs.admin().status().disks().stream()
          .filter(d -> d.id() == replicas[0] || d.id() == replicas[1])
          .forEach(d -> cluster.kill(d.server()));
      assertEquals(
          1, fs.admin().journals().size(), "the journal was folded before the servers died");

      verify(fs, acknowledged);
      cluster.up();
      cluster.awaitHealthy();
      cluster.mustBeClean();
      cluster.mustHaveMetNoBug();
    }
  }

  private static void verify(AshlarFileSystem fs, int acknowledged) throws AshlarException {
    try (FileReader reader = fs.reader("/db")) {
      assertEquals((acknowledged + 1L) * PAGE, reader.size());
      for (int n = 0; n <= acknowledged; n++) {
        ByteBuffer read = ByteBuffer.allocate(PAGE);
        reader.read((long) n * PAGE, read);
        assertEquals(page(n == 0 ? acknowledged : n), read.flip(), "page " + n);
      }
    }
  }
}
