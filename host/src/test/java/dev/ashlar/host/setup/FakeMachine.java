package dev.ashlar.host.setup;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardCopyOption.COPY_ATTRIBUTES;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.drive.Medium;
import dev.ashlar.chunkserver.store.directory.DiskDirectory;
import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.admin.DiskCommand;
import dev.ashlar.cli.remote.HostDefaults;
import dev.ashlar.host.setup.disks.BootEntries;
import dev.ashlar.host.setup.disks.DiskActions;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.machine.Machine;
import dev.ashlar.host.setup.machine.Masters;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.linux.Programs;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.pki.CertificateAuthority;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.protocol.security.PemFiles;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * A model of the host h1 in a temporary directory. It starts no program and opens no socket, and
 * can kill the running command before any of its effects. An unsafe effect fails the test.
 */
public final class FakeMachine implements Machine {
  static final String NAME = "h1";

  /** Ends a command as a signal would: no catch clause sees it. */
  static final class Killed extends Error {
    private static final long serialVersionUID = 1;

    Killed(String effect) {
      super(effect);
    }
  }

  /**
   * All state that is not in files, also that of the {@link FakeCluster}.
   *
   * <pre>
   * signature DEVICE   TYPE,UUID,LABEL
   * subsystem DEVICE   of a LUKS header
   * mount POINT        the device
   * unmounted DEVICE   the names of the files on it
   * foreign-owner DEVICE  if its files have the uid of another installation
   * disk-id            of every disk that is inspected
   * medium PATH, type PATH, hangs DEVICE
   * running HOST UNIT, enabled UNIT
   * </pre>
   */
  final Map<String, String> facts = new TreeMap<>();

  final ByteArrayOutputStream warnings = new ByteArrayOutputStream();
  final Host host;
  final Terminal terminal;
  private final Path root;
  private int effectsLeft = -1;
  private int queries;
  private int authorities;

  public FakeMachine(Path root) throws IOException {
    this.root = root;
    host = new Host(this);
    for (String directory :
        List.of(
            "/run/systemd/system",
            "/var/lib/ashlar",
            "/dev/mapper",
            "/srv",
            "/lib/systemd/system-generators/systemd-cryptsetup-generator")) {
      Files.createDirectories(host.path(directory));
    }
    for (String device : List.of("sdb", "sdc", "sdd")) {
      Files.createFile(host.path("/dev/" + device));
    }
    host.write(host.path("/proc/sys/kernel/hostname"), NAME);
    host.write(host.fstab, "/dev/sda1 / ext4 defaults 0 1\n");
    OutputStream nowhere = OutputStream.nullOutputStream();
    PrintStream steps =
        new PrintStream(nowhere) {
          @Override
          public void println(String line) {
            if (line.matches("\\d+\\. .*")) {
              effect("step " + line);
            }
          }
        };
    terminal =
        new Terminal(
            InputStream.nullInputStream(),
            steps,
            Channels.newChannel(nowhere),
            new PrintStream(warnings, true, StandardCharsets.UTF_8),
            false,
            false,
            Map.of());
  }

  /** Lets the next command have so many effects, and then kills it. */
  void killAfter(int effects) {
    effectsLeft = effects;
  }

  /** Sees the description of each effect, just before it happens. */
  Consumer<String> beforeEffect = _ -> {};

  void effect(String description) {
    queries = 0;
    beforeEffect.accept(description);
    if (effectsLeft-- == 0) {
      throw new Killed(description);
    }
  }

  /** The model changes only through effects, so a command that keeps asking would wait in vain. */
  void countQuery() {
    assertTrue(++queries < 100, "The command waits for a state that never comes");
  }

  /** The facts of one kind, by the rest of their keys. */
  Map<String, String> all(String kind) {
    Map<String, String> found = new TreeMap<>();
    facts.forEach((key, value) -> {
      if (key.startsWith(kind + " ")) {
        found.put(key.substring(kind.length() + 1), value);
      }
    });
    return found;
  }

  boolean runs(String name, String unit) {
    return facts.containsKey("running " + name + " " + unit);
  }

