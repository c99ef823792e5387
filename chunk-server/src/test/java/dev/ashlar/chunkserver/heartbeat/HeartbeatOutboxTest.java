package dev.ashlar.chunkserver.heartbeat;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import dev.ashlar.protocol.message.MasterRequest.TaskResult;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class HeartbeatOutboxTest {
  private final AtomicInteger news = new AtomicInteger();
  private final HeartbeatOutbox outbox = new HeartbeatOutbox(news::incrementAndGet);

  @Test
  void keepsItemsUntilTheyAreDelivered() {
    outbox.ended(new TaskResult(1, "", 5), true);
    outbox.bad(new BadBlock(new BlockKey(1, 1, 0), 9, "rot"));
    outbox.bad(new BadBlock(new BlockKey(1, 1, 0), 9, "found again"));
    assertEquals(3, news.get());
    HeartbeatOutbox.Batch first = outbox.next();
    assertEquals(1, first.bad().size());
    assertEquals(first, outbox.next());
    outbox.ended(new TaskResult(2, "", 5), true);
    assertTrue(outbox.holds(1));
    assertTrue(outbox.acknowledge(first));
    assertFalse(outbox.holds(1));
    assertEquals(2, outbox.next().results().getFirst().task());
    assertFalse(outbox.acknowledge(outbox.next()));
  }

  @Test
  void sendsBatchesAndForgetsBadBlocksBeyondItsLimit() {
    for (int i = 1; i <= HeartbeatOutbox.MAX_BAD_BLOCKS + 10; i++) {
      outbox.bad(new BadBlock(new BlockKey(i, 1, 0), 9, "rot"));
    }
    int told = 0;
    boolean more = true;
    while (more) {
      HeartbeatOutbox.Batch batch = outbox.next();
      assertTrue(batch.bad().size() <= HeartbeatOutbox.BATCH);
      told += batch.bad().size();
      more = outbox.acknowledge(batch);
    }
    assertEquals(HeartbeatOutbox.MAX_BAD_BLOCKS, told);
  }
}
