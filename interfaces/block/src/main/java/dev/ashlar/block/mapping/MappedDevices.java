package dev.ashlar.block.mapping;

import dev.ashlar.block.command.VolumeAction;
import dev.ashlar.block.command.VolumeCall;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.linux.Libc;
import dev.ashlar.linux.Programs;
import dev.ashlar.mount.block.LocalDevice;
import dev.ashlar.mount.linux.KernelMount;
import dev.ashlar.mount.linux.MountSet;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * {@code volume unmap}, {@code volume mapped} and {@code volume resume}. None needs the cluster.
 */
public final class MappedDevices {
  public static final VolumeAction UNMAP =
      new VolumeAction(
          "unmap NAME|DEVICE",
          "remove a block device that is not in use",
          List.of(
              VolumeAction.flag(
                  "force",
                  "unmap the device even if it is in use; data in the kernel's cache is lost"),
              VolumeAction.option(
                  "unmount",
                  "DIR",
                  "first unmount DIR and flush the cache; mounts in other namespaces then do not prevent the unmapping")),
          MappedDevices::unmap);

  public static final VolumeAction MAPPED =
      VolumeAction.of(
          "mapped",
          "list the volumes that are mapped on this machine",
          MappedDevices::list,
          VolumeCall.JSON);

  public static final VolumeAction RESUME =
      VolumeAction.of(
          "resume", "reconnect the NBD devices whose supervisor has died", MappedDevices::resume);

  /** udev opens a device briefly after each writer has closed it. */
  private static final Duration IDLE_WAIT = Duration.ofSeconds(3);

  private static final Duration CLUSTER_WAIT = Duration.ofSeconds(3);
  private static final Duration FLUSH_TIMEOUT = Duration.ofDays(30);

  /**
   * A mapping as {@code mapped} prints it.
   *
   * @param state active, hung, refused, reconnecting (no gateway) or stopped (no supervisor)
   * @param pid of the supervisor
   * @param problem the cause of a state other than active, if it is known
   */
  public record Row(
      String name,
      @Nullable String device,
      @Nullable String driver,
      boolean readOnly,
      String state,
      @Nullable Long pid,
      @Nullable Long gatewayPid,
      String cluster,
      @Nullable String problem) {
    static Row of(Mapping mapping, Optional<Mapping.Problem> ofProcesses) throws IOException {
      Optional<Mapping.Problem> problem = ofProcesses.or(mapping::problem);
      Optional<LocalDevice> device = mapping.device();
      Long pid = mapping.supervisor().process().map(ProcessHandle::pid).orElse(null);
      Long gatewayPid = mapping.set().gateway().process().map(ProcessHandle::pid).orElse(null);
      String state =
          pid == null
              ? "stopped"
              : gatewayPid == null || device.isEmpty()
                  ? "reconnecting"
                  : problem.map(Mapping.Problem::state).orElse("active");
      return new Row(
          mapping.volume(),
          device.map(found -> found.path().toString()).orElse(null),
          device.map(found -> found.driver().toString()).orElse(null),
          mapping.readOnly(),
          state,
          pid,
          gatewayPid,
          mapping.cluster(),
          problem.map(Mapping.Problem::text).orElse(pid == null ? remedy(mapping) : null));
    }

    private static String remedy(Mapping stopped) {
      return stopped.hasNbdDevice()
          ? "Its supervisor has died; run 'ashlar volume resume'"
          : "Its supervisor has died; release the device, then map the volume again";
    }
  }

  private MappedDevices() {}

