package dev.ashlar.chunkserver.requests;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.MonitorRequest.ReportTraffic;
import dev.ashlar.protocol.rpc.RpcRequest;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class TrafficMeterTest {
  private long nowNs;

  @Test
  void journalFoldDoesNotCountAsAClientRead() {
    TrafficMeter meter = new TrafficMeter("server", () -> nowNs);

    receive(
        meter,
        new ChunkRequest.ReadBlock(
            JournalFormat.block(7, 1),
            1,
            token(7, JournalFormat.GROUP),
            0,
            JournalFormat.MAX_RECORD_BYTES));
    receive(meter, new ChunkRequest.ReadBlock(new BlockKey(8, 1, 0), 1, token(8, 3), 0, 500));
    nowNs += 1_000_000_000;
    assertEquals(500, meter.takeReport().orElseThrow().readRate());
  }

  @Test
  void latencyRunsUntilTheReplyAndLeavesOutRebuildsAndFailures() {
    TrafficMeter meter = new TrafficMeter("server", () -> nowNs);
    BlockKey block = new BlockKey(8, 1, 0);
    var read = new ChunkRequest.ReadBlock(block, 1, token(8, 3), 0, 500);
    RpcRequest fast = receive(meter, read);
    RpcRequest slow = receive(meter, new ChunkRequest.ReadBlocks(List.of(read, read)));
    RpcRequest failed = receive(meter, read);
    RpcRequest seal = receive(meter, new ChunkRequest.SealBlock(block, 1, 3, token(8, 3), 0, 0, 1));
    RpcRequest rebuild =
        receive(meter, new ChunkRequest.ReadBlock(block, 1, token(BlockToken.ANY_CHUNK, 3), 0, 9));
    nowNs += 2_000_000;
    fast.reply(new MasterReply.Done());
    failed.fail(ErrorCode.NOT_FOUND, "");
    rebuild.reply(new MasterReply.Done());
    nowNs += 998_000_000;
    assertEquals(
        new ReportTraffic("server", 2000, 0, 1000, 1, 2000, 0, 0),
        meter.takeReport().orElseThrow());
    nowNs += 1_000_000_000;
    assertEquals(0, meter.takeReport().orElseThrow().reads());
    slow.reply(new MasterReply.Done());
    seal.reply(new MasterReply.Done());
    nowNs += 1_000_000_000;
    assertEquals(
        new ReportTraffic("server", 0, 0, 1000, 1, 2_000_000, 1, 2_000_000),
        meter.takeReport().orElseThrow());
  }

  private static RpcRequest receive(TrafficMeter meter, Message message) {
    return meter.measure(new LocalRequest(message, new CompletableFuture<>()));
  }

  private static BlockToken token(long chunk, long group) {
    return new BlockToken(chunk, 1, BlockToken.READ, 0, group, 0, 0, new byte[0]);
  }
}
