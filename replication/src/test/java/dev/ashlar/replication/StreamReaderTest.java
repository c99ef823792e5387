package dev.ashlar.replication;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.transfer.Change;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.CommitFiles;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("extended")
class StreamReaderTest {
  private static final Change.Metadata FILE =
      new Change.Metadata(
          0100644, 1, 2, 3, 4, 0, "", "", List.of(new CommitFiles.Xattr("user.a", new byte[2])));
  private static final List<Change> RECORDS =
      List.of(
          new Change.Header("b", 2, "a", 1, 0),
          new Change.Detach("/x", true),
          new Change.Enter("/"),
          new Change.Attach("y", "/x"),
          new Change.Create("f", FILE, 1),
          new Change.Data(0, new byte[4]),
          new Change.Close(),
          new Change.Link("g", 1),
          new Change.Update("/x", FILE),
          new Change.Hole(0, 1),
          new Change.Clone(1, 2, "/x", 0, 3),
          new Change.Close(),
          new Change.End(FILE));

  /** Frames arbitrary records with valid checksums. */
  private static byte[] frame(List<byte[]> records) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    DataOutputStream out = new DataOutputStream(bytes);
    out.write(StreamWriter.MAGIC);
    int checksum = 0;
    for (byte[] record : records) {
      checksum = StreamWriter.checksum(checksum, record);
      out.writeInt(record.length);
      out.writeInt(checksum);
      out.write(record);
    }
    return bytes.toByteArray();
  }

  private static List<byte[]> encoded() {
    return new ArrayList<>(
        RECORDS.stream().map(change -> RecordCodec.encodeTagged((Record) change)).toList());
  }

  private static List<Change> read(byte[] stream) throws IOException {
    StreamReader reader = new StreamReader(new ByteArrayInputStream(stream));
    List<Change> changes = new ArrayList<>(List.of(reader.header()));
    reader.transferTo(changes::add);
    return changes;
  }

  @Test
  void noticesEveryTruncationAndEveryFlippedBit() throws IOException {
    byte[] stream = frame(encoded());
    assertEquals(RECORDS.size(), read(stream).size());
    assertThrows(AshlarException.class, () -> read(Arrays.copyOf(stream, stream.length + 1)));
    for (int bit = 0; bit < 8 * stream.length; bit++) {
      byte[] flipped = stream.clone();
      flipped[bit / 8] ^= (byte) (1 << bit % 8);
      byte[] truncated = Arrays.copyOf(stream, bit / 8);
      assertThrows(AshlarException.class, () -> read(flipped));
      assertThrows(AshlarException.class, () -> read(truncated));
    }
  }

  @Test
  void randomRecordsAreReadOrRefused() throws IOException {
    Random random = new Random(32);
    int refused = 0;
    for (int round = 0; round < 20_000; round++) {
      List<byte[]> records = encoded();
      int index = random.nextInt(records.size());
      byte[] record =
          Arrays.copyOf(
              records.get(index), Math.max(1, records.get(index).length + random.nextInt(3) - 1));
      for (int i = random.nextInt(3); i >= 0; i--) {
        record[random.nextInt(record.length)] =
            (byte) (random.nextBoolean() ? -1 : random.nextInt());
      }
      records.set(index, record);
      try {
        assertInstanceOf(Change.End.class, read(frame(records)).getLast());
      } catch (AshlarException e) {
        assertEquals(ErrorCode.CORRUPT, e.code());
        refused++;
      }
    }
    assertTrue(refused > 1_000 && refused < 20_000, refused + " refused");
  }
}
