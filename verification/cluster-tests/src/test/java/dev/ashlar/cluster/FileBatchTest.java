package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileBatch;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenMode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("extended")
final class FileBatchTest {
  @Test
  void eachFileOfABatchSucceedsOrFailsIndependently(@TempDir Path dir) throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3)) {
      cluster.start();
      try (AshlarFileSystem fs = cluster.connect()) {
        FileBatch batch = new FileBatch(fs, Attr.ROOT, 0640);
        batch.add("empty", new byte[0]);
        assertEquals(0640, batch.commit().getFirst().attr().mode());

        batch.add("empty", new byte[FileBatch.MAX_BYTES - 2]);
        batch.add("last", new byte[] {7, 8});
        assertEquals(
            ErrorCode.TOO_LARGE,
            assertThrows(AshlarException.class, () -> batch.add("more", new byte[1])).code());
        List<MasterReply.PackedOutcome> outcomes = batch.commit();

        assertEquals(ErrorCode.EXISTS, outcomes.getFirst().refusal().code());
        ByteBuffer read = ByteBuffer.allocate(2);
        FileHandle last = fs.open(outcomes.getLast().attr().inode(), OpenMode.READ);
        fs.read(last, 0, read);
        fs.release(last);
        assertArrayEquals(new byte[] {7, 8}, read.array());
        assertEquals(List.of(), batch.commit());
      }
    }
  }
}
