package dev.ashlar.chunkserver.heartbeat;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import dev.ashlar.protocol.message.MasterRequest.TaskResult;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Holds task results and bad-block reports until the master has acknowledged a heartbeat that
 * carries them. Thread-safe.
 */
public final class HeartbeatOutbox {
  /** The maximum number of entries of each kind in one heartbeat. */
  static final int BATCH = 1_000;

  /** The maximum number of queued bad blocks. Further reports are rejected and must be repeated. */
  static final int MAX_BAD_BLOCKS = 10_000;

  private final Map<Long, TaskResult> results = new LinkedHashMap<>();
  private final Map<BadKey, BadBlock> bad = new LinkedHashMap<>();
  private final Runnable requestHeartbeat;

  /**
   * @param requestHeartbeat called, outside this object's lock, to request an immediate heartbeat
   */
  public HeartbeatOutbox(Runnable requestHeartbeat) {
    this.requestHeartbeat = requestHeartbeat;
  }

  private record BadKey(BlockKey block, long disk) {}

  /** The entries sent in one heartbeat. */
  public record Batch(List<TaskResult> results, List<BadBlock> bad) {}

  /** Adds a result to the next heartbeat, and asks for one {@code atOnce} or not. */
  public void ended(TaskResult result, boolean atOnce) {
    synchronized (this) {
      results.put(result.task(), result);
    }
    if (atOnce) {
      requestHeartbeat.run();
    }
  }

  /** Queues a bad-block report. Returns false, and drops it, if the queue is full. */
  public boolean bad(BadBlock block) {
    synchronized (this) {
      if (bad.size() >= MAX_BAD_BLOCKS) {
        return false;
      }
      bad.putIfAbsent(new BadKey(block.block(), block.disk()), block);
    }
    requestHeartbeat.run();
    return true;
  }

  /** Whether this task's result is still unacknowledged. */
  public synchronized boolean holds(long task) {
    return results.containsKey(task);
  }

  /** The tasks whose results are still unacknowledged. */
  public synchronized List<Long> ended() {
    return List.copyOf(results.keySet());
  }

  public synchronized Batch next() {
    return new Batch(first(results), first(bad));
  }

  private static <V> List<V> first(Map<?, V> map) {
    return map.values().stream().limit(BATCH).toList();
  }

  /** Removes a batch that the master has acknowledged. Returns whether entries remain. */
  public synchronized boolean acknowledge(Batch batch) {
    batch.results().forEach(r -> results.remove(r.task(), r));
    batch.bad().forEach(b -> bad.remove(new BadKey(b.block(), b.disk()), b));
    return !results.isEmpty() || !bad.isEmpty();
  }
}
