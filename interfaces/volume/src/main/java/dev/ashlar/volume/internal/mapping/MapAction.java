package dev.ashlar.volume.internal.mapping;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.internal.process.BackgroundProcess;
import dev.ashlar.cli.internal.process.JavaCommand;
import dev.ashlar.cli.internal.process.Logs;
import dev.ashlar.cli.internal.process.ShutdownHook;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.CredentialsOption;
import dev.ashlar.linux.Libc;
import dev.ashlar.mount.block.LocalDevice;
import dev.ashlar.mount.block.NbdDriver;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.Deadline;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.volume.VolumeIdentity;
import dev.ashlar.volume.VolumeInfo;
import dev.ashlar.volume.VolumeName;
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
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** {@code volume map}: serves a volume as a local block device, by default in the background. */
public final class MapAction {
  public static final VolumeAction ACTION =
      new VolumeAction(
          "map NAME[@SNAP]",
          "attach a volume as a local block device, and print its path",
          List.of(
              VolumeAction.flag("read-only", "refuse writes, and show the volume as it is now"),
              VolumeAction.option(
                  "driver", "DRIVER", "nbd or loop; default: nbd if the kernel has it"),
              VolumeAction.option(
                  "io-timeout",
                  "DURATION",
                  "how long I/O waits for the cluster or the gateway; default 10m"),
              VolumeAction.option(
                  "link",
                  "PATH",
                  "create a symbolic link that leads to the device while it is mapped"),
              VolumeAction.flag("foreground", "keep running until unmapped, and log to stderr"),
              VolumeAction.option("log", "FILE", "default ~/.local/state/ashlar/map-NAME.log")),
          call -> new MapAction(call).run());

  private static final JavaCommand.Memory MEMORY = new JavaCommand.Memory(256, 8, 512);
  private static final Duration DEFAULT_IO_TIMEOUT = Duration.ofMinutes(10);

  /** Long enough for the lease of a dead writer to expire. */
  private static final Duration WRITER_WAIT = Duration.ofSeconds(20);

  private final VolumeCall call;
  private final Invocation in;
  private final VolumeName name;
  private final String cluster;
  private final boolean readOnly;
  private final Duration ioTimeout;
  private final String driver;
  private final @Nullable Path link;

  private MapAction(VolumeCall call) throws UsageException, IOException {
    this.call = call;
    in = call.invocation();
    name = call.name(0);
    cluster = String.join(",", Connection.config(in).masters());
    Credentials credentials = CredentialsOption.loadForServing(in);
    readOnly =
        in.has("read-only")
            || name.isSnapshot()
            || (credentials != null && credentials.identity().readOnly());
    ioTimeout = in.duration("io-timeout", DEFAULT_IO_TIMEOUT);
    if (ioTimeout.toSeconds() < 1) {
      throw new UsageException("--io-timeout must be at least 1s");
    }
    driver = in.text("driver", "auto");
    if (!List.of("auto", "nbd", "loop").contains(driver)) {
      throw new UsageException("--driver must be nbd or loop, but is '" + driver + "'");
    }
    link = in.has("link") ? Path.of(in.text("link", "")).toAbsolutePath() : null;
    if (link != null
        && !Files.isSymbolicLink(link)
        && (Files.exists(link) || !Files.isDirectory(link.resolveSibling("")))) {
      throw new UsageException(
          "--link must name a symbolic link or a new file in an existing directory, but is '"
              + link
              + "'");
    }
  }

  static void requireRoot() throws FailedException {
    if (!System.getProperty("os.name").equals("Linux") || !Libc.isRoot()) {
      throw new FailedException(
          "Mapping and unmapping need root on Linux; use sudo, or connect a program to 'ashlar nbd'");
    }
  }

  private int run() throws UsageException, IOException, InterruptedException {
    requireRoot();
    if (!in.has("foreground")) {
      List<String> arguments =
          new ArrayList<>(
              List.of(
                  "volume",
                  "map",
                  name.toString(),
                  "--foreground",
                  "--driver=" + driver,
                  "--log=" + logFile()));
      arguments.addAll(gatewayOptions());
      if (link != null) {
        arguments.add("--link=" + link);
      }
      return BackgroundProcess.start(
          "mapping",
          name.toString(),
          JavaCommand.server(JavaCommand.Kind.MASTER, MEMORY, arguments),
          line -> line.startsWith("/dev/"),
          in.terminal());
    }
    if (in.has("log")) {
      Logs.toFile(logFile());
    } else {
      Logs.toStandardError();
    }
    String recorded = recordedCluster();
    Path directory =
        Mapping.directory(Mapping.root(in.terminal()), recorded, name.toString(), readOnly);
    MappingSupervisor supervisor;
    try (Mapping.Lock _ = Mapping.lock(directory)) {
      Mapping mapping = new Mapping(directory, recorded, name.toString(), readOnly, identity());
      Optional<LocalDevice> device = mapping.device();
      if (device.isPresent() && mapping.supervisor().process().isPresent()) {
        if (!continuesRecord(mapping)) {
          throw new FailedException(
              device.get().path()
                  + " shows an earlier state of "
                  + name
                  + "; run 'ashlar volume unmap "
                  + device.get().path()
                  + "' first");
        }
        if (!readOnly) {
          try (call) {
            device.get().grow(mapping.label(), call.volumes().info(name).sizeBytes());
          }
        }
        publish(mapping, device.get());
        return ExitCode.GOOD;
      }
      supervisor =
          new MappingSupervisor(
              mapping, new MappingGateway(mapping, gatewayOptions()), this::identity, ioTimeout);
      publish(
          mapping,
          device.isPresent() && isResumable(mapping, device.get())
              ? resume(mapping, supervisor)
              : create(mapping, supervisor));
      ShutdownHook.onStop(supervisor::terminate);
      ShutdownHook.install();
    }
    supervisor.awaitEnd();
    supervisor.stop();
    return ExitCode.GOOD;
  }

