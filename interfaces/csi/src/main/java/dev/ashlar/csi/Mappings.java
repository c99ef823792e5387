package dev.ashlar.csi;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The block devices of this node's volumes.
 *
 * @param ioTimeout how long I/O waits for the cluster
 * @param driver the kernel's driver for new devices, or null for the default of {@code volume map}
 */
record Mappings(Mounter mounter, Duration ioTimeout, @Nullable String driver) {
  private static final Logger LOG = LoggerFactory.getLogger(Mappings.class);
  private static final Pattern STALE =
      Pattern.compile("shows an earlier state|The earlier mapping");

  private static final Path NBD_MODULE = Path.of("/sys/module/nbd");

  /** A line of {@code volume mapped}. */
  record Row(String name, String device, boolean readOnly, String state) {
    boolean stopped() {
      return state.equals("stopped");
    }

    /** Prefers the name, because another volume may have the device by now. */
    private String operand(boolean only) {
      return only || !device.startsWith("/") ? name : device;
    }
  }

  String timeoutOption() {
    return "--io-timeout=" + ioTimeout.toSeconds() + "s";
  }

  /** Returns the device. A mapping that exists is reused, and grows to the size of its volume. */
  String map(String name, List<String> options) throws IOException {
    List<String> arguments = new ArrayList<>(List.of("volume", "map", name, timeoutOption()));
    if (driver != null) {
      arguments.add("--driver=" + driver);
    }
    arguments.addAll(options);
    return mounter.ashlar(arguments.toArray(String[]::new));
  }

  /** Whether mapping failed because an earlier mapping is dead, or its volume has changed. */
  static boolean isStale(IOException failureOfMap) {
    return STALE.matcher(String.valueOf(failureOfMap.getMessage())).find();
  }

  List<Row> all() throws IOException {
    return mounter
        .ashlar("volume", "mapped")
        .lines()
        .skip(1)
        .map(line -> line.split(" +", 5))
        .map(columns -> new Row(columns[0], columns[1], columns[2].equals("ro"), columns[3]))
        .toList();
  }

  List<Row> of(Id id) throws IOException {
    return all().stream().filter(row -> row.name.equals(id.name())).toList();
  }

  /** Removes the devices of a volume and their mount, once the cluster has all that was written. */
  void release(Id id, Path staging) throws IOException {
    // Read-only devices come first: they never wait for the cluster, and no fence removes them.
    List<Row> rows = of(id).stream().sorted(Comparator.comparing(row -> !row.readOnly)).toList();
    for (Row row : rows) {
      String operand = row.operand(row.equals(rows.getLast()));
      try {
        var _ = mounter.ashlar("volume", "unmap", operand, "--unmount=" + staging);
      } catch (IOException e) {
        if (of(id).stream()
            .anyMatch(now -> now.device.equals(row.device) && now.readOnly == row.readOnly)) {
          throw e;
        }
        // The cache was lost, or a fenced mapping has removed itself.
        LOG.warn("{}", e.getMessage());
      }
    }
    Targets.unmount(staging);
  }

  /** Removes a device that has failed. The pods that still have it get errors. */
  void discard(Id id, boolean readOnly) throws IOException {
    List<Row> rows = of(id);
    for (Row row : rows) {
      if (row.readOnly == readOnly) {
        var _ = mounter.ashlar("volume", "unmap", row.operand(rows.size() == 1), "--force");
      }
    }
  }

  /** Reconnects the NBD devices whose supervisor has ended. Their I/O waits until then. */
  void resume() throws IOException {
    if (Files.exists(NBD_MODULE)) {
      var _ = mounter.ashlar("volume", "resume");
    }
  }
}
