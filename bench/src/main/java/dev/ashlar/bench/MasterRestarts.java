package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.jspecify.annotations.NullMarked;

/** Stops all masters at once after a burst of changes, and times their return. */
@NullMarked
record MasterRestarts(Settings settings, BenchCluster cluster, AshlarFileSystem fs) {
  private static final int CHANGES = 2000;
  private static final int STOP_SECONDS = 300;

  /** The layout of a master's {@code promises} file; see FORMATS.md. */
  private static final int[] SLOTS = {0, 4096};

  private static final int BOOT_AT = 16;
  private static final int BOOT_BYTES = 16;
  private static final int CRC_AT = 60;

  enum Stop {
    CLEAN("clean-reboot", false, true),
    KILL("kill-all", true, false),
    POWER_CUT("power-cut", true, true);

    private final String label;
    private final boolean kill;
    private final boolean reboot;

    Stop(String label, boolean kill, boolean reboot) {
      this.label = label;
      this.kill = kill;
      this.reboot = reboot;
    }

    String label() {
      return label;
    }
  }

  /**
   * Measures the time from starting the masters until all have joined and a change is acknowledged.
   */
  Result measure(Stop stop, Result result) throws IOException {
    long parent = fs.mkdirs("/" + result.name().replace(' ', '-'), 0755).inode();
    int changes = Math.min(CHANGES, settings.files());
    Parallel.run(settings.threads(), changes, i -> fs.mkdir(parent, "d" + i, 0755));
    List<Path> masters;
    try (Stream<Path> dirs = Files.list(settings.dir().resolve("masters"))) {
      masters = dirs.toList();
    }
    List<ProcessHandle> processes = new ArrayList<>();
    for (Path master : masters) {
      processes.add(cluster.process(String.valueOf(master.getFileName())));
    }
    processes.forEach(stop.kill ? ProcessHandle::destroyForcibly : ProcessHandle::destroy);
    for (ProcessHandle process : processes) {
      process.onExit().orTimeout(STOP_SECONDS, TimeUnit.SECONDS).join();
    }
    if (stop.reboot) {
      for (Path master : masters) {
        imitateReboot(master);
      }
    }
    List<Long> others = cluster.pids();
    long start = System.nanoTime();
    cluster.up();
    fs.mkdir(parent, "after", 0755);
    double seconds = (System.nanoTime() - start) / 1e9;
    List<Long> restarted = cluster.pids().stream().filter(pid -> !others.contains(pid)).toList();
    double cpuSeconds = ResourceUsage.of(restarted, settings.dir()).cpuSeconds();
    Parallel.run(settings.threads(), changes, i -> fs.lookup(parent, "d" + i));
    return result.with("s", seconds).with("masters-cpu-s", cpuSeconds);
  }

  /** Changes the recorded boot id, and evicts the master's files from the page cache. */
  private void imitateReboot(Path master) throws IOException {
    Path acknowledgementFile = master.resolve("promises");
    byte[] bytes = Files.readAllBytes(acknowledgementFile);
    for (int slot : SLOTS) {
      if (ByteBuffer.wrap(bytes).getInt(slot + CRC_AT) == crc(bytes, slot)) {
        Arrays.fill(bytes, slot + BOOT_AT, slot + BOOT_AT + BOOT_BYTES, (byte) '0');
        ByteBuffer.wrap(bytes).putInt(slot + CRC_AT, crc(bytes, slot));
      }
    }
    Files.write(acknowledgementFile, bytes);
    cluster.evict(master);
  }

  private static int crc(byte[] content, int slot) {
    CRC32C crc = new CRC32C();
    crc.update(content, slot, CRC_AT);
    return (int) crc.getValue();
  }
}