  private static void list(VolumeCall call) throws IOException, InterruptedException {
    Terminal terminal = call.terminal();
    List<Row> rows = new ArrayList<>();
    Map<MappingSet, Optional<Mapping.Problem>> probed = new HashMap<>();
    for (Mapping mapping : Mapping.all(Mapping.root(terminal))) {
      if (!probed.containsKey(mapping.set())) {
        probed.put(mapping.set(), mapping.set().probe());
      }
      rows.add(Row.of(mapping, probed.getOrDefault(mapping.set(), Optional.empty())));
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
    terminal.out().flush();
    rows.stream()
        .filter(row -> row.problem != null)
        .forEach(row -> terminal.err().println(Terminal.harmless(row.name + ": " + row.problem)));
  }

  /** A mapping set that does not start keeps no other from starting. */
  private static void resume(VolumeCall call) throws IOException, InterruptedException {
    MapAction.requireRoot();
    List<String> failures = new ArrayList<>();
    for (Mapping mapping : Mapping.all(Mapping.root(call.terminal()))) {
      try (MappingLock _ = MappingLock.of(mapping.set().directory())) {
        if (mapping.isCurrent() && mapping.hasNbdDevice()) {
          MappingProcesses.requireSupervisor(mapping.set(), call.terminal());
        }
      } catch (IOException e) {
        failures.add(mapping.volume() + " (" + Program.explain(e) + ")");
      }
    }
    if (!failures.isEmpty()) {
      throw new FailedException(
          "Cannot resume " + String.join(", ", failures) + "; run 'ashlar volume map' for each");
    }
  }

  private static int unmap(VolumeCall call)
      throws UsageException, IOException, InterruptedException {
    MapAction.requireRoot();
    Mapping mapping = select(call);
    boolean force = call.has("force");
    List<String> flushErrors = new ArrayList<>();
    try (MappingLock _ = force ? null : MappingLock.ofCommands(mapping.directory())) {
      LocalDevice device = mapping.device().orElse(null);

      if (device != null && call.has("unmount")) {
        unmount(device, Path.of(call.invocation().text("unmount", "")), flushErrors);
      } else if (device != null
          && !force
          && !Deadline.await(IDLE_WAIT, () -> device.usage().isEmpty())) {
        throw inUse(device);
      }
      try (MappingLock _ = MappingLock.of(mapping.directory())) {
        if (mapping.isCurrent()) {
          mapping.remove(force || call.has("unmount"));
        }
      }
    } finally {
      if (!flushErrors.isEmpty()) {
        call.terminal()
            .err()
            .println(
                "Check the content of "
                    + mapping.volume()
                    + ", because cached writes may be lost: "
                    + Terminal.harmless(flushErrors.getFirst()));
      }
    }
    return flushErrors.isEmpty() ? ExitCode.GOOD : ExitCode.FAILED;
  }

  private static AshlarException inUse(LocalDevice device) throws IOException {
    return Mapping.inUse(
        device.path()
            + " is in use: it is "
            + device.usage().orElse("open")
            + ". Release it first, or add --force");
  }

  /**
   * The mount is gone at once, but this waits until the cluster has everything that was written.
   */
  private static void unmount(LocalDevice device, Path directory, List<String> flushErrors)
      throws IOException {
    MountSet mounts = new MountSet(device.withDependents(), Set.of());
    Optional<KernelMount> mount = KernelMount.at(directory);
    if (mount.isPresent() && mounts.points().contains(mount.get().target())) {
      int root = Libc.open(directory, Libc.O_PATH, 0); // the unmount waits for its close
      try {
        Libc.unmount(directory, Libc.MNT_DETACH);
        KernelMount.removeCopies(directory);
        flush(flushErrors, "sync", "-f", "/proc/" + ProcessHandle.current().pid() + "/fd/" + root);
      } finally {
        Libc.close(root);
      }
    }
    if (!mounts.points().isEmpty()) {
      throw inUse(device);
    }
    for (Path node :
        mounts.devices().reversed()) { // includes a file system that is mounted elsewhere
      flush(flushErrors, "sync", node.toString()); // blockdev does not report write errors
      flush(flushErrors, "blockdev", "--flushbufs", node.toString());
    }
  }

  /** A failure is final, and so must not keep the device. */
  private static void flush(List<String> errors, String... command) throws IOException {
    Programs.Result result = Programs.run(List.of(command), FLUSH_TIMEOUT);
    if (result.exitCode() != 0) {
      errors.add(result.errors());
    }
  }

  /** A name means a volume of the command's cluster. */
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
                    || (path != null
                        && mapping
                            .device()
                            .filter(device -> device.path().equals(path))
                            .isPresent()))
            .toList();
    if (matches.isEmpty()) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND,
          "'" + operand + "' is not mapped on this machine; see 'ashlar volume mapped'");
    }
    List<Mapping> own = path != null ? matches : ofOwnCluster(call, matches);
    if (own.isEmpty()) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND,
          operand
              + " is mapped only from the cluster at "
              + matches.getFirst().cluster()
              + "; name that with --cluster, or a device from 'ashlar volume mapped'");
    }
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

  /** Asks the cluster only if the addresses do not tell, because they may have changed. */
  private static List<Mapping> ofOwnCluster(VolumeCall call, List<Mapping> mappings)
      throws UsageException, IOException {
    List<String> masters = Connection.config(call.invocation()).masters();
    List<Mapping> own = mappings.stream().filter(mapping -> mapping.hasMaster(masters)).toList();
    if (!own.isEmpty()) {
      return own;
    }
    try (Connection connection = Connection.open(call.invocation(), CLUSTER_WAIT)) {
      String id = MapAction.clusterId(connection.fs());
      return mappings.stream().filter(mapping -> mapping.clusterId().equals(id)).toList();
    } catch (AshlarException e) {
      if (Connection.isChosen(call.invocation())) {
        // Not NOT_FOUND, which a program would take for a volume that is unmapped already.
        throw new AshlarException(
            e.code(),
            "Cannot tell whether the mapping from "
                + mappings.getFirst().cluster()
                + " is of this cluster; name a device from 'ashlar volume mapped'. "
                + e.getMessage(),
            e);
      }
      return mappings; // the command has no cluster
    }
  }
}