  /** Runs a command line whose absolute paths are those of the modelled host. */
  void runAshlar(String line) throws Exception {
    List<String> words =
        Stream.of(line.split(" ", -1))
            .map(word -> word.startsWith("/") ? host.path(word).toString() : word)
            .toList();
    CliCommand command =
        switch (words.getFirst()) {
          case "init" -> new InitCommand(host);
          case "join" -> new JoinCommand(host);
          case "leave" -> new LeaveCommand(host);
          case "readdress" -> new ReaddressCommand(host, Duration.ZERO);
          case "cluster" -> new ClusterCommand(host);
          case "recover" -> new RecoverCommand(host, null);
          default -> new DiskCommand(new DiskActions(host, Duration.ZERO).actions());
        };
    assertEquals(
        0,
        command.run(
            new Invocation(Program.parse(command, words.subList(1, words.size())), terminal)));
  }

  /** Models another host of the cluster, with a master, a chunk server and a disk. */
  void addHost(String name) {
    facts.putAll(
        Map.of(
            "master " + name,
            name + "-0000",
            "server " + name,
            "active",
            "disk " + name + " /data",
            "active"));
    for (String unit : List.of(Host.MASTER_UNIT, Host.SERVER_UNIT, Host.CLIENTS_UNIT)) {
      facts.put("running " + name + " " + unit, "");
    }
  }

  @Override
  public Programs.Result run(List<String> command) throws IOException {
    String last = command.getLast();
    switch (command.getFirst()) {
      case "setpriv", "sh" -> {}
      case "lsblk" -> {
        return output(
            all("mount").entrySet().stream()
                .filter(mount -> mount.getValue().equals(last))
                .map(Map.Entry::getKey)
                .findAny()
                .orElse(""));
      }
      case "wipefs" -> {
        assertFalse(facts.containsKey("hangs " + last), "reads a device that hangs");
        return output(facts.getOrDefault("signature " + last, ""));
      }
      case "systemctl" -> {
        return systemctl(NAME, command.subList(1, command.size()));
      }
      case "ssh" -> {
        int at = command.indexOf("systemctl");
        return systemctl(command.get(at - 1), command.subList(at + 1, command.size()));
      }
      case "cryptsetup" -> {
        return cryptsetup(command);
      }
      case "chown" -> {
        effect(command.toString());
        if (command.contains("-R")) {
          facts.remove("foreign-owner " + facts.get("mount " + last));
        }
      }
      case "fallocate" -> effect(command.toString());
      case "blockdev" -> {
        return output((9L << 30) + "\n");
      }
      case "blkdiscard" -> {
        effect(command.toString());
        assertFalse(all("mount").containsValue(last), "in use");
        facts.put("zeros " + last + " " + option(command, "offset"), option(command, "length"));
        if (option(command, "offset").equals("0")) {
          facts.remove("signature " + last);
        }
      }
      case "umount" -> { // of a probe
        LocalFiles.delete(Path.of(last));
        facts.remove("mount " + last);
      }
      case "mkfs.ext4" ->
          format(
              last,
              "ext4",
              command.get(command.indexOf("-U") + 1),
              command.get(command.indexOf("-L") + 1));
      case "mount" -> mount(command.get(command.size() - 2), last, command.contains("-o"));
      default -> throw new AssertionError("Not modelled: " + command);
    }
    return output("");
  }

  /** The unmount of a device that hangs detaches it, and never ends. */
  @Override
  public boolean succeedsWithin(Duration timeout, String... command) throws IOException {
    if (!command[0].equals("umount")) {
      return host.succeeds(command);
    }
    boolean hangs = facts.containsKey("hangs " + facts.get("mount " + command[1]));
    unmount(command[1]);
    return !hangs;
  }

  @Override
  public Medium medium(Path path) {
    return Medium.valueOf(facts.getOrDefault("medium " + path, "UNKNOWN"));
  }

  private static Programs.Result output(String text) {
    return new Programs.Result(0, text, "");
  }

  private static Programs.Result verdict(boolean success) {
    return new Programs.Result(success ? 0 : 1, "", "");
  }

  private void format(String device, String type, String uuid, String label) {
    effect("format " + device);
    assertTrue(Files.exists(Path.of(device)), device);
    assertNull(
        facts.put("signature " + device, String.join(",", type, uuid, label)), "formatted twice");
  }

