package dev.ashlar.block.mapping;

import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.process.PidFile;
import dev.ashlar.linux.AtomicFile;
import dev.ashlar.linux.BootId;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.linux.ProcFs;
import dev.ashlar.mount.block.LocalDevice;
import dev.ashlar.mount.linux.KernelMount;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.hosting.Tickets;
import dev.ashlar.volume.lease.GatewayEndpoint;
import dev.ashlar.volume.lease.Ticket;
import java.io.IOException;
import java.io.Reader;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Properties;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The record of a mapped volume: a directory that outlives the mapping's processes.
 *
 * @param ticket lets each of its gateways return to the same attachment
 * @param label of the block device. It is unique, because the device of an earlier mapping may
 *     still be held open
 */
record Mapping(
    Path directory,
    String cluster,
    String clusterId,
    String volume,
    Ticket ticket,
    String label,
    LocalDevice.Driver driver,
    MappingSet set) {
  private static final Logger LOG = LoggerFactory.getLogger(Mapping.class);
  private static final String ROOT_VARIABLE = "ASHLAR_MAPPINGS";
  private static final String DEFAULT_ROOT = "/run/ashlar-mappings";
  private static final String FILE = "mapping.properties";
  private static final String PROBLEM_FILE = "problem";
  private static final String REQUESTS_FILE = "requests";
  private static final String RECALLABLE_FILE = "recallable";
  private static final Duration DETACH_TIMEOUT = Duration.ofSeconds(5);

  /** Below the limit of a gateway, because concurrent commands may choose the same mapping set. */
  private static final int FULL_MAPPINGS = 64;

  /**
   * Why a device does not work although its processes run.
   *
   * @param state as {@code volume mapped} shows it
   */
  record Problem(String state, String text) {}

  static Path root(Terminal terminal) {
    return Path.of(Objects.requireNonNullElse(terminal.variable(ROOT_VARIABLE), DEFAULT_ROOT))
        .toAbsolutePath()
        .normalize();
  }

  /**
   * The same key leads to the same directory, but only on this machine: its name distinguishes this
   * host's gateways from those of others. It is short enough to hold a Unix socket.
   */
  static Path directory(Path root, List<String> key) throws IOException {
    String text = String.join("\n", BootId.readLine(), root.toString(), String.join("\n", key));
    long hash =
        UUID.nameUUIDFromBytes(text.getBytes(StandardCharsets.UTF_8)).getLeastSignificantBits();
    return root.resolve("ashlar-" + Long.toHexString(hash));
  }

  static List<Mapping> all(Path root) throws IOException {
    List<Mapping> all = new ArrayList<>();
    if (Files.isDirectory(root)) {
      try (Stream<Path> entries = Files.list(root)) {
        for (Path directory : entries.filter(Files::isDirectory).toList()) {
          load(directory).ifPresent(all::add);
        }
      }
    }
    all.sort(Comparator.comparing(Mapping::volume));
    return all;
  }

  /** The first mapping set for a key that is not full. It may not exist yet. */
  static MappingSet setWithRoom(Path root, List<String> key) throws IOException {
    List<MappingSet> used = all(root).stream().map(Mapping::set).toList();
    for (int i = 0; ; i++) {
      MappingSet set =
          new MappingSet(directory(root, List.of(String.join("\n", key), String.valueOf(i))));
      if (Collections.frequency(used, set) < FULL_MAPPINGS) {
        return set;
      }
    }
  }

  static List<Mapping> allOf(MappingSet set) throws IOException {
    return all(set.directory().resolveSibling("")).stream()
        .filter(mapping -> mapping.set.equals(set))
        .toList();
  }

  /** The mapping of a set that has a label, unless it has been removed. */
  static Optional<Mapping> find(MappingSet set, String label) throws IOException {
    return allOf(set).stream().filter(mapping -> mapping.label.equals(label)).findAny();
  }

  static Optional<Mapping> load(Path directory) throws IOException {
    Properties saved = new Properties();
    try (Reader reader = Files.newBufferedReader(directory.resolve(FILE))) {
      saved.load(reader);
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
    String name = directory.getFileName().toString();
    return Optional.of(
        new Mapping(
            directory,
            saved.getProperty("cluster", ""),
            saved.getProperty("clusterId", ""),
            saved.getProperty("volume", ""),
            Tickets.load(saved),
            saved.getProperty("label", name),
            LocalDevice.Driver.valueOf(saved.getProperty("driver", "NBD")),
            new MappingSet(directory.resolveSibling(saved.getProperty("group", name)))));
  }

  void save() throws IOException {
    set.create();
    Files.createDirectories(directory);
    Files.createDirectories(
        mountPoint(),
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    Properties saved = new Properties();
    saved.setProperty("cluster", cluster);
    saved.setProperty("volume", volume);
    Tickets.save(ticket, saved);
    saved.setProperty("clusterId", clusterId);

    saved.setProperty("label", label);
    saved.setProperty("driver", driver.name());
    saved.setProperty("group", set.name());
    StringWriter text = new StringWriter();
    saved.store(text, null);
    AtomicFile.replace(directory.resolve(FILE), text.toString().getBytes(StandardCharsets.UTF_8));
  }

  /** False once the record has been removed or replaced. */
  boolean isCurrent() throws IOException {
    return load(directory).equals(Optional.of(this));
  }

  boolean hasOwnProcesses() {
    return set.directory().equals(directory);
  }

  /** Whether the device may go on, which includes that the kernel's cache is still valid. */
  boolean continues(Catalog catalog) throws AshlarException {
    return ticket.isValid(
        catalog, VolumeRef.parse(volume), GatewayEndpoint.of(set.gatewaySocket()));
  }

  boolean readOnly() {
    return !ticket.terms().writes();
  }

  /** Whether the mapping was made with one of these masters. Others may have changed since. */
  boolean hasMaster(List<String> masters) {
    return Stream.of(cluster.split(",", -1)).anyMatch(masters::contains);
  }

  Optional<Problem> problem() {
    String[] lines = ProcFs.read(directory.resolve(PROBLEM_FILE)).split("\n", 2);
    return lines.length < 2 ? Optional.empty() : Optional.of(new Problem(lines[0], lines[1]));
  }

  /** Does nothing if the mapping has been removed. */
  void report(@Nullable Problem problem) {
    try {
      if (problem == null) {
        Files.deleteIfExists(directory.resolve(PROBLEM_FILE));
      } else if (!problem().equals(Optional.of(problem)) && isCurrent()) {
        Files.writeString(directory.resolve(PROBLEM_FILE), problem.state + "\n" + problem.text);
      }
    } catch (IOException e) {
      LOG.debug("Cannot record the state of {}: {}", volume, e.getMessage());
    }
  }

  /** The last {@link #saveRequests}, or an empty text. */
  String savedRequests() {
    return ProcFs.read(directory.resolve(REQUESTS_FILE));
  }

  /** Records counts for {@link MappingMetrics}. Does nothing if the mapping has been removed. */
  void saveRequests(String counts) {
    try {
      if (isCurrent()) {
        AtomicFile.replace(
            directory.resolve(REQUESTS_FILE), counts.getBytes(StandardCharsets.UTF_8));
      }
    } catch (IOException e) {
      LOG.debug("Cannot record the requests of {}: {}", volume, e.getMessage());
    }
  }

  Optional<LocalDevice> device() {
    return LocalDevice.find(label);
  }

  /** The users' links lead through this one, so that none leads to a device that was reused. */
  Path deviceLink() {
    return directory.resolve("device");
  }

  /** The kernel releases the device when its last user has closed it. */
  void detach(LocalDevice device) throws IOException {
    Files.deleteIfExists(deviceLink());
    device.detach();
  }

  void setRecallable(boolean recallable) throws IOException {
    if (recallable) {
      Files.write(directory.resolve(RECALLABLE_FILE), new byte[0]);
    } else {
      Files.deleteIfExists(directory.resolve(RECALLABLE_FILE));
    }
  }

  /**
   * Detaches the device of a recallable mapping unless anything uses it, and returns whether it
   * has. The supervisor then removes the rest. Needs the lock.
   */
  boolean detachIfUnused() throws IOException {
    LocalDevice device = device().orElse(null);
    if (device == null
        || !Files.exists(directory.resolve(RECALLABLE_FILE))
        || device.usage().isPresent()) {
      return false;
    }
    boolean linked = Files.deleteIfExists(deviceLink());
    try {
      return device.detachIfClosed(label);
    } finally {
      if (linked && device().isPresent()) {
        Files.createSymbolicLink(deviceLink(), device.path());
      }
    }
  }

  /** Only such a device outlives its supervisor. */
  boolean hasNbdDevice() {
    return device().filter(found -> found.driver() == LocalDevice.Driver.NBD).isPresent();
  }

  Path mountPoint() {
    return directory.resolve("private", "fuse");
  }

  /** Names the mapping set's supervisor while that serves this mapping. */
  PidFile supervisor() {
    return hasOwnProcesses() ? set.supervisor() : new PidFile(directory.resolve("served.pid"));
  }

  /**
   * Removes the device, the record and, after the mapping set's last mapping, its processes; or as
   * much of them as is left. Needs the lock.
   */
  void remove(boolean force) throws IOException, InterruptedException {
    if (force) {
      stopServing(); // fails I/O that would keep a loop device from detaching
    }
    Optional<LocalDevice> device = device();
    if (device.isPresent()) {
      detach(device.get());
      if (!Deadline.await(DETACH_TIMEOUT, () -> device().isEmpty()) && !force) {
        throw inUse(
            device.get().path()
                + " is still open, perhaps in a container; it will be released when it is closed");
      }
    }
    stopServing();
    Optional<KernelMount> mount = KernelMount.at(mountPoint());
    if (mount.isPresent()) {
      mount.get().unmount(true);
    }
    if (hasOwnProcesses()) {
      set.stop();
      LocalFiles.delete(directory);
      return;
    }
    try (MappingLock _ = MappingLock.of(set.directory())) {
      if (allOf(set).stream().allMatch(this::equals)) {
        set.stop();
        LocalFiles.delete(set.directory());
      }
      LocalFiles.delete(directory);
    }
  }

  private void stopServing() throws IOException, InterruptedException {
    if (hasOwnProcesses()) {
      MappingSet.stop(supervisor(), Duration.ZERO);
    } else if (supervisor().process().isPresent()) {
      try {
        set.send(MappingSet.Request.STOP, label, volume);
      } catch (IOException e) {
        if (!Deadline.await(DETACH_TIMEOUT, () -> supervisor().process().isEmpty())) {
          throw e;
        }
      }
    }
  }

  static AshlarException inUse(String message) {
    return new AshlarException(ErrorCode.LEASE_LOST, message);
  }
}
