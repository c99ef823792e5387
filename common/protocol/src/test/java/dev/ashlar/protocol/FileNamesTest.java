package dev.ashlar.protocol;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.Command;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

final class FileNamesTest {
  @Test
  void anyBytesSurviveTheTextFormAndTheWire() throws Exception {
    Random random = new Random(1);
    for (int round = 0; round < 5_000; round++) {
      byte[] bytes = new byte[1 + random.nextInt(255)];
      for (int i = 0; i < bytes.length; i++) {
        bytes[i] = (byte) (random.nextBoolean() ? 'a' : 0x80 + random.nextInt(0x80));
      }
      String name = FileNames.fromBytes(bytes);
      FileNames.check(name);
      Command.Unlink sent =
          RecordCodec.decode(Command.Unlink.class, RecordCodec.encode(new Command.Unlink(1, name)));
      assertArrayEquals(bytes, FileNames.toBytes(sent.name()));
    }
  }

  @Test
  void validTextIsUnchanged() {
    String name = "r\u00e9sum\u00e9 \ufffd";
    assertEquals(name, FileNames.fromBytes(name.getBytes(StandardCharsets.UTF_8)));
  }

  @Test
  void eachNameHasOneTextForm() {
    // The last is the escaped form of two bytes that are valid UTF-8.
    for (String name : List.of("a\0", "\0a", "\0\0\u00e9", "\0\u00c3\0\u00a9")) {
      assertThrows(AshlarException.class, () -> FileNames.check(name), name);
    }
  }
}