  private Programs.Result cryptsetup(List<String> command) throws IOException {
    String device = command.getLast();
    switch (command.get(1)) {
      case "luksFormat" -> {
        format(device, "crypto_LUKS", option(command, "uuid"), option(command, "label"));
        facts.put("subsystem " + device, option(command, "subsystem"));
      }
      case "config" -> {
        effect(command.toString());
        facts.put("subsystem " + device, option(command, "subsystem"));
      }
      case "luksDump" -> {
        return output(facts.get("subsystem " + device));
      }
      case "close" -> {
        Files.delete(host.path("/dev/mapper/" + device));
        facts.remove("signature " + host.path("/dev/mapper/" + device));
        LocalFiles.delete(contentOf(device));
      }
      case "open" -> {
        if (command.contains("--readonly")) {
          String uuid = facts.get("signature " + command.get(command.size() - 2)).split(",", -1)[1];
          facts.put("signature " + Files.createFile(host.path("/dev/mapper/" + device)), "ext4,,");
          Path content = contentOf("ashlar_" + uuid.substring(0, 8));
          if (Files.exists(content)) {
            copy(content, contentOf(device));
          }
        }
        return verdict(Files.exists(Path.of(option(command, "key-file"))));
      }
      default -> throw new AssertionError("Not modelled: " + command);
    }
    return output("");
  }

  private static String option(List<String> command, String name) {
    return command.stream()
        .filter(word -> word.startsWith("--" + name + "="))
        .findAny()
        .orElseThrow()
        .split("=", 2)[1];
  }

  /** Holds the files of a device while it is not mounted. */
  Path contentOf(String device) {
    return host.path("/content").resolve(Path.of(device).getFileName());
  }

  private void mount(String device, String point, boolean readOnly) throws IOException {
    if (!readOnly) {
      effect("mount " + point);
      assertTrue(Files.readString(host.fstab).contains(point), "not in fstab");
    }
    assertTrue(facts.getOrDefault("signature " + device, "").startsWith("ext4"), "no file system");
    assertNull(facts.put("mount " + point, device), "mounted twice");
    if (Files.exists(contentOf(device))) {
      copy(contentOf(device), Path.of(point));
      if (!readOnly) {
        LocalFiles.delete(contentOf(device));
      }
    }
  }

  void unmount(String point) throws IOException {
    effect("umount " + point);
    String device = facts.remove("mount " + point);
    Files.createDirectories(host.path("/content"));
    copy(Path.of(point), contentOf(device));
    try (Stream<Path> entries = Files.list(Path.of(point))) {
      List<Path> files = entries.toList();
      facts.put("unmounted " + device, files.stream().map(Path::getFileName).toList().toString());
      for (Path file : files) {
        LocalFiles.delete(file);
      }
    }
  }

  static List<Path> tree(Path top) throws IOException {
    try (Stream<Path> files = Files.walk(top)) {
      return files.toList();
    }
  }

  static void copy(Path from, Path to) throws IOException {
    LocalFiles.delete(to);
    for (Path file : tree(from)) {
      Files.copy(file, to.resolve(from.relativize(file)), COPY_ATTRIBUTES, NOFOLLOW_LINKS);
    }
  }

  private Programs.Result systemctl(String name, List<String> words) throws IOException {
    String verb = words.getFirst();
    switch (verb) {
      case "--version", "cat" -> {}
      case "show" -> {
        return output("0");
      }
      case "is-active" -> {
        return verdict(runs(name, words.getLast()));
      }
      case "list-dependencies" -> {
        return output(Host.CLIENTS_UNIT);
      }
      case "daemon-reload" -> effect(verb);
      default -> {
        for (String unit : words.subList(1, words.size())) {
          if (!unit.equals("--now")) {
            effect(verb + " " + unit + " on " + name);
            control(name, verb, unit);
          }
        }
      }
    }
    return output("");
  }

  private void control(String name, String verb, String unit) throws IOException {
    boolean starts =
        List.of("start", "enable", "restart", "reload", "reload-or-restart").contains(verb);
    assertTrue(starts || verb.matches("stop|disable"), verb);
    boolean rereads = !runs(name, unit) || !verb.matches("start|enable");
    facts.compute("running " + name + " " + unit, (_, _) -> starts ? "" : null);
    if (verb.matches("enable|disable")) {
      facts.compute("enabled " + unit, (_, _) -> starts ? "" : null);
    }
    if (unit.startsWith("systemd-cryptsetup@")) {
      String mapping = unit.split("[@.]", -1)[1];
      Path decrypted = host.path("/dev/mapper/" + mapping);
      if (starts) {
        assertTrue(
            Files.readString(host.path("/etc/crypttab")).contains(mapping), "not in crypttab");
        Files.writeString(decrypted, "");
      } else {
        assertFalse(all("mount").containsValue(decrypted.toString()), "still mounted");
        Files.delete(decrypted);
      }
    } else if (starts && rereads && name.equals(NAME)) {
      try {
        startServer(unit);
      } catch (UsageException e) {
        throw new AssertionError(unit + " cannot read its configuration", e);
      }
    }
  }

