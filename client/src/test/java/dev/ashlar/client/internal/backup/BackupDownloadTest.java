package dev.ashlar.client.internal.backup;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.client.StillWorld;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.ChunkReply.ServerState;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The wait for a disk that needs three hours to rebuild its index. */
class BackupDownloadTest {
  private long minutes;

  private final StillWorld world =
      new StillWorld() {
        @Override
        public long nanoTime() {
          return minutes * 60_000_000_000L;
        }

        @Override
        public void sleep(long ns) {
          minutes++;
        }
      };

  private List<DiskReport> await(long stallMinute) throws AshlarException {
    return BackupDownload.awaitDisks(
        world,
        () -> {
          long done = Math.min(minutes, stallMinute);
          DiskState state = done < 180 ? DiskState.OPENING : DiskState.UP;
          return new ServerState(
              "s", List.of(new DiskReport(7, "/d", state, 0, 0, 0, 0, "")), done + " GiB");
        },
        _ -> {});
  }

  @Test
  void usesADiskThatKeepsProgressing() throws AshlarException {
    assertEquals(1, await(Long.MAX_VALUE).size());
  }

  @Test
  void goesOnWithoutADiskThatHasStalled() throws AshlarException {
    assertEquals(List.of(), await(30));
    assertEquals(40, minutes);
  }
}
