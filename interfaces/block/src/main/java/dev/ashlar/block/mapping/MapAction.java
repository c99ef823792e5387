package dev.ashlar.block.mapping;

import dev.ashlar.block.command.VolumeAction;
import dev.ashlar.block.command.VolumeCall;
import dev.ashlar.cli.ChoiceOption;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.process.ClientUnits;
import dev.ashlar.cli.process.Logs;
import dev.ashlar.cli.remote.CredentialsOption;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.linux.Libc;
import dev.ashlar.mount.block.LocalDevice;
import dev.ashlar.mount.block.NbdDriver;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Release;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.hosting.Tickets;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** {@code volume map}: serves a volume as a local block device, by default in the background. */
public final class MapAction {
  public static final VolumeAction ACTION =
      new VolumeAction(
          "map NAME[@SNAP]",
          "attach a volume as a local block device, and print its path",
          List.of(
              VolumeAction.flag("read-only", "refuse writes, and show the volume as it is now"),
              new ChoiceOption(
                  "driver",
                  "DRIVER",
                  "nbd or loop; default: nbd if the kernel has it",
                  List.of("nbd", "loop")),
              MappingProcesses.IO_TIMEOUT,
              VolumeAction.option(
                  "link",
                  "PATH",
                  "create and print a symbolic link that leads to the device while it is mapped"),
              VolumeAction.flag(
                  "shared", "let several hosts map it, and write in turns; use only with O_DIRECT"),
              VolumeAction.flag(
                  "movable",
                  "let a later mapping on another host take over with its first write; use only with O_DIRECT"),
              VolumeAction.option(
                  "while",
                  "PATH",
                  "with --shared or --movable: fail all I/O once this file of the cluster is removed"),
              VolumeAction.flag(
                  "no-recall",
                  "with --link: keep the unused device when another host or a command needs the volume"),
              VolumeAction.flag(
                  "foreground",
                  "serve the device from this process until it is unmapped, and log to stderr"),
              MappingProcesses.LOG),
          call -> new MapAction(call).run());

  private final VolumeCall call;
  private final Invocation in;
  private final VolumeRef name;
  private final MappingSettings settings;
  private final boolean readOnly;

  private final String driver;
  private final @Nullable Path link;
  private @Nullable MappingSetSupervisor foreground;