  private static boolean continuesRecord(Mapping mapping) throws IOException {
    return Mapping.load(mapping.directory())
        .filter(previous -> previous.continuesAs(mapping.identity()))
        .isPresent();
  }

  /** Decides about the device of a mapping whose supervisor died. One that is idle is replaced. */
  private boolean isResumable(Mapping mapping, LocalDevice device) throws IOException {
    if (device.driver() == LocalDevice.Driver.NBD && continuesRecord(mapping)) {
      return true;
    }
    Optional<String> usage = device.usage();
    if (usage.isPresent()) {
      throw new FailedException(
          "The earlier mapping of "
              + name
              + " has failed, and "
              + device.path()
              + " is still "
              + usage.get()
              + "; release it, then map again");
    }
    return false;
  }

  private static LocalDevice resume(Mapping mapping, MappingSupervisor supervisor)
      throws IOException, InterruptedException {
    mapping.supervisor().claim();
    return supervisor.start(LocalDevice.Driver.NBD);
  }

  private LocalDevice create(Mapping mapping, MappingSupervisor supervisor)
      throws UsageException, IOException, InterruptedException {
    LocalDevice.Driver chosen = chooseDriver();
    mapping.remove(false);
    requireMappable(mapping);
    mapping.save();
    try {
      mapping.supervisor().claim();
      return supervisor.start(chosen);
    } catch (IOException | RuntimeException e) {
      mapping.remove(true);
      throw e;
    }
  }

  private LocalDevice.Driver chooseDriver() throws FailedException, InterruptedException {
    if (!driver.equals("loop") && NbdDriver.isAvailable()) {
      return LocalDevice.Driver.NBD;
    }
    if (driver.equals("nbd")) {
      throw new FailedException(
          "The NBD driver is not available: it needs Linux 5.14, the module nbd and the host's network namespace. Use --driver loop");
    }
    return LocalDevice.Driver.LOOP;
  }

  /** Without this check, a second writer would learn of the first only from I/O errors. */
  private void requireMappable(Mapping mapping) throws UsageException, IOException {
    try (call) {
      VolumeInfo info = call.volumes().info(name);
      if (info.sizeBytes() % LocalDevice.SECTOR_BYTES != 0) {
        long rounded =
            Math.ceilDiv(info.sizeBytes(), LocalDevice.SECTOR_BYTES) * LocalDevice.SECTOR_BYTES;
        throw new FailedException(
            "The size of "
                + name
                + " is not a multiple of 512 bytes, so a block device would hide its end; run 'ashlar volume resize "
                + name.volume()
                + " "
                + rounded
                + "' first");
      }
      Deadline deadline = new Deadline(RealWorld.INSTANCE, WRITER_WAIT);
      for (Optional<String> writer = otherWriter(info, mapping);
          !readOnly && writer.isPresent();
          writer = otherWriter(call.volumes().info(name), mapping)) {
        if (!deadline.pause()) {
          throw new FailedException(
              "Volume "
                  + name
                  + " is attached by "
                  + writer.get()
                  + "; disconnect its clients first, or add --read-only");
        }
      }
    }
  }

  /** Finds another writer. A writable mapping counts even without a lease, due to its cache. */
  private static Optional<String> otherWriter(VolumeInfo info, Mapping mapping) {
    Stream<String> mappings =
        info.clients().stream()
            .filter(client -> !client.readOnly())
            .map(VolumeInfo.Client::gateway)
            .filter(Mapping::isPrivateGateway);
    return Stream.concat(Stream.ofNullable(info.servedBy()), mappings)
        .filter(gateway -> !gateway.contains(mapping.label()))
        .findFirst();
  }

  /** The masters under which the volume is mapped already. Some may have changed since. */
  private String recordedCluster() throws IOException {
    List<String> masters = List.of(cluster.split(",", -1));
    return Mapping.all(Mapping.root(in.terminal())).stream()
        .filter(mapping -> mapping.volume().equals(name.toString()))
        .map(Mapping::cluster)
        .filter(known -> Stream.of(known.split(",", -1)).anyMatch(masters::contains))
        .findFirst()
        .orElse(cluster);
  }

  /** Fetches the volume's identity and disconnects, because only the gateway needs the cluster. */
  private String identity() throws IOException {
    try (call) {
      return VolumeIdentity.of(call.fs(), name, !readOnly);
    } catch (UsageException e) {
      throw new IllegalStateException("The options were checked at the start", e);
    }
  }

  /** Returns the gateway's options, with absolute paths: it has another working directory. */
  private List<String> gatewayOptions() {
    List<String> options =
        new ArrayList<>(
            List.of(
                "--cluster=" + cluster,
                "--credentials=" + Objects.toString(CredentialsOption.directoryForServing(in), ""),
                "--io-timeout=" + ioTimeout.toSeconds() + "s"));
    if (readOnly) {
      options.add("--read-only");
    }
    return options;
  }

  private Path logFile() throws FailedException {
    return Logs.prepareFile(
        Logs.chosenFile(in, "map-" + name + (in.has("read-only") ? "-read-only" : "") + ".log"));
  }

  private void publish(Mapping mapping, LocalDevice device) throws IOException {
    if (link != null) { // through the record, so that it never leads to a device that was reused
      Path recorded = mapping.directory().resolve("device");
      replaceLink(recorded, device.path());
      replaceLink(link, recorded);
    }
    in.terminal().out().println(device.path());
    in.terminal().out().flush();
  }

  private static void replaceLink(Path link, Path target) throws IOException {
    Files.deleteIfExists(link);
    Files.createSymbolicLink(link, target);
  }
}
