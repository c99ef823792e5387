package dev.ashlar.host.setup;

import dev.ashlar.chunkserver.server.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.store.directory.BlankPath;
import dev.ashlar.chunkserver.store.directory.DiskDirectory;
import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.linux.Encryption;
import dev.ashlar.linux.Errno;
import dev.ashlar.linux.Libc;
import dev.ashlar.linux.MountEntry;
import dev.ashlar.linux.Programs;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.Deadline;
import java.io.EOFException;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Prepares the directories and devices on which the servers store data, and releases them.
 *
 * <p>A device gets ext4, if need be inside LUKS, and a mount point that is named after its UUID.
 * Only root may write to the bare mount point, so a server cannot format a disk that is missing or
 * locked. The label tells a device of an interrupted run from one with other people's data.
 *
 * @param label of the devices that this host has formatted for this cluster
 */
record Storage(Plan plan, String label, boolean encrypted) {
  static final Path MOUNT_POINTS = Path.of("/srv/ashlar");
  static final Path FSTAB = Path.of("/etc/fstab");
  private static final Path CRYPTTAB = Path.of("/etc/crypttab");
  private static final Path KEY = Host.ETC.resolve("luks.key");
  private static final Path MASTER_IMAGE = Path.of("/var/lib/ashlar-master.luks");
  private static final long MAX_IMAGE_BYTES = 32L << 30;
  private static final long MIN_BYTES = 512L << 20;
  private static final Duration UNMOUNT_TIMEOUT = Duration.ofSeconds(30);
  private static final int KEY_BYTES = 64;
  private static final int PROBE_BYTES = 4 << 20;

  /** The subsystem in a LUKS header until it holds a file system. Only then may it be formatted. */
  private static final String UNFORMATTED = "ashlar-unformatted";

  private static final Path GENERATOR =
      Path.of("/lib/systemd/system-generators/systemd-cryptsetup-generator");

  private static final String UNSAFE_TYPES = "tmpfs|ramfs|nfs4?|cifs|fuse\\.ashlar";
  private static final String LUKS = "crypto_LUKS";

  /** The boot waits this long for a device, and then goes on without it. */
  private static final String OPTIONAL = "nofail,x-systemd.device-timeout=30s";

  private record Signature(String type, String uuid, String label) {}

  /**
   * @param cluster any text that identifies the cluster
   */
  static String label(String cluster, String host) {
    UUID hash = UUID.nameUUIDFromBytes((cluster + host).getBytes(StandardCharsets.UTF_8));
    return "ashlar-" + hash.toString().substring(0, 8);
  }

  /** Plans the disks of a chunk server, and returns their directories. */
  List<DiskDir> addDisks(List<DiskDir> sources, List<DiskDir> configured)
      throws IOException, InterruptedException {
    List<DiskDir> disks = new ArrayList<>();
    for (DiskDir source : sources) {
      Path directory = add(source.path(), Host.SERVER_UNIT, configured);
      requireApart(
          directory,
          Stream.concat(disks.stream(), configured.stream())
              .filter(other -> !other.path().equals(directory))
              .toList());
      if (Files.isDirectory(directory)
          && !DiskHome.exists(directory)
          && BlankPath.inspect(directory) == null) {
        throw new FailedException(
            directory
                + " is not empty, and is no disk of Ashlar: choose an empty directory or a blank device");
      }
      DiskDirectory.requireClass(directory, source.ssd());
      if (mountPointOf(source.path()) != null && !isMounted(directory)) {
        plan.add(
            "Check the device class of " + source.path(),
            () -> DiskDirectory.requireClass(directory, source.ssd()));
      }
      disks.add(new DiskDir(directory, source.capacityBytes(), source.ssd()));
    }
    return disks;
  }

  static void requireApart(Path directory, List<DiskDir> disks) throws FailedException {
    for (DiskDir disk : disks) {
      if (directory.startsWith(disk.path()) || disk.path().startsWith(directory)) {
        throw new FailedException(
            directory
                + " and the disk "
                + disk.path()
                + " lie inside each other: choose separate directories");
      }
    }
  }

  /**
   * Plans the directory of a new master, and returns it.
   *
   * @param source null for the system's disk
   */
  Path addMaster(@Nullable Path source, String name) throws IOException, InterruptedException {
    if (source != null && Files.isDirectory(source)) {
      return add(source.resolve(name), Host.MASTER_UNIT, List.of());
    }
    return (source == null ? addSystemDisk() : add(source, Host.MASTER_UNIT, List.of()))
        .resolve(name);
  }

