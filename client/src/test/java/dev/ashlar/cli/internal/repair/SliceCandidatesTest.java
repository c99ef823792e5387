package dev.ashlar.cli.internal.repair;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import dev.ashlar.protocol.Checksums;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

class SliceCandidatesTest {
  private static final int ORIGINAL = Checksums.crc(ByteBuffer.wrap(bytes("aaaabbbbcccc")));

  private static byte[] bytes(String text) {
    return text.getBytes(US_ASCII);
  }

  @Test
  void combinesCopiesWithTheStoredBytesAndSkipsAWrongCopy() {
    SliceCandidates slice = new SliceCandidates(bytes("a?aabbbbcccc"));
    slice.add(0, bytes("xxxx"));
    slice.add(8, bytes("yyyy"));
    assertNull(slice.withChecksum(ORIGINAL));

    slice.add(0, bytes("aaaabb"));
    assertArrayEquals(bytes("aaaabbbbcccc"), slice.withChecksum(ORIGINAL));
    assertArrayEquals(bytes("xxxxbbbbyyyy"), slice.preferred());
  }
}
