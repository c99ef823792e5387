package dev.ashlar.cli.repair;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.Checksums;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.junit.jupiter.api.Test;

class SliceCandidatesTest {
  private static final int ORIGINAL = Checksums.crc(ByteBuffer.wrap(bytes("aaaabbbbcccc")));

  private static final Copy SAME = new Copy(false, true);
  private static final Copy OTHER = new Copy(false, false);

  private record Copy(boolean isRefuted, boolean isSameVersion) implements SliceCandidates.Source {}

  /** A slice that begins with a record of 1 KiB, which ends in its own CRC32C. */
  private static byte[] withRecord(int version) {
    ByteBuffer slice =
        ByteBuffer.allocate(4_096).order(ByteOrder.LITTLE_ENDIAN).putInt(100, version);
    return slice.putInt(1_020, Checksums.crc(slice.slice(0, 1_020))).array();
  }

  private static boolean takes(byte[] damaged, byte[] copy, Copy source) {
    SliceCandidates slice = new SliceCandidates(damaged);
    slice.add(0, copy, source);
    assertArrayEquals(copy, slice.withChecksum(Checksums.crc(ByteBuffer.wrap(withRecord(2)))));
    return slice.isOriginal(copy);
  }

  @Test
  void anEarlierVersionOfARecordPassesTheChecksumAndIsRefused() {
    byte[] beside = withRecord(2);
    beside[3_000]++;
    byte[] within = withRecord(2);
    within[500]++;
    assertFalse(takes(beside, withRecord(1), SAME));
    assertFalse(takes(within, withRecord(1), OTHER));
    assertFalse(takes(new byte[4_096], withRecord(1), OTHER));

    assertTrue(takes(within, withRecord(2), OTHER));
    assertTrue(takes(new byte[4_096], withRecord(2), SAME));
    assertFalse(takes(within, withRecord(2), new Copy(true, true)));
  }

  private static byte[] bytes(String text) {
    return text.getBytes(US_ASCII);
  }

  @Test
  void combinesCopiesWithTheStoredBytesAndSkipsAWrongCopy() {
    SliceCandidates slice = new SliceCandidates(bytes("a?aabbbbcccc"));
    slice.add(0, bytes("xxxx"), SAME);
    slice.add(8, bytes("yyyy"), SAME);
    assertNull(slice.withChecksum(ORIGINAL));

    slice.add(0, bytes("aaaabb"), SAME);
    assertArrayEquals(bytes("aaaabbbbcccc"), slice.withChecksum(ORIGINAL));
    assertArrayEquals(bytes("xxxxbbbbyyyy"), slice.preferred());
  }
}
