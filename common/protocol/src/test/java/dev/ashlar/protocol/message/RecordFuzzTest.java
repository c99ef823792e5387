package dev.ashlar.protocol.message;

import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.testing.Fuzz;
import dev.ashlar.testing.RandomRecords;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Corrupt input either decodes or throws DecodeException, and allocates little memory. */
@org.junit.jupiter.api.Tag("extended")
class RecordFuzzTest {
  private static final List<Class<?>> MESSAGES = RandomRecords.members(Message.class);

  private final Fuzz fuzz = new Fuzz(64 << 10);
  private final Random random = fuzz.random();
  private final RandomRecords records = new RandomRecords(fuzz.seed());

  /** Builds the codecs of all types first, so that their memory is not counted. */
  @BeforeAll
  static void warmUp() throws DecodeException {
    RandomRecords records = new RandomRecords(1);
    for (int i = 0; i < 20; i++) {
      for (Class<?> type : MESSAGES) {
        Message _ = decode(sample(records, type));
      }
    }
  }

  /** Random words would be no valid request. */
  private static byte[] sample(RandomRecords records, Class<?> type) {
    return RecordCodec.encodeTagged(
        type == PreviousRequest.Administer.class
            ? new PreviousRequest.Administer("server-maintenance", List.of("a", "1000", "force"))
            : records.record(type));
  }

  private static Message decode(byte[] bytes) throws DecodeException {
    return Messages.decode(ByteBuffer.wrap(bytes));
  }

  @Test
  void randomBytes() {
    fuzz.rounds(
        50_000,
        50_000,
        () -> {
          byte[] bytes = new byte[random.nextInt(60)];
          random.nextBytes(bytes);
          if (bytes.length > 3) {
            Class<?> type = MESSAGES.get(random.nextInt(MESSAGES.size()));
            int tag = type.getAnnotation(Tag.class).value();
            bytes[0] = (byte) (tag & 0x7F | 0x80);
            bytes[1] = (byte) (tag >> 7);
            bytes[2] = (byte) (bytes.length - 3);
          }
          fuzz.give(bytes, RecordFuzzTest::decode, DecodeException.class);
        });
  }

  @Test
  void changedMessages() {
    fuzz.rounds(
        100,
        400,
        () -> {
          for (Class<?> type : MESSAGES) {
            byte[] bytes = sample(records, type);
            fuzz.change(bytes, RecordFuzzTest::decode, DecodeException.class);
          }
        });
  }

  @Test
  void everyTruncationOfAMessage() {
    fuzz.rounds(
        1,
        1,
        () -> {
          for (Class<?> type : MESSAGES) {
            byte[] bytes = sample(records, type);
            for (int length = 0; length < Math.min(bytes.length, 500); length++) {
              byte[] cut = Arrays.copyOf(bytes, length);
              assertThrows(
                  DecodeException.class, () -> decode(cut), () -> type + " seed " + fuzz.seed());
            }
          }
        });
  }
}