  private Path addSystemDisk() throws IOException, InterruptedException {
    if (!encrypted || Encryption.covers(Host.STATE)) {
      return Host.STATE;
    }
    long bytes =
        Math.min(MAX_IMAGE_BYTES, Files.getFileStore(Host.STATE).getUsableSpace() / 4) & -(1 << 20);
    boolean exists = Files.exists(MASTER_IMAGE) && !signatures(MASTER_IMAGE).isEmpty();
    if (!exists && bytes < MIN_BYTES) {
      throw new FailedException(
          "The file system of "
              + Host.STATE
              + " has under 2 GiB free: make room, or use --master-disk");
    }
    if (!exists) {
      plan.add(
          "Create " + MASTER_IMAGE + " of " + Sizes.human(bytes) + " for the master",
          () -> {
            Host.write(MASTER_IMAGE, new byte[0], 0600);
            Host.run("fallocate", "--length", Long.toString(bytes), MASTER_IMAGE.toString());
          });
    }
    return addDevice(
        MASTER_IMAGE, exists ? signatures(MASTER_IMAGE) : List.of(), Host.MASTER_UNIT, List.of());
  }

  private Path add(Path source, String unit, List<DiskDir> configured)
      throws IOException, InterruptedException {
    if (isBlockDevice(source)) {
      List<Signature> found = signatures(source);
      if (found.stream().noneMatch(signature -> signature.label.equals(label))) {
        requireUnused(source);
      }
      return addDevice(source, found, unit, configured);
    }
    if (Files.exists(source)
        ? !Files.isDirectory(source)
        : source.startsWith("/dev") || !Files.isDirectory(source.resolve("..").normalize())) {
      throw new FailedException(
          source + " is neither a block device nor a directory: check the name with 'lsblk'");
    }
    if (encrypted && !Encryption.covers(source)) {
      throw new FailedException(
          source + " is not encrypted: name a blank device, or a directory on LUKS");
    }

    Path real = resolve(source);
    if (Stream.of("/usr", "/boot", "/etc").anyMatch(real::startsWith)
        || !Host.isAllowed("-x", source.resolve("..").normalize())) {
      throw new FailedException(
          "The service's user cannot use "
              + source
              + ": choose a directory such as /srv/ashlar/disk1");
    }
    String type =
        Files.getFileStore(Files.exists(real) ? real : real.resolve("..").normalize()).type();
    if (type.matches(UNSAFE_TYPES)) {
      throw new FailedException(
          source
              + " is on "
              + type
              + ", which cannot keep a server's data: choose a directory on a local disk");
    }
    plan.add(
        "Give the directory " + source + " to the user " + Host.USER,
        () -> {
          Host.makeDirectory(real, 0750);
          Host.giveToService(real);
        });
    return source;
  }

  /** Follows only root's links, so that no other user decides what changes its owner. */
  private static Path resolve(Path directory) throws IOException {
    Path real = Path.of("/");
    for (Path name : directory) {
      real = real.resolve(name);
      if (Files.isSymbolicLink(real)) {
        if ((int) Files.getAttribute(real, "unix:uid", LinkOption.NOFOLLOW_LINKS) != 0) {
          throw new FailedException(
              real + " is a symbolic link that root does not own: name its target instead");
        }
        real = real.toRealPath();
      }
    }
    return real;
  }

  static boolean isBlockDevice(Path path) throws IOException {
    return Files.exists(path) && ((int) Files.getAttribute(path, "unix:mode") & 0170000) == 0060000;
  }

  private static void requireUnused(Path device) throws IOException {
    try {
      Libc.close(Libc.open(device, Libc.O_RDWR | Libc.O_EXCL | Libc.O_CLOEXEC, 0));
    } catch (Errno e) {
      throw new FailedException(
          device
              + " is in use or cannot be written ("
              + Libc.describe(e)
              + "): check it with 'lsblk'",
          e);
    }
    try (FileChannel channel = FileChannel.open(device)) {
      long size = channel.size();
      if (size < MIN_BYTES) {
        throw new FailedException(
            device + " is too small: a disk needs at least " + Sizes.human(MIN_BYTES));
      }
      // wipefs also finds no signature if it cannot read them.
      for (long offset : new long[] {0, size - PROBE_BYTES}) {
        if (Channels.newInputStream(channel.position(offset)).readNBytes(PROBE_BYTES).length
            < PROBE_BYTES) {
          throw new EOFException();
        }
      }
    } catch (FailedException e) {
      throw e;
    } catch (IOException e) {
      throw new FailedException(device + " cannot be read, so it may hold data: see 'dmesg'", e);
    }
  }

