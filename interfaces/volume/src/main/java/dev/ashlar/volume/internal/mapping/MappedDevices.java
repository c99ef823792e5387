package dev.ashlar.volume.internal.mapping;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.mount.block.LocalDevice;
import dev.ashlar.protocol.internal.Deadline;
import dev.ashlar.volume.cli.VolumeAction;
import dev.ashlar.volume.cli.VolumeCall;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** {@code volume unmap} and {@code volume mapped}. Neither needs the cluster. */
public final class MappedDevices {
  public static final VolumeAction UNMAP =
      VolumeAction.of(
          "unmap NAME|DEVICE",
          "remove a block device that is not in use",
          MappedDevices::unmap,
          VolumeAction.flag(
              "force", "also if the device is in use; data in the kernel's cache is lost"));
  public static final VolumeAction MAPPED =
      VolumeAction.of(
          "mapped",
          "list the volumes that are mapped on this machine",
          MappedDevices::list,
          VolumeCall.JSON);

  /** udev opens a device briefly after each writer has closed it. */
  private static final Duration IDLE_WAIT = Duration.ofSeconds(3);

  /**
   * A mapping as {@code mapped} prints it.
   *
   * @param state active, reconnecting (no gateway) or stopped (no supervisor)
   * @param pid of the supervisor
   */
  public record Row(
      String name,
      @Nullable String device,
      @Nullable String driver,
      boolean readOnly,
      String state,
      @Nullable Long pid,
      @Nullable Long gatewayPid,
      String cluster) {
    static Row of(Mapping mapping) throws IOException {
      Optional<LocalDevice> device = mapping.device();
      Long pid = mapping.supervisor().process().map(ProcessHandle::pid).orElse(null);
      Long gatewayPid = mapping.gateway().process().map(ProcessHandle::pid).orElse(null);
      String state =
          pid == null
              ? "stopped"
              : gatewayPid == null || device.isEmpty() ? "reconnecting" : "active";
      return new Row(
          mapping.volume(),
          device.map(found -> found.path().toString()).orElse(null),
          device.map(found -> found.driver().toString()).orElse(null),
          mapping.readOnly(),
          state,
          pid,
          gatewayPid,
          mapping.cluster());
    }
  }

  private MappedDevices() {}

  private static void list(VolumeCall call) throws IOException {
    Terminal terminal = call.terminal();
    List<Row> rows = new ArrayList<>();
    for (Mapping mapping : Mapping.all(Mapping.root(terminal))) {
      rows.add(Row.of(mapping));
    }
    if (call.has("json")) {
      terminal.out().println(Json.pretty(rows));
      return;
    }
    int width = rows.stream().mapToInt(row -> row.name.length()).reduce("NAME".length(), Math::max);
    String format = "%-" + width + "s  %-12s  %-4s  %-12s  %7s  %7s  %s%n";
    terminal.out().printf(format, "NAME", "DEVICE", "MODE", "STATE", "PID", "GATEWAY", "CLUSTER");
    for (Row row : rows) {
      terminal
          .out()
          .printf(
              format,
              row.name,
              Objects.toString(row.device, "-"),
              row.readOnly ? "ro" : "rw",
              row.state,
              Objects.toString(row.pid, "-"),
              Objects.toString(row.gatewayPid, "-"),
              row.cluster);
    }
  }

  private static void unmap(VolumeCall call)
      throws UsageException, IOException, InterruptedException {
    MapAction.requireRoot();
    Mapping mapping = select(call);
    try (Mapping.Lock _ = Mapping.lock(mapping.directory())) {
      Optional<LocalDevice> device = mapping.device();
      if (device.isPresent() && !call.has("force")) {
        awaitIdle(device.get());
      }
      mapping.remove(call.has("force"));
    }
  }

  private static void awaitIdle(LocalDevice device) throws IOException, InterruptedException {
    if (!Deadline.await(IDLE_WAIT, () -> device.usage().isEmpty())) {
      throw new FailedException(
          device.path()
              + " is in use: it is "
              + device.usage().orElse("open")
              + ". Release it first, or add --force");
    }
  }

  /** A name that is mapped from several clusters means the one in the command's cluster. */
  private static Mapping select(VolumeCall call) throws UsageException, IOException {
    String operand = call.operand(0);
    Path path =
        operand.contains("/") && Files.exists(Path.of(operand))
            ? Path.of(operand).toRealPath()
            : null;
    List<Mapping> matches =
        Mapping.all(Mapping.root(call.terminal())).stream()
            .filter(mapping ->
                mapping.volume().equals(operand)
                    || mapping.device().filter(device -> device.path().equals(path)).isPresent())
            .toList();
    if (matches.isEmpty()) {
      throw new FailedException(
          "'" + operand + "' is not mapped on this machine; see 'ashlar volume mapped'");
    }
    if (matches.size() == 1) {
      return matches.getFirst();
    }
    String cluster = String.join(",", Connection.config(call.invocation()).masters());
    List<Mapping> own =
        matches.stream().filter(mapping -> mapping.cluster().equals(cluster)).toList();
    if (own.size() == 1) {
      return own.getFirst();
    }
    return own.stream()
        .filter(mapping -> mapping.device().isEmpty())
        .findFirst() // only its name can select it
        .orElseThrow(() ->
            new FailedException(
                operand + " is mapped more than once; name a device from 'ashlar volume mapped'"));
  }
}