  private void startServer(String unit) throws UsageException, IOException {
    if (unit.equals(Host.MASTER_UNIT)) {
      MasterConfig master = host.master(terminal);
      boolean restored = Files.deleteIfExists(master.dir().resolve("restored"));
      boolean founds = !master.join() && !Files.exists(master.dir().resolve("raft"));
      Files.createDirectories(master.dir().resolve("raft"));
      Files.writeString(master.dir().resolve("secrets"), "");
      facts.put("master " + NAME, master.name());
      if (restored) {
        facts.put("held", "");
      }
      if (founds) {
        assertTrue(restored || all("server").isEmpty(), "founds a second cluster");
        facts.keySet().removeIf(key -> key.startsWith("member "));
        facts.put("member " + master.name(), NAME);
        facts.putIfAbsent("policy", master.policy());
      }
    } else if (unit.equals(Host.SERVER_UNIT)) {
      facts.putIfAbsent("server " + NAME, "active");
      for (DiskDir disk : host.requireServer(terminal).disks()) {
        assertFalse(facts.containsKey("foreign-owner " + facts.get("mount " + disk.path())));
        if (facts.putIfAbsent("disk " + NAME + " " + disk.path(), "active") == null) {
          assertTrue(
              isMounted(disk.path()) || !BootEntries.isMountPoint(host, disk.path().toString()));
          Files.writeString(disk.path().resolve("disk.identity"), "1");
        }
      }
    }
  }

  @Override
  public void write(Path file, byte[] content, int mode) throws IOException {
    assertTrue(file.startsWith(root), file::toString);
    effect("write " + file);
    Files.deleteIfExists(file);
    Files.setAttribute(Files.write(file, content), "unix:mode", mode);
  }

  @Override
  public void delete(Path path) throws IOException {
    assertTrue(path.startsWith(root), path::toString);
    effect("delete " + path);
    LocalFiles.delete(path);
  }

  @Override
  public void createCa(Path directory) throws IOException {
    Files.writeString(directory.resolve(CertificateAuthority.KEY_FILE), "key");
    Files.writeString(directory.resolve(PemFiles.CA), "CA " + ++authorities);
  }

  @Override
  public void requireCa(Path directory) {
    assertTrue(Files.exists(directory.resolve(CertificateAuthority.KEY_FILE)));
  }

  /** The file of a modelled disk holds only the id of its cluster. */
  @Override
  public DiskDirectory.Identity identityOf(Path disk) throws IOException {
    return new DiskDirectory.Identity(
        Long.parseLong(facts.getOrDefault("disk-id", "1"), 16),
        Long.parseLong(Files.readString(disk.resolve("disk.identity"))),
        false);
  }

  @Override
  public void issue(
      Path ca, PeerIdentity holder, List<String> hostNames, Path directory, Instant firstIssue)
      throws IOException {
    effect("issue " + directory);
    assertTrue(Files.exists(ca.resolve(CertificateAuthority.KEY_FILE)), "the CA has no key");
    Files.writeString(
        Files.createDirectories(directory).resolve(PemFiles.CA),
        Files.readString(ca.resolve(PemFiles.CA)));
  }

  @Override
  public Object deviceId(Path device) {
    return device;
  }

  @Override
  public Path root() {
    return root;
  }

  @Override
  public Masters connect(HostDefaults settings, Duration deadline) {
    return new FakeCluster(this, settings.masters());
  }

  @Override
  public boolean isSuperuser() {
    return true;
  }

  @Override
  public boolean isBlockDevice(Path path) {
    return path.startsWith(host.path("/dev")) && Files.isRegularFile(path);
  }

  @Override
  public void requireUnused(Path device, long minBytes) {
    assertFalse(all("mount").containsValue(device.toString()), "in use");
  }

  @Override
  public void requireFree(String address, int port) {
    assertFalse(
        address.equals("127.0.0.1")
            && runs(NAME, port == Host.SERVER_PORT ? Host.SERVER_UNIT : Host.MASTER_UNIT));
  }

  @Override
  public boolean isMounted(Path point) {
    return facts.containsKey("mount " + point);
  }

  @Override
  public boolean isEncrypted(Path path) {
    return false;
  }

  @Override
  public String fileSystemType(Path path) {
    return facts.getOrDefault("type " + path, "ext4");
  }

  @Override
  public long usableBytes(Path path) {
    return 100L << 30;
  }
}
