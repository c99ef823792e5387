package dev.ashlar.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * A sample of resource usage from Linux's /proc and /sys. CPU time and memory (RSS and PSS) are per
 * process. Loopback traffic and disk writes are for the whole machine, because the kernel's
 * per-process count is of dirtied pages, and one page cache entry may be a megabyte.
 *
 * @param processes by pid
 * @param wireBytes loopback traffic, including all headers
 * @param disk the block device that holds the cluster
 */
record ResourceUsage(Map<Long, Sample> processes, long wireBytes, Disk disk) {

  private static final double TICKS_PER_SECOND = 100; // USER_HZ, fixed on Linux

  /**
   * The counters of a block device; zero for an in-memory file system.
   *
   * @param flushes cache flushes; one may serve several concurrent syncs
   */
  record Disk(long writtenBytes, long flushes) {
    private static final Disk NONE = new Disk(0, 0);
    private static final int SECTOR = 512; // the kernel's unit, for any device
    private static final int SECTORS_WRITTEN = 6;
    private static final int FLUSHES = 15;

    /** Reads the counters of the device that holds {@code dir} (Documentation/block/stat.rst). */
    private static Disk of(Path dir) {
      try {
        long device = ((Number) Files.getAttribute(dir, "unix:dev")).longValue();
        long major = device >> 8 & 0xfff;
        long minor = device & 0xff | device >> 12 & 0xfff00;
        Path stat = Path.of("/sys/dev/block/" + major + ":" + minor + "/stat");
        if (!Files.exists(stat)) {
          return NONE;
        }
        String[] fields = Files.readString(stat).strip().split(" +", -1);
        return new Disk(
            Long.parseLong(fields[SECTORS_WRITTEN]) * SECTOR,
            fields.length > FLUSHES ? Long.parseLong(fields[FLUSHES]) : 0);
      } catch (IOException | UnsupportedOperationException e) {
        // Not Linux, or no permission. The other figures are still useful.
        System.err.println("Cannot count disk writes: " + e.getMessage());
        return NONE;
      }
    }

    private Disk since(Disk before) {
      return new Disk(writtenBytes - before.writtenBytes, flushes - before.flushes);
    }
  }

  /** The usage of one process since its start. */
  private record Sample(double cpuSeconds, long residentBytes, long proportionalBytes) {}

  /**
   * @param dir a directory on the device to be measured
   */
  static ResourceUsage of(Collection<Long> pids, Path dir) {
    Map<Long, Sample> processes = new HashMap<>();
    for (long pid : pids) {
      Path proc = Path.of("/proc", Long.toString(pid));
      try {
        String stat = Files.readString(proc.resolve("stat"));
        String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
        processes.put(
            pid,
            new Sample(
                (Long.parseLong(fields[11]) + Long.parseLong(fields[12])) / TICKS_PER_SECOND,
                fieldValue(Files.readAllLines(proc.resolve("status")), "VmRSS:") << 10,
                fieldValue(Files.readAllLines(proc.resolve("smaps_rollup")), "Pss:") << 10));
      } catch (IOException e) {
        // Killed on purpose, or the case failed anyway.
        System.err.println("Process " + pid + " is gone: its usage is not counted");
      }
    }
    return new ResourceUsage(processes, loopbackBytes(), Disk.of(dir));
  }

  private static long loopbackBytes() {
    try {
      for (String line : Files.readAllLines(Path.of("/proc/net/dev"))) {
        String[] fields = line.strip().split("[ :]+", 3);
        if (fields[0].equals("lo")) {
          return Long.parseLong(fields[1]);
        }
      }
    } catch (IOException e) {
      System.err.println("Cannot count network traffic: " + e.getMessage());
    }
    return 0;
  }

  double cpuSeconds() {
    return processes.values().stream().mapToDouble(Sample::cpuSeconds).sum();
  }

  long residentBytes() {
    return processes.values().stream().mapToLong(Sample::residentBytes).sum();
  }

  long proportionalBytes() {
    return processes.values().stream().mapToLong(Sample::proportionalBytes).sum();
  }

  /** Returns the usage since an earlier sample, for the processes that still run. */
  ResourceUsage since(ResourceUsage before) {
    Map<Long, Sample> used = new HashMap<>();
    processes.forEach((pid, now) -> {
      Sample previous = before.processes.getOrDefault(pid, new Sample(0, 0, 0));
      used.put(
          pid,
          new Sample(
              now.cpuSeconds - previous.cpuSeconds, now.residentBytes, now.proportionalBytes));
    });
    return new ResourceUsage(used, wireBytes - before.wireBytes, disk.since(before.disk));
  }

  /** Samples the current process. */
  static ResourceUsage ofCurrentProcess() {
    return of(List.of(ProcessHandle.current().pid()), Path.of("."));
  }

  /**
   * Adds the average cost per operation, of these processes and the client together, to a result.
   *
   * @param operation names the operation in the figures
   */
  Result addPerOperation(Result r, String operation, int count, double clientCpuSeconds) {
    return r.with("cpu-ms/" + operation, (cpuSeconds() + clientCpuSeconds) * 1000 / count)
        .with("wire-KiB/" + operation, wireBytes / 1024.0 / count)
        .with("written-KiB/" + operation, disk.writtenBytes / 1024.0 / count)
        .with("flushes/" + operation, (double) disk.flushes / count);
  }

  private static long fieldValue(List<String> lines, String name) {
    for (String line : lines) {
      if (line.startsWith(name)) {
        return Long.parseLong(line.substring(name.length()).replace("kB", "").strip());
      }
    }
    return 0;
  }

  /** Resident memory without mapped files, which the kernel can drop. */
  static double anonymousMib(long pid) throws IOException {
    return fieldValue(Files.readAllLines(Path.of("/proc/" + pid + "/status")), "RssAnon:") / 1024.0;
  }

  static double peakResidentMib(long pid) throws IOException {
    return fieldValue(Files.readAllLines(Path.of("/proc/" + pid + "/status")), "VmHWM:") / 1024.0;
  }
}
