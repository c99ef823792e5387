package dev.ashlar.chunkserver.server;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.message.ChunkRequest;
import org.junit.jupiter.api.Test;

class TrafficMeterTest {
  private long nowNs;

  @Test
  void journalFoldDoesNotCountAsAClientRead() {
    TrafficMeter meter = new TrafficMeter("server", () -> nowNs);

    meter.count(
        new ChunkRequest.ReadBlock(
            JournalFormat.block(7, 1),
            1,
            token(7, JournalFormat.GROUP),
            0,
            JournalFormat.MAX_RECORD_BYTES),
        0);
    meter.count(new ChunkRequest.ReadBlock(new BlockKey(8, 1, 0), 1, token(8, 3), 0, 500), 0);
    nowNs += 1_000_000_000;
    assertEquals(500, meter.takeReport().orElseThrow().readRate());
  }

  private static BlockToken token(long chunk, long group) {
    return new BlockToken(chunk, 1, BlockToken.READ, 0, group, 0, 0, new byte[0]);
  }
}
