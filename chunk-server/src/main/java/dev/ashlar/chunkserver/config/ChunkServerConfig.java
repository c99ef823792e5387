package dev.ashlar.chunkserver.config;

import dev.ashlar.chunkserver.scrub.ScrubHours;
import dev.ashlar.chunkserver.scrub.ScrubSettings;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.rpc.PayloadPool;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * The settings of one chunk server.
 *
 * @param name unique in the cluster and stable across restarts
 * @param bind the RPC address; port 0 picks a free port
 * @param advertise the host:port that the masters hand out; empty for the bound address
 * @param masters client addresses (host:port) of all masters, in any order
 * @param disks one entry per disk
 * @param domain failure domain label; a placement group spreads over different ones
 * @param timing intervals and timeouts
 * @param rebuild limits for rebuilds
 * @param reportBlocks the maximum number of blocks in one block report, which bounds the message
 *     size
 * @param host identifies the machine: servers with the same value fail together
 */
public record ChunkServerConfig(
    String name,
    InetSocketAddress bind,
    String advertise,
    List<String> masters,
    List<DiskDir> disks,
    String domain,
    Timing timing,
    RebuildLimits rebuild,
    int reportBlocks,
    String host) {

  /** The default number of blocks in one report, which then takes about half a megabyte. */
  public static final int REPORT_BLOCKS = 20_000;

  /**
   * One data directory.
   *
   * @param path created at startup if it is missing
   * @param capacityBytes the most that Ashlar may use there, 0 for the whole file system
   * @param ssd its device class, which is fixed when the directory is formatted
   */
  public record DiskDir(Path path, long capacityBytes, boolean ssd) {
    public DiskDir(Path path, long capacityBytes) {
      this(path, capacityBytes, false);
    }

    public DiskDir withSsd(boolean label) {
      return new DiskDir(path, capacityBytes, label);
    }

    public DiskDir {
      if (capacityBytes < 0) {
        throw new IllegalArgumentException(
            "The capacity of disk " + path + " must not be negative, but is " + capacityBytes);
      }
    }
  }

  /**
   * @param heartbeat the heartbeat interval when there is nothing urgent to report
   * @param diskCheck the interval between health checks of a disk's directory
   * @param diskHang the blocks of a disk that has not answered for this long are rebuilt elsewhere
   * @param scrubPeriod the time between the starts of two passes of the scrub
   * @param scrubBytesPerSecond the scrub rate of a disk that has nothing else to do
   */
  public record Timing(
      Duration heartbeat,
      Duration diskCheck,
      Duration diskHang,
      Duration scrubPeriod,
      long scrubBytesPerSecond,
      ScrubHours scrubHours) {
    public static final Timing DEFAULT =
        new Timing(
            Duration.ofSeconds(1),
            Duration.ofSeconds(1),
            Duration.ofMinutes(2),
            Duration.ofDays(30),
            64L << 20);

    /** With a scrub that may run at any time of day. */
    public Timing(
        Duration heartbeat,
        Duration diskCheck,
        Duration diskHang,
        Duration scrubPeriod,
        long scrubBytesPerSecond) {
      this(heartbeat, diskCheck, diskHang, scrubPeriod, scrubBytesPerSecond, ScrubHours.ALWAYS);
    }

    /** The scrubs get a clock that is never set back, which would delay them. */
    public ScrubSettings scrub(World world, BooleanSupplier contended) {
      long aheadMs = world.wallMs() - TimeUnit.NANOSECONDS.toMillis(world.nanoTime());
      return new ScrubSettings(
          scrubPeriod,
          scrubBytesPerSecond,
          scrubHours,
          () -> aheadMs + TimeUnit.NANOSECONDS.toMillis(world.nanoTime()),
          world::wallMs,
          contended);
    }

    public Timing {
      requirePositive("heartbeat", heartbeat);
      requirePositive("disk check", diskCheck);
      requirePositive("disk hang", diskHang);
      requirePositive("scrub period", scrubPeriod);
      if (diskHang.compareTo(diskCheck.multipliedBy(2)) < 0) {
        throw new IllegalArgumentException(
            "--disk-check is "
                + diskCheck.toMillis()
                + " ms and --disk-hang is "
                + diskHang.toMillis()
                + " ms: --disk-hang must be at least twice --disk-check");
      }
      if (scrubBytesPerSecond < 1) {
        throw new IllegalArgumentException(
            "The scrub rate must be at least 1 byte/s, but is " + scrubBytesPerSecond);
      }
    }

    private static void requirePositive(String setting, Duration d) {
      if (d.isZero() || d.isNegative()) {
        throw new IllegalArgumentException(
            "The " + setting + " setting must be greater than zero, but is " + d);
      }
    }
  }

  /**
   * @param slots the number of concurrent rebuilds
   * @param bytesPerSecond the combined read and write rate of this server's rebuilds while no
   *     client is active
   * @param busyBytesPerSecond the same while clients are active
   * @param rangeBytes the size of each read from a source, a multiple of the slice size
   * @param slowSource a source that takes longer than this for one range is replaced
   */
  public record RebuildLimits(
      int slots,
      long bytesPerSecond,
      long busyBytesPerSecond,
      int rangeBytes,
      Duration slowSource) {
    public static final RebuildLimits DEFAULT =
        new RebuildLimits(4, 1L << 30, 256L << 20, PayloadPool.SLOT_BYTES, Duration.ofSeconds(5));

    public RebuildLimits {
      if (slots < 1 || slots > 64) {
        throw new IllegalArgumentException("Rebuild slots must be 1 to 64, but are " + slots);
      }
      if (bytesPerSecond < 1 || busyBytesPerSecond < 1) {
        throw new IllegalArgumentException("The rebuild rate must be at least 1 byte/s");
      }
      if (rangeBytes < dev.ashlar.protocol.BlockLayout.SLICE_BYTES
          || rangeBytes % dev.ashlar.protocol.BlockLayout.SLICE_BYTES != 0
          || rangeBytes > 1 << 20) {
        throw new IllegalArgumentException(
            "The rebuild range must be a multiple of the slice size up to 1 MiB, but is "
                + rangeBytes
                + " bytes");
      }
    }
  }

  public ChunkServerConfig {
    masters = List.copyOf(masters);
    disks = List.copyOf(disks);
    if (name.isBlank()) {
      throw new IllegalArgumentException("A chunk server needs a name");
    }
    if (reportBlocks < 1) {
      throw new IllegalArgumentException("A block report needs at least one block");
    }
    if (masters.isEmpty()) {
      throw new IllegalArgumentException(
          "Chunk server " + name + " needs the address of at least one master");
    }
    if (disks.isEmpty()) {
      throw new IllegalArgumentException(
          "Chunk server " + name + " needs at least one disk directory");
    }
    Set<Path> seen = new HashSet<>();
    for (DiskDir d : disks) {
      if (!seen.add(d.path().toAbsolutePath().normalize())) {
        throw new IllegalArgumentException(
            "Chunk server " + name + " has the disk directory " + d.path() + " twice");
      }
    }
  }

  /** All defaults; the failure domain is the server itself. */
  public static ChunkServerConfig of(
      String name, InetSocketAddress bind, List<String> masters, List<Path> disks) {
    List<DiskDir> dirs = disks.stream().map(p -> new DiskDir(p, 0)).toList();
    return new ChunkServerConfig(
        name,
        bind,
        "",
        masters,
        dirs,
        name,
        Timing.DEFAULT,
        RebuildLimits.DEFAULT,
        REPORT_BLOCKS,
        name);
  }
}
