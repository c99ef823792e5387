package dev.ashlar.block.mapping;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.process.ClientUnits;
import dev.ashlar.cli.process.Logs;
import dev.ashlar.mount.AshlarMount;
import dev.ashlar.mount.block.LocalDevice;
import dev.ashlar.mount.linux.MountSet;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Unmounts this host's mounts and the file systems on its mapped volumes, then unmaps those. It is
 * the stop command of {@code ashlar-unmount.service}; see {@link ClientUnits}.
 *
 * <p>At a shutdown it ends the remaining users. Otherwise a user makes it cancel the stop.
 */
public final class ClientShutdown {
  public static final String COMMAND = "stop-clients";

  private static final Duration UNITS_TIMEOUT = Duration.ofMinutes(5);
  private static final Duration UNITS_POLL = Duration.ofMillis(200);

  /** As long as systemd waits between SIGTERM and SIGKILL. */
  private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(90);

  private static final Duration BUSY_TIMEOUT = Duration.ofSeconds(10);

  private final Logger log = LoggerFactory.getLogger(ClientShutdown.class);
  private final List<Mapping> mappings;
  private final List<LocalDevice> devices;
  private final MountSet mounts;

  private ClientShutdown(Path root) throws IOException {
    mappings = Mapping.all(root).stream().filter(mapping -> mapping.device().isPresent()).toList();
    devices = mappings.stream().flatMap(mapping -> mapping.device().stream()).toList();
    mounts =
        new MountSet(
            devices.stream().flatMap(device -> device.withDependents().stream()).toList(),
            Set.of(AshlarMount.TYPE));
  }

  public static int run(Terminal terminal) {
    Logs.toStandardError();
    try {
      awaitOtherUnits();
      new ClientShutdown(Mapping.root(terminal)).stop(ClientUnits.isShuttingDown());
      return ExitCode.GOOD;
    } catch (IOException | InterruptedException e) {
      LoggerFactory.getLogger(ClientShutdown.class).error("{}", Program.explain(e));
      return ExitCode.FAILED;
    }
  }

  /**
   * Any program may open a file for its last record, so every unit that is not ordered to outlive
   * the clients ends first. One look could fall between two jobs.
   */
  private static void awaitOtherUnits() throws IOException, InterruptedException {
    long deadline = System.nanoTime() + UNITS_TIMEOUT.toNanos();
    for (int quiet = 0; quiet < 2 && System.nanoTime() - deadline < 0; ) {
      Thread.sleep(UNITS_POLL);
      quiet = ClientUnits.othersAreStopping() ? 0 : quiet + 1;
    }
  }

  private void stop(boolean shutdown) throws IOException, InterruptedException {
    if (shutdown) {
      endUsers();
    }
    Optional<String> obstacle =
        Deadline.await(BUSY_TIMEOUT, () -> release().isEmpty()) ? Optional.empty() : release();
    if (obstacle.isPresent() && shutdown) {
      var _ = mounts.unmount();
      mounts.sync();
      throw new FailedException(obstacle.get() + "; synced it instead");
    }
    if (obstacle.isPresent()) {
      if (!ClientUnits.cancelStop()) {
        awaitOtherUnits();
        stop(true);
        return;
      }
      throw new FailedException(
          obstacle.get() + "; the clients keep running. Release it, then stop them again");
    }
    for (Mapping mapping : mappings) {
      try (MappingLock _ = MappingLock.of(mapping.directory())) {
        if (mapping.isCurrent()) {
          mapping.remove(false);
        }
      }
    }
  }

  /** systemd would signal these processes only after the network and the servers have stopped. */
  private void endUsers() throws IOException, InterruptedException {
    List<ProcessHandle> users = users(mounts, mappings);
    for (ProcessHandle user : users) {
      log.info("Stopping {}, which uses a mount or a mapped volume", describe(user));
      user.destroy();
    }
    var _ =
        Deadline.await(
            EXIT_TIMEOUT,
            () ->
                users.stream().allMatch(user -> user.info().command().isEmpty())
                    && users(mounts, mappings).isEmpty());
    for (ProcessHandle user : users(mounts, mappings)) {
      log.warn("Killing {}, which still uses a mount or a mapped volume", describe(user));
      user.destroyForcibly();
    }
  }

  /** Unmounts everything unless a process uses any of it. Returns the obstacle, if there is one. */
  private Optional<String> release() throws IOException {
    List<ProcessHandle> users = users(mounts, mappings);
    if (!users.isEmpty()) {
      return Optional.of("A mount or a mapped volume is in use by " + describe(users.getFirst()));
    }
    Optional<String> obstacle = mounts.unmount();
    for (int i = 0; obstacle.isEmpty() && i < devices.size(); i++) {
      LocalDevice device = devices.get(i);
      obstacle = device.usage().map(usage -> device.path() + " is " + usage);
    }
    return obstacle;
  }

  /**
   * Leaves out the mappings' own processes. A supervisor that got SIGTERM opens files on the mounts
   * to find their users, and its children do to sync them.
   */
  static List<ProcessHandle> users(MountSet mounts, List<Mapping> mappings) throws IOException {
    List<ProcessHandle> users = new ArrayList<>(mounts.users());
    for (Mapping mapping : mappings) {
      mapping
          .supervisor()
          .process()
          .ifPresent(
              own -> users.removeAll(Stream.concat(Stream.of(own), own.descendants()).toList()));
    }
    return users;
  }

  private static String describe(ProcessHandle process) {
    return "process "
        + process.pid()
        + " ("
        + Terminal.harmless(process.info().command().orElse("ended"))
        + ")";
  }
}
