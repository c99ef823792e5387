package dev.ashlar.volume.files;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.files.LaneRead.Fragment;
import dev.ashlar.volume.log.LogSource;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

final class LaneReadTest {
  private static final int LENGTH = 10;

  private final List<String> requests = new ArrayList<>();
  private long lostOffset = -1;

  private final LogSource lane =
      new LogSource() {
        @Override
        public long size() {
          return Long.MAX_VALUE;
        }

        @Override
        public void read(long offset, ByteBuffer target) throws AshlarException {
          if (lostOffset >= offset && lostOffset < offset + target.remaining()) {
            throw new AshlarException(ErrorCode.DATA_LOST, "lost");
          }
          requests.add(offset + "+" + target.remaining());
          for (long at = offset; target.hasRemaining(); at++) {
            target.put((byte) at);
          }
        }
      };

  private void readAndVerify(long maxExtraBytes, long... offsets) throws AshlarException {
    List<Fragment> fragments =
        Arrays.stream(offsets)
            .mapToObj(offset -> new Fragment(offset, ByteBuffer.allocate(LENGTH)))
            .toList();
    LaneRead.run(lane, fragments, maxExtraBytes);
    for (Fragment fragment : fragments) {
      for (int i = 0; i < LENGTH; i++) {
        assertEquals((byte) (fragment.offset() + i), fragment.target().get(i));
      }
    }
  }

  @Test
  void nearFragmentsShareARequest() throws AshlarException {
    readAndVerify(Long.MAX_VALUE, 50, 1_000_000, 10, 20);
    assertEquals(List.of("10+50", "1000000+10"), requests);
  }

  @Test
  void gapsAreReadOnlyUpToTheLimit() throws AshlarException {
    readAndVerify(30, 0, 30, 60, 70);
    assertEquals(List.of("0+40", "60+20"), requests);
  }

  @Test
  void lossInAGapDoesNotFailTheRead() throws AshlarException {
    lostOffset = 1_000_015;
    readAndVerify(100, 0, 1_000_000, 1_000_020);
  }

  @Test
  void lossInAFragmentFailsTheRead() {
    lostOffset = 25;
    assertEquals(
        ErrorCode.DATA_LOST,
        assertThrows(AshlarException.class, () -> readAndVerify(100, 0, 20)).code());
  }
}
