package dev.ashlar.volume.catalog;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.volume.engine.FreeSpace;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Measures the cluster's free space. The volumes of a process share a request. Thread-safe. */
public final class SpaceGauge {
  private static final long LIFETIME_NS = 300_000_000;

  private record Sample(MasterReply.Space space, long takenNs) {}

  private final AshlarFileSystem fs;
  private final World world;

  /** By policy for those on SSDs. All others share the empty key. */
  private final Map<String, Sample> latest = new ConcurrentHashMap<>();

  SpaceGauge(AshlarFileSystem fs, World world) {
    this.fs = fs;
    this.world = world;
  }

  private MasterReply.Space space(Policy policy, long maxAgeNs) throws AshlarException {
    String key = policy.ssd() ? policy.toString() : "";
    Sample sample = latest.get(key);
    if (sample == null || world.nanoTime() - sample.takenNs > maxAgeNs) {
      sample = new Sample(fs.admin().space(key), world.nanoTime());
      latest.put(key, sample);
    }
    return sample.space;
  }

  public FreeSpace measure(Policy policy) throws AshlarException {
    return measure(policy, LIFETIME_NS);
  }

  public FreeSpace measure(Policy policy, long maxAgeNs) throws AshlarException {
    MasterReply.Space space = space(policy, maxAgeNs);
    double scale = efficiency(policy) / efficiency(Policy.parse(space.policy()));
    long withReserve = (long) (space.rawFreeBytes() * efficiency(policy));
    long free = (long) (space.usableFreeBytes() * scale);
    if (free == 0 && withReserve > space.rawBytes() * efficiency(policy) / 2) {
      free = withReserve; // too few disks for the default policy, which need not be the volume's
    }
    return new FreeSpace((long) (space.usableBytes() * scale), free, withReserve);
  }

  /** The least reserve to expect: chunk servers keep one block free, and about 1 % net. */
  public long reserveBytes(Policy policy) throws AshlarException {
    return Math.max(policy.chunkBytes(), space(policy, LIFETIME_NS).rawBytes() / 100);
  }

  private static double efficiency(Policy policy) {
    return (double) policy.k() / policy.width();
  }
}