  /** All file systems, partition tables and other known headers on a device. */
  private static List<Signature> signatures(Path device) throws IOException, InterruptedException {
    return Programs.output(
            "wipefs",
            "--no-act",
            "--parsable",
            "--noheadings",
            "--output=TYPE,UUID,LABEL",
            device.toString())
        .lines()
        .map(line -> (line + ",,").split(",", -1))
        .map(fields -> new Signature(fields[0], fields[1], fields[2]))
        .distinct()
        .toList();
  }

  /** The mount point of a device that has been prepared, or else null. */
  static @Nullable Path mountPointOf(Path device) throws IOException, InterruptedException {
    List<Signature> found = isBlockDevice(device) ? signatures(device) : List.of();
    return found.size() == 1 && found.getFirst().label.startsWith("ashlar-")
        ? mountPoint(found.getFirst().uuid)
        : null;
  }

  /** Whether a directory lies on a device that has been prepared, or in another directory. */
  static boolean holds(Path source, Path directory) throws IOException, InterruptedException {
    return directory.startsWith(Objects.requireNonNullElse(mountPointOf(source), source));
  }

  private static Path mountPoint(String uuid) {
    return MOUNT_POINTS.resolve(uuid.substring(0, 8));
  }

  /** The name of the decrypted device. It has no dash, which systemd would escape. */
  private static String mapping(Path mountPoint) {
    return "ashlar_" + mountPoint.getFileName();
  }

  private static String unlockUnit(Path mountPoint) {
    return "systemd-cryptsetup@" + mapping(mountPoint) + ".service";
  }

  private Path addDevice(Path device, List<Signature> found, String unit, List<DiskDir> configured)
      throws IOException, InterruptedException {
    String type = encrypted ? LUKS : "ext4";
    if (!found.stream().allMatch(s -> s.label.equals(label) && s.type.equals(type))) {
      if (found.getFirst().label.startsWith("ashlar-")) {
        throw new FailedException(
            "%s is a disk of Ashlar from another setup. To keep its data, mount it and name that directory. Otherwise erase it with 'wipefs --all %1$s'"
                .formatted(device));
      }
      throw new FailedException(
          "%s is not blank: it holds %s. If none of its data is needed, erase it with 'wipefs --all %1$s'"
              .formatted(
                  device,
                  found.stream().map(Signature::type).collect(Collectors.joining(" and "))));
    }
    if (encrypted
        && !(Files.exists(GENERATOR) && Host.succeeds("sh", "-c", "command -v cryptsetup"))) {
      throw new FailedException(
          "Encryption needs the package cryptsetup, and from Debian 13 on also systemd-cryptsetup: install them");
    }
    if (encrypted
        && !Files.exists(KEY)
        && Host.lines(CRYPTTAB).stream().anyMatch(line -> hasField(line, 2, KEY.toString()))) {
      throw new FailedException(
          KEY + " is missing, so this host's disks cannot be unlocked: restore it from its backup");
    }
    String uuid = found.isEmpty() ? UUID.randomUUID().toString() : found.getFirst().uuid;
    Path point = mountPoint(uuid);
    if (encrypted
        && !found.isEmpty()
        && !Host.succeeds(
            "cryptsetup", "open", "--test-passphrase", "--key-file=" + KEY, device.toString())) {
      throw new FailedException(
          "%s does not unlock %s: restore the key from its backup, or erase the device with 'wipefs --all %2$s'"
              .formatted(KEY, device));
    }
    if (configured.stream().anyMatch(disk -> disk.path().equals(point))) {
      return point; // in service, so nothing may be formatted again
    }
    if (found.isEmpty()) {
      plan.add(
          "Format " + device + (encrypted ? " with LUKS, whose key is " + KEY : " with ext4"),
          () -> format(device, uuid));
    }
    plan.add(
        "Mount " + device + " at " + point + ", now and at each boot",
        () -> mount(encrypted ? unlock(device, uuid) : "UUID=" + uuid, device, point, unit));
    return point;
  }