  private MapAction(VolumeCall call) throws UsageException, IOException {
    this.call = call;
    in = call.invocation();
    name = call.name(0);
    settings = MappingSettings.of(in);
    Credentials credentials = CredentialsOption.loadForServing(in);
    readOnly =
        in.has("read-only")
            || name.isSnapshot()
            || (credentials != null && credentials.identity().readOnly());

    if (in.has("shared") && in.has("movable")) {
      throw new UsageException("Give either --shared or --movable");
    }
    if (in.has("while") && !admitsOthers()) {
      throw new UsageException("--while needs --shared or --movable");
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
    String recorded = recordedCluster();
    Path directory =
        Mapping.directory(root(), List.of(recorded, name.toString(), String.valueOf(readOnly)));
    try (call;
        MappingLock _ = MappingLock.ofCommands(directory);
        MappingLock _ = MappingLock.of(directory)) {
      Mapping mapping = Mapping.load(directory).orElse(null);
      if (mapping == null || !reuse(mapping)) {
        mapping = create(directory, recorded);
        mapping.setRecallable(allowsRecall());
      } else if (!allowsRecall()) {
        mapping.setRecallable(false);
      }
      publish(
          mapping,
          mapping
              .device()
              .orElseThrow(() ->
                  new FailedException("The new device is not listed in /sys/block; mount /sys")));
    }
    if (foreground != null) {
      foreground.awaitEnd();
    }
    return ExitCode.GOOD;
  }

  /** A caller without a link knows only the device, whose number another volume could get next. */
  private boolean allowsRecall() {
    return link != null && !in.has("no-recall");
  }

  private boolean admitsOthers() {
    return in.has("shared") || in.has("movable");
  }

  private Path root() {
    return Mapping.root(in.terminal());
  }

  /** Keeps or resumes an earlier mapping if that is possible, and otherwise removes it. */
  private boolean reuse(Mapping earlier) throws UsageException, IOException, InterruptedException {
    LocalDevice device = earlier.device().orElse(null);
    boolean served = earlier.supervisor().process().isPresent();
    if (device != null
        && earlier.ticket().terms().mode() == AttachmentRow.Mode.MOVABLE
        && device.usage().isEmpty()
        && isOvertaken(earlier)) {
      earlier.remove(true);
      return false;
    }
    if (device != null
        && (served || device.driver() == LocalDevice.Driver.NBD)
        && earlier.continues(catalog())) {

      if (admitsOthers() && !readOnly && !earlier.ticket().terms().equals(terms())) {
        throw Mapping.inUse(
            name
                + " is mapped as "
                + device.path()
                + " with another --shared, --movable or --while; unmap it first");
      }
      if (!served) {
        serve(earlier);
      }
      // The kernel stops all I/O of a growing device until the requests that wait have ended.
      if (!readOnly
          && earlier.problem().filter(problem -> problem.state().equals("hung")).isEmpty()) {
        device.grow(earlier.label(), call.volumes().info(name).sizeBytes());
      }
      return true;
    }
    if (device != null && served) {
      if (earlier.detachIfUnused()) {
        earlier.remove(true);
        return false;
      }
      throw Mapping.inUse(
          device.path()
              + " shows an earlier state of "
              + name
              + "; run "
              + ShellWords.command("ashlar volume unmap %s", device.path())
              + " first");
    }
    Optional<String> usage = device == null ? Optional.empty() : device.usage();
    if (device != null && usage.isPresent()) {
      earlier.detach(device); // ends the I/O that an NBD device holds back
      throw Mapping.inUse(
          "The earlier mapping of "
              + name
              + " has failed, and "
              + device.path()
              + " is still "
              + usage.get()
              + "; release it, then map again");
    }
    earlier.remove(true);
    return false;
  }

  /**
   * Whether a later movable mapping has taken the volume, or still could. One with --while is kept
   * for as long as it works, because its users may be in containers, where this process misses
   * them.
   */
  private boolean isOvertaken(Mapping movable) throws UsageException, IOException {
    return !movable.continues(catalog())
        || (movable.ticket().terms().permit() == 0 && !movable.ticket().isLatest(catalog()));
  }

  private Mapping create(Path directory, String recordedCluster)
      throws UsageException, IOException, InterruptedException {
    LocalDevice.Driver chosen = chooseDriver();
    MappingSet set =
        in.has("foreground") ? new MappingSet(directory) : Mapping.setWithRoom(root(), setKey());
    requireWholeSectors();
    String label = directory.getFileName() + "-" + UUID.randomUUID().toString().substring(0, 8);
    String cluster = clusterId(call.fs());
    return new Tickets(call.volumes().attacher().leases())
        .issue(
            name,
            terms(),
            set.name(),
            ticket -> {
              Mapping mapping =
                  new Mapping(
                      directory,
                      recordedCluster,
                      cluster,
                      name.toString(),
                      ticket,
                      label,
                      chosen,
                      set);
              try {
                serve(mapping);
                return mapping;
              } catch (IOException | RuntimeException e) {
                mapping.remove(true);
                throw e;
              }
            },
            mapping -> mapping.remove(true));
  }

  private Catalog catalog() throws UsageException, IOException {
    return call.volumes().attacher().catalog();
  }

  static String clusterId(AshlarFileSystem fs) throws AshlarException {
    return Long.toHexString(fs.admin().status().cluster());
  }

  private AttachmentRow.Terms terms() throws UsageException, IOException {
    long permit =
        in.has("while") ? call.fs().resolve(in.text("while", ""), false).attr().inode() : 0;
    return Tickets.terms(readOnly, in.has("shared"), in.has("movable"), permit);
  }

  /**
   * What mappings must have in common to share their processes. Without a scope of their own, those
   * end with the service that has started them.
   */
  private List<String> setKey() throws IOException {
    List<String> key = new ArrayList<>(settings.arguments());
    key.add(in.has("log") ? MappingProcesses.logFile(in).toString() : "");
    key.add(System.getProperty("java.class.path"));
    key.add(Release.VERSION);
    key.add(Files.readSymbolicLink(Path.of("/proc/self/ns/net")).toString());
    key.add(ClientUnits.prepareScope() ? "" : Files.readString(Path.of("/proc/self/cgroup")));
    return key;
  }

  private void serve(Mapping mapping) throws UsageException, IOException, InterruptedException {
    MappingSet set = mapping.set();
    if (mapping.hasOwnProcesses() && in.has("foreground")) {
      if (in.has("log")) {
        Logs.toFile(Logs.prepareFile(MappingProcesses.logFile(in)));
      } else {
        Logs.toStandardError();
      }
      mapping.save();
      MappingProcesses.saveSettings(mapping, in);
      foreground = new MappingSetSupervisor(set, settings);
      foreground.serve(mapping);
      foreground.listen();
      return;
    }
    try (MappingLock _ = mapping.hasOwnProcesses() ? null : MappingLock.of(set.directory())) {
      mapping.save();
      MappingProcesses.saveSettings(mapping, in);
      MappingProcesses.requireSupervisor(set, in.terminal());
    }
    set.send(MappingSet.Request.SERVE, mapping.label(), mapping.volume());
  }

  private LocalDevice.Driver chooseDriver() throws FailedException {
    if (!driver.equals("loop") && NbdDriver.isAvailable()) {
      return LocalDevice.Driver.NBD;
    }
    if (driver.equals("nbd")) {
      throw new FailedException(
          "The NBD driver is not available: it needs Linux 5.14, the module nbd and the host's network namespace. Use --driver loop");
    }
    return LocalDevice.Driver.LOOP;
  }

  private void requireWholeSectors() throws UsageException, IOException {
    VolumeInfo info = call.volumes().info(name);
    if (info.sizeBytes() % LocalDevice.SECTOR_BYTES != 0) {
      long rounded =
          Math.ceilDiv(info.sizeBytes(), LocalDevice.SECTOR_BYTES) * LocalDevice.SECTOR_BYTES;
      throw new FailedException(
          "The size of "
              + name
              + " is not a multiple of 512 bytes, so a block device would hide its end; run "
              + ShellWords.command("ashlar volume resize %s %s", name.volume(), rounded)
              + " first");
    }
  }

  /** The masters under which the volume is mapped already. Some may have changed since. */
  private String recordedCluster() throws IOException {
    List<String> masters = List.of(settings.cluster().split(",", -1));
    return Mapping.all(root()).stream()
        .filter(mapping -> mapping.volume().equals(name.toString()))
        .filter(mapping -> mapping.hasMaster(masters))
        .map(Mapping::cluster)
        .findFirst()
        .orElse(settings.cluster());
  }

  private void publish(Mapping mapping, LocalDevice device) throws IOException {
    if (link != null) {
      replaceLink(mapping.deviceLink(), device.path());
      replaceLink(link, mapping.deviceLink());
    }
    in.terminal().out().println(link == null ? device.path() : link);
    in.terminal().out().flush();
  }

  private static void replaceLink(Path link, Path target) throws IOException {
    Files.deleteIfExists(link);
    Files.createSymbolicLink(link, target);
  }
}
