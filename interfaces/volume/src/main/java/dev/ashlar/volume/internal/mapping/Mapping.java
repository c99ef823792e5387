package dev.ashlar.volume.internal.mapping;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.internal.process.PidFile;
import dev.ashlar.linux.AtomicFile;
import dev.ashlar.linux.BootId;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.mount.block.LocalDevice;
import dev.ashlar.mount.linux.KernelMount;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.protocol.internal.Deadline;
import dev.ashlar.volume.VolumeIdentity;
import java.io.IOException;
import java.io.Reader;
import java.io.StringWriter;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Properties;
import java.util.UUID;
import java.util.concurrent.locks.ReentrantLock;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The record of a mapped volume: a directory that outlives the mapping's processes. The name of the
 * directory is also the label of the block device.
 *
 * @param identity of the volume when it was mapped; see {@link VolumeIdentity}
 */
record Mapping(Path directory, String cluster, String volume, boolean readOnly, String identity) {
  private static final String ROOT_VARIABLE = "ASHLAR_MAPPINGS";
  private static final String DEFAULT_ROOT = "/run/ashlar-mappings";
  private static final String FILE = "mapping.properties";
  private static final Pattern SOCKET = Pattern.compile("/ashlar-\\p{XDigit}+/private/nbd ");
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(30);
  private static final Duration DETACH_TIMEOUT = Duration.ofSeconds(5);

  static Path root(Terminal terminal) {
    return Path.of(Objects.requireNonNullElse(terminal.variable(ROOT_VARIABLE), DEFAULT_ROOT))
        .toAbsolutePath()
        .normalize();
  }

  /**
   * The same arguments lead to the same directory, but only on this machine: its name distinguishes
   * this mapping's gateway from those of other hosts. It is short enough to hold a Unix socket.
   */
  static Path directory(Path root, String cluster, String volume, boolean readOnly)
      throws IOException {
    String boot = BootId.readLine();
    String key =
        String.join("\n", boot, root.toString(), cluster, volume, String.valueOf(readOnly));
    long hash =
        UUID.nameUUIDFromBytes(key.getBytes(StandardCharsets.UTF_8)).getLeastSignificantBits();
    return root.resolve("ashlar-" + Long.toHexString(hash));
  }

  /** Excludes other processes and threads from a mapping. */
  record Lock(FileChannel file) implements AutoCloseable {
    /** A file lock belongs to the whole process, which works on one mapping only. */
    private static final ReentrantLock THREADS = new ReentrantLock();

    @Override
    public void close() throws IOException {
      try {
        file.close();
      } finally {
        THREADS.unlock();
      }
    }
  }

  /** Waits for the current holder, whose own waits have timeouts. */
  static Lock lock(Path directory) throws IOException {
    Path file = Files.createDirectories(directory.resolveSibling("")).resolve("lock");
    Lock lock =
        new Lock(FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE));
    Lock.THREADS.lock();
    try {
      var _ =
          lock.file.lock(
              directory.getFileName().toString().hashCode() & Integer.MAX_VALUE, 1, false);
      return lock;
    } catch (IOException e) {
      lock.close();
      throw e;
    }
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

  static Optional<Mapping> load(Path directory) throws IOException {
    Properties saved = new Properties();
    try (Reader reader = Files.newBufferedReader(directory.resolve(FILE))) {
      saved.load(reader);
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
    return Optional.of(
        new Mapping(
            directory,
            saved.getProperty("cluster", ""),
            saved.getProperty("volume", ""),
            Boolean.parseBoolean(saved.getProperty("readOnly")),
            saved.getProperty("identity", "")));
  }

  void save() throws IOException {
    Files.createDirectories(directory);
    Files.createDirectories(
        mountPoint(),
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    Properties saved = new Properties();
    saved.setProperty("cluster", cluster);
    saved.setProperty("volume", volume);
    saved.setProperty("readOnly", String.valueOf(readOnly));
    saved.setProperty("identity", identity);
    StringWriter text = new StringWriter();
    saved.store(text, null);
    AtomicFile.replace(directory.resolve(FILE), text.toString().getBytes(StandardCharsets.UTF_8));
  }

  String label() {
    return directory.getFileName().toString();
  }

  /** Whether the device's cached data is still valid for a volume with this identity. */
  boolean continuesAs(String current) {
    return VolumeIdentity.continues(identity, current, UnixDomainSocketAddress.of(socket()));
  }

  /** Whether the description of a gateway is that of any mapping, on any host. */
  static boolean isPrivateGateway(String gateway) {
    return SOCKET.matcher(gateway).find();
  }

  Optional<LocalDevice> device() {
    return LocalDevice.find(label());
  }

  /** The gateway's socket, which only root can reach. */
  Path socket() {
    return directory.resolve("private", "nbd");
  }

  Path mountPoint() {
    return directory.resolve("private", "fuse");
  }

  PidFile supervisor() {
    return new PidFile(directory.resolve("supervisor.pid"));
  }

  PidFile gateway() {
    return new PidFile(directory.resolve("gateway.pid"));
  }

  /**
   * Removes the device, the processes and the record, or as much of them as is left. Needs the
   * lock.
   */
  void remove(boolean force) throws IOException, InterruptedException {
    if (force) {
      stop(supervisor(), Duration.ZERO); // fails I/O that would keep a loop device from detaching
    }
    Optional<LocalDevice> device = device();
    if (device.isPresent()) {
      device.get().detach();
      if (!Deadline.await(DETACH_TIMEOUT, () -> device().isEmpty()) && !force) {
        throw new FailedException(
            device.get().path()
                + " is still open, perhaps in a container; it will be released when it is closed");
      }
    }
    stop(supervisor(), Duration.ZERO); // it holds no data, and would wait for the lock
    stop(gateway(), STOP_TIMEOUT);
    Optional<KernelMount> mount = KernelMount.at(mountPoint());
    if (mount.isPresent()) {
      mount.get().unmount(true);
    }
    LocalFiles.delete(directory);
  }

  /** Asks a process to end, kills it after the grace period, and waits until it has ended. */
  static void stop(PidFile file, Duration grace) throws IOException, InterruptedException {
    ProcessHandle process = file.process().orElse(null);
    if (process == null || process.equals(ProcessHandle.current())) {
      return;
    }
    Calls.Call<Boolean, IOException> ended = () -> file.process().isEmpty();
    if (grace.isPositive() && process.destroy() && Deadline.await(grace, ended)) {
      return;
    }
    process.destroyForcibly();
    if (!Deadline.await(STOP_TIMEOUT, ended)) {
      throw new FailedException("Process " + process.pid() + " was killed but does not end");
    }
  }
}