  private void format(Path device, String uuid) throws IOException, InterruptedException {
    if (!encrypted) {
      makeFileSystem(device, uuid);
      return;
    }
    if (!Files.exists(KEY)) {
      byte[] key = new byte[KEY_BYTES];
      new SecureRandom().nextBytes(key);
      Host.write(KEY, key, 0400);
    }
    // A random key needs no slow key derivation.
    Host.run(
        "cryptsetup",
        "luksFormat",
        "--batch-mode",
        "--type=luks2",
        "--pbkdf=pbkdf2",
        "--pbkdf-force-iterations=1000",
        "--label=" + label,
        "--subsystem=" + UNFORMATTED,
        "--uuid=" + uuid,
        "--key-file=" + KEY,
        device.toString());
  }

  private void makeFileSystem(Path device, String uuid) throws IOException, InterruptedException {
    Host.run(
        "mkfs.ext4", "-q", "-m", "0", "-i", "262144", "-L", label, "-U", uuid, device.toString());
  }

  /** Unlocks a device as the boot will, and returns the decrypted one. */
  private String unlock(Path device, String uuid) throws IOException, InterruptedException {
    Path point = mountPoint(uuid);
    String source = device.equals(MASTER_IMAGE) ? device.toString() : "UUID=" + uuid;
    Host.edit(
        CRYPTTAB,
        line -> hasField(line, 0, mapping(point)),
        String.join(" ", mapping(point), source, KEY.toString(), "luks,headless," + OPTIONAL));
    Host.run("systemctl", "daemon-reload");
    Host.run("systemctl", "start", unlockUnit(point));
    Path decrypted = Path.of("/dev/mapper", mapping(point));
    if (Programs.output("cryptsetup", "luksDump", device.toString()).contains(UNFORMATTED)) {
      if (signatures(decrypted).isEmpty()) {
        makeFileSystem(decrypted, UUID.randomUUID().toString());
      }
      Host.run("cryptsetup", "config", "--label=" + label, "--subsystem=", device.toString());
    }
    return decrypted.toString();
  }

  private void mount(String source, Path device, Path point, String unit)
      throws IOException, InterruptedException {
    Host.makeDirectory(point, 0755);
    Host.edit(
        FSTAB,
        line -> hasField(line, 1, point.toString()),
        "%s %s ext4 noatime,nosuid,nodev,%s,x-systemd.before=%s 0 0"
            .formatted(source, point, OPTIONAL, unit));
    Host.run("systemctl", "daemon-reload");
    if (!isMounted(point)) {
      Host.run(
          "mount",
          "--options-source=fstab",
          "--options-source-force",
          "-t",
          "ext4",
          encrypted ? source : device.toString(),
          point.toString());
    }
    Host.giveToService(point);
    Libc.chmod(point, 0750);
  }

  static boolean isMounted(Path point) throws IOException {
    return MountEntry.all().stream().anyMatch(mount -> mount.point().equals(point.toString()));
  }

  static boolean hasField(String line, int index, String value) {
    String[] fields = line.strip().split("\\s+", -1);
    return fields.length > index && !fields[0].startsWith("#") && fields[index].equals(value);
  }

  /**
   * Unmounts and locks a device that this class has prepared. Its data stays.
   *
   * @param stopUsing runs once the boot no longer mounts the device
   */
  static void release(Path point, Plan.Work stopUsing)
      throws UsageException, IOException, InterruptedException {
    if (!MOUNT_POINTS.equals(point.getParent())
        || !point.getFileName().toString().matches("\\p{XDigit}{8}")) {
      stopUsing.run();
      return;
    }
    boolean encrypted = Files.exists(Path.of("/dev/mapper", mapping(point)));
    if (Files.exists(CRYPTTAB)) {
      Host.edit(CRYPTTAB, line -> hasField(line, 0, mapping(point)));
    }
    Host.edit(FSTAB, line -> hasField(line, 1, point.toString()));
    stopUsing.run();
    Deadline deadline = new Deadline(RealWorld.INSTANCE, UNMOUNT_TIMEOUT);
    while (isMounted(point) && !Host.succeeds("umount", point.toString())) {
      if (!deadline.pause()) {
        Host.run("umount", "--lazy", point.toString()); // a failing disk may hang
      }
    }
    if (encrypted) {
      Host.run("systemctl", "stop", unlockUnit(point));
    }
    Host.run("systemctl", "daemon-reload");
    Files.deleteIfExists(point);
  }
}
