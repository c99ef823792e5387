package dev.ashlar.master.disks;

import dev.ashlar.master.state.log.DiskRecordCommand;
import dev.ashlar.master.state.log.LogCommand.DiskBlock;
import dev.ashlar.protocol.internal.bounded.BoundedMap;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Recognizes repeated reports of one damaged block. A reader and the scrub may both find it, and
 * the second report may arrive after the repair. Thread-safe.
 */
public final class DamageReports {
  private static final long REPEAT_NS = Duration.ofMinutes(5).toNanos();
  private static final int MAX_BLOCKS = 10_000;

  private final Map<DiskBlock, Long> reportedNs = new BoundedMap<>(MAX_BLOCKS);

  public synchronized DiskRecordCommand command(
      List<DiskBlock> wrong, List<DiskBlock> unreadable, long nowNs) {
    List<DiskBlock> repeated = new ArrayList<>();
    return new DiskRecordCommand.BlocksDamaged(
        fresh(wrong, repeated, nowNs), fresh(unreadable, repeated, nowNs), repeated);
  }

  private List<DiskBlock> fresh(List<DiskBlock> blocks, List<DiskBlock> repeated, long nowNs) {
    List<DiskBlock> fresh = new ArrayList<>();
    for (DiskBlock block : blocks) {
      Long beforeNs = reportedNs.get(block);
      if (beforeNs != null && nowNs - beforeNs < REPEAT_NS) {
        repeated.add(block);
      } else {
        reportedNs.put(block, nowNs);
        fresh.add(block);
      }
    }
    return fresh;
  }
}
