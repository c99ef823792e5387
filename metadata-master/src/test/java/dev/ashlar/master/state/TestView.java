package dev.ashlar.master.state;

import dev.ashlar.master.placement.Ailment;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.protocol.BlockKey;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Disk health and free space as set by a test. By default, every disk is up and half empty. */
final class TestView implements ClusterView {
  static final DiskView UP = view(0, Health.UP, 1L << 39);

  private final Map<Long, DiskView> disks = new HashMap<>();
  private final Map<BlockKey, Long> astray = new HashMap<>();

  @Override
  public DiskView disk(long disk) {
    return disks.getOrDefault(disk, view(disk, Health.UP, 1L << 39));
  }

  @Override
  public List<Long> misplacedCopies(BlockKey block) {
    return Stream.ofNullable(astray.get(block)).toList();
  }

  TestView astray(BlockKey block, long disk) {
    astray.put(block, disk);
    return this;
  }

  private static DiskView view(long disk, Health health, long free) {
    return new DiskView(health, "host-of-" + disk + ":1", 1L << 40, free);
  }

  TestView set(Health health, long... ids) {
    for (long id : ids) {
      disks.put(id, view(id, health, 1L << 39));
    }
    return this;
  }

  /** Other programs use the rest of these disks. */
  TestView free(long bytes, long... ids) {
    for (long id : ids) {
      disks.put(
          id,
          new DiskView(
              Health.UP, "host-of-" + id + ":1", 1L << 40, bytes, 0, 0, bytes, Ailment.NONE));
    }
    return this;
  }
}
