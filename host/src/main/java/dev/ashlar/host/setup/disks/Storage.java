package dev.ashlar.host.setup.disks;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.drive.Medium;
import dev.ashlar.chunkserver.store.directory.DiskDirectory;
import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.chunkserver.store.io.Mount;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.machine.Plan;
import dev.ashlar.linux.Libc;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.text.ShellWords;
import java.io.IOException;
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
 * locked. The label tells a device of Ashlar from one with other people's data.
 *
 * @param earlier decides whether the files on a disk may be used
 */
public record Storage(Host host, Plan plan, EarlierData earlier, boolean encrypted) {
  private static final String STATE = "/var/lib/ashlar";
  private static final String MASTER_IMAGE = "/var/lib/ashlar-master.luks";
  private static final long MAX_IMAGE_BYTES = 32L << 30;
  private static final long MIN_BYTES = 512L << 20;
  private static final Duration UNMOUNT_TIMEOUT = Duration.ofSeconds(30);
  private static final int KEY_BYTES = 64;

  /** The subsystem in a LUKS header until it holds a file system. Only then may it be formatted. */
  private static final String UNFORMATTED = "ashlar-unformatted";

  private static final String GENERATOR =
      "/lib/systemd/system-generators/systemd-cryptsetup-generator";

  private static final String LUKS = "crypto_LUKS";

  /** The boot waits this long for a device, and then goes on without it. */
  private static final String OPTIONAL = "nofail,x-systemd.device-timeout=30s";

  private record Signature(String type, String uuid, String label) {
    boolean isOurs() {
      return label.matches("ashlar-\\p{XDigit}{8}");
    }
  }

  private static String label(String uuid) {
    return "ashlar-" + uuid.substring(0, 8);
  }

  /** Plans the disks of a chunk server, and returns their directories. */
  public List<DiskDir> addDisks(List<DiskDir> sources, List<DiskDir> configured)
      throws IOException {
    List<DiskDir> disks = new ArrayList<>();
    for (DiskDir source : sources) {
      Path directory =
          add(
              source.path(),
              Host.SERVER_UNIT,
              configured,
              files -> earlier.checkDisk(source, files));
      requireApart(
          directory,
          Stream.concat(disks.stream(), configured.stream())
              .filter(other -> !other.path().equals(directory))
              .toList());
      DiskDirectory.requireClass(directory, source.ssd()); // of a disk that is in service
      advice().checkSize(source);
      disks.add(new DiskDir(directory, source.capacityBytes(), source.ssd()));
    }
    advice().checkClasses(Stream.concat(sources.stream(), configured.stream()).distinct().toList());
    return disks;
  }

  private StorageAdvice advice() {
    return new StorageAdvice(host, plan::warn);
  }

  public static void requireApart(Path directory, List<DiskDir> disks) throws FailedException {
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
   * Plans the directory of a master, and returns it.
   *
   * @param source null for the system's disk
   * @param name gives the master's name, once the earlier data is known
   */
  public Path addMaster(@Nullable Path source, Calls.Call<String, IOException> name)
      throws IOException {
    if (source != null && Files.isDirectory(source)) {
      earlier.checkMasterHome(source, source);
      return add(source.resolve(name.run()), Host.MASTER_UNIT, List.of(), _ -> {});
    }
    Path home =
        source == null || (encrypted && source.equals(host.path(MASTER_IMAGE)))
            ? addSystemDisk(source != null)
            : add(
                source,
                Host.MASTER_UNIT,
                List.of(),
                files -> earlier.checkMasterHome(source, files));
    return home.resolve(name.run());
  }

  /** Plans a directory beside that of an earlier master, and returns it. */
  public Path addMasterBeside(Path old, String name) throws IOException {
    Path home = old.resolve("..").normalize();
    boolean isDevice = BootEntries.isMountPoint(host, home.toString());
    if (isDevice ? !host.machine.isMounted(home) : !Files.isDirectory(home)) {
      throw new FailedException(
          home + " is missing: mount the master's device, or name another with --master-disk");
    }
    return isDevice || home.equals(host.path(STATE))
        ? home.resolve(name)
        : addMaster(home, () -> name);
  }

  /**
   * @param chosen whether the operator has named the container
   */
  private Path addSystemDisk(boolean chosen) throws IOException {
    Path state = host.path(STATE);
    Path image = host.path(MASTER_IMAGE);
    if (!encrypted || host.machine.isEncrypted(state)) {
      if (host.machine.fileSystemType(Mount.nearestExisting(state)).equals("btrfs")) {
        throw new FailedException(
            state
                + " is on btrfs, where a power cut can damage the metadata: give --master-disk a blank device, or a directory on ext4 or xfs");
      }
      advice().checkFileSystem(Mount.nearestExisting(state), Host.MASTER_UNIT);
      if (Files.isDirectory(state)) {
        earlier.checkMasterHome(state, state);
      }
      return state;
    }
    long bytes = Math.min(MAX_IMAGE_BYTES, host.machine.usableBytes(state) / 4) & -(1 << 20);
    boolean exists = Files.exists(image) && !signatures(host, image).isEmpty();
    if (!exists && !chosen && !host.machine.isEncrypted(Mount.nearestExisting(host.etc))) {
      throw new FailedException(
          "The system's disk is not encrypted and holds the key, so it cannot protect the metadata: name another device with --master-disk. To accept that whoever gets this disk can read all file names and S3 secrets, add --master-disk "
              + image);
    }
    if (!exists && bytes < MIN_BYTES) {
      throw new FailedException(
          "The file system of " + state + " has under 2 GiB free: make room, or use --master-disk");
    }
    if (!exists) {
      plan.add(
          "Create " + image + " of " + Sizes.human(bytes) + " for the master",
          () -> {
            host.machine.write(image, new byte[0], 0600);
            host.run("fallocate", "--length", Long.toString(bytes), image.toString());
          });
    }
    return addDevice(
        image,
        exists ? signatures(host, image) : List.of(),
        Host.MASTER_UNIT,
        List.of(),
        files -> earlier.checkMasterHome(image, files));
  }

  /**
   * @param check reads the files that a source has already, unless it is in service
   */
  private Path add(Path source, String unit, List<DiskDir> configured, DeviceProbe.Reader check)
      throws IOException {
    if (host.machine.isBlockDevice(source)) {
      if (host.machine.medium(source) == Medium.ZONED) {
        throw new FailedException(
            source + " is a zoned drive, which cannot hold ext4: use a conventional one");
      }
      List<Signature> found = signatures(host, source);
      if (found.isEmpty()
          || !found.getFirst().isOurs()
          || !isAttached(BootEntries.mountPoint(host, found.getFirst().uuid))) {
        new DeviceProbe(host).release();
        host.machine.requireUnused(source, MIN_BYTES);
      }
      return addDevice(source, found, unit, configured, check);
    }
    // This class creates the directory of its mount points, so a disk may lie in it before that.
    Path parent = source.resolve("..").normalize();
    if (parent.equals(host.path(BootEntries.MOUNT_POINTS))) {
      parent = Mount.nearestExisting(parent);
    }
    if (Files.exists(source)
        ? !Files.isDirectory(source)
        : source.startsWith(host.path("/dev"))
            || !Files.isDirectory(parent)
            || host.machine.isBlockDevice(host.path("/dev/" + source.getFileName()))) {
      throw new FailedException(
          source
              + " is neither a block device nor a directory: name a device as in /dev/sdb, and see 'lsblk'");
    }
    if (encrypted && !host.machine.isEncrypted(source)) {
      throw new FailedException(
          source + " is not encrypted: name a blank device, or a directory on LUKS");
    }

    Path real = resolve(source);
    if (Stream.of("/usr", "/boot", "/etc").map(host::path).anyMatch(real::startsWith)
        || !host.isAllowed("-x", parent)) {
      throw new FailedException(
          "The service's user cannot use "
              + source
              + ": choose a directory such as /srv/ashlar/disk1");
    }
    String type = host.machine.fileSystemType(Mount.nearestExisting(real));
    if (!type.matches(StorageAdvice.fileSystems(unit))) {
      throw new FailedException(
          "%s is on %s, which is not supported: choose a blank device, or a directory on %s"
              .formatted(source, type, StorageAdvice.fileSystems(unit).replace("|", " or ")));
    }
    if (configured.stream().anyMatch(disk -> disk.path().equals(source)) && DiskHome.exists(real)) {
      return source;
    }
    check.read(source);
    if (host.machine.isMounted(real)
        && Host.lines(host.fstab).stream()
            .noneMatch(line -> BootEntries.hasField(line, 1, real.toString()))) {
      plan.warn(
          source + " has no line in " + host.fstab + ", so it may be missing after a reboot",
          "Add one, or unmount it and name its device");
    }
    plan.add(
        "Give the directory " + source + " to the user " + Host.USER,
        () -> {
          Host.makeDirectory(real, 0700);
          host.giveToService(real);
        });
    return source;
  }

  private boolean isAttached(Path point) throws IOException {
    return host.machine.isMounted(point) || Files.exists(decrypted(host, point));
  }

  private static Path decrypted(Host host, Path point) {
    return host.path("/dev/mapper/" + mapping(point));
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

  /** All file systems, partition tables and other known headers on a device. */
  private static List<Signature> signatures(Host host, Path device) throws IOException {
    return host.output(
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
  static @Nullable Path mountPointOf(Host host, Path device) throws IOException {
    boolean isImage = device.equals(host.path(MASTER_IMAGE)) && Files.isRegularFile(device);
    if (!isImage && !host.machine.isBlockDevice(device)) {
      return null;
    }
    // The mount table comes first, because a failing device may hang or return nothing.
    List<String> mounted =
        host.machine
            .run(List.of("lsblk", "--noheadings", "--output=MOUNTPOINT", device.toString()))
            .output()
            .lines()
            .filter(point -> BootEntries.isMountPoint(host, point))
            .toList();
    if (mounted.size() == 1) {
      return Path.of(mounted.getFirst());
    }
    List<Signature> found = signatures(host, device);
    return found.size() == 1 && found.getFirst().isOurs()
        ? BootEntries.mountPoint(host, found.getFirst().uuid)
        : null;
  }

  /** Whether a directory lies on a device that has been prepared, or in another directory. */
  public static boolean holds(Host host, Path source, Path directory) throws IOException {
    return directory.startsWith(Objects.requireNonNullElse(mountPointOf(host, source), source));
  }

  /** The name of the decrypted device. It has no dash, which systemd would escape. */
  private static String mapping(Path mountPoint) {
    return "ashlar_" + mountPoint.getFileName();
  }

  private static String unlockUnit(Path mountPoint) {
    return "systemd-cryptsetup@" + mapping(mountPoint) + ".service";
  }

  private Path addDevice(
      Path device,
      List<Signature> found,
      String unit,
      List<DiskDir> configured,
      DeviceProbe.Reader check)
      throws IOException {
    String type = encrypted ? LUKS : "ext4";
    if (!found.stream().allMatch(s -> s.isOurs() && s.type.equals(type))) {
      if (found.size() == 1 && found.getFirst().isOurs()) {
        throw new FailedException(
            encrypted
                ? device
                    + " is a disk of Ashlar without encryption, which this host requires: use it in another host, or erase it with 'wipefs --all'"
                : "%s is an encrypted disk of Ashlar: restore %s from its backup, and set this host up with --encrypt"
                    .formatted(device, key()));
      }
      throw new FailedException(
          "%s is not blank: it holds %s. If none of its data is needed, erase it with %s"
              .formatted(
                  device,
                  found.stream().map(Signature::type).collect(Collectors.joining(" and ")),
                  ShellWords.command("wipefs --all %s", device)));
    }
    if (encrypted
        && !(Files.exists(host.path(GENERATOR))
            && host.succeeds("sh", "-c", "command -v cryptsetup"))) {
      throw new FailedException(
          "Encryption needs the package cryptsetup, and from Debian 13 on also systemd-cryptsetup: install them");
    }
    if (encrypted
        && !Files.exists(key())
        && Host.lines(host.crypttab).stream()
            .anyMatch(line -> BootEntries.hasField(line, 2, key().toString()))) {
      throw new FailedException(
          key()
              + " is missing, so this host's disks cannot be unlocked: restore it from its backup");
    }
    String uuid = found.isEmpty() ? UUID.randomUUID().toString() : found.getFirst().uuid;
    Path point = BootEntries.mountPoint(host, uuid);
    if (encrypted
        && !found.isEmpty()
        && !host.succeeds(
            "cryptsetup", "open", "--test-passphrase", "--key-file=" + key(), device.toString())) {
      throw new FailedException(
          ("%s does not unlock %s: restore the key from its backup, or add it to the disk of another host with %s. "
                  + "If its data is not needed, erase it with %s")
              .formatted(
                  key(),
                  device,
                  ShellWords.command(
                      "cryptsetup luksAddKey --key-file OLD-KEY %s %s", device, key()),
                  ShellWords.command("wipefs --all %s", device)));
    }
    if (configured.stream().anyMatch(disk -> disk.path().equals(point))) {
      return point; // in service, so nothing may be formatted again
    }
    if (found.isEmpty()) {
      plan.add(
          "Format " + device + (encrypted ? " with LUKS, whose key is " + key() : " with ext4"),
          () -> format(device, uuid));
    } else {
      inspect(device, point, check);
    }
    plan.add(
        "Mount " + device + " at " + point + ", now and at each boot",
        () -> mount(encrypted ? unlock(device, uuid) : "UUID=" + uuid, device, point, unit));
    return point;
  }

  private void inspect(Path device, Path point, DeviceProbe.Reader check) throws IOException {
    DeviceProbe probe = new DeviceProbe(host);
    probe.release();
    if (host.machine.isMounted(point)) {
      check.read(point);
    } else if (!encrypted) {
      probe.read(device, check);
    } else if (hasFileSystem(device)) {
      if (isAttached(point)) {
        probe.read(decrypted(host, point), check);
      } else {
        probe.readEncrypted(device, key(), check);
      }
    }
  }

  private boolean hasFileSystem(Path luksDevice) throws IOException {
    return !host.output("cryptsetup", "luksDump", luksDevice.toString()).contains(UNFORMATTED);
  }

  private Path key() {
    return host.etc.resolve("luks.key");
  }

  private void format(Path device, String uuid) throws IOException {
    if (!encrypted) {
      makeFileSystem(device, uuid);
      return;
    }
    if (!Files.exists(key())) {
      byte[] key = new byte[KEY_BYTES];
      new SecureRandom().nextBytes(key);
      host.machine.write(key(), key, 0400);
    }
    // A random key needs no slow key derivation.
    host.run(
        "cryptsetup",
        "luksFormat",
        "--batch-mode",
        "--type=luks2",
        "--pbkdf=pbkdf2",
        "--pbkdf-force-iterations=1000",
        "--label=" + label(uuid),
        "--subsystem=" + UNFORMATTED,
        "--uuid=" + uuid,
        "--key-file=" + key(),
        device.toString());
  }

  private void makeFileSystem(Path device, String uuid) throws IOException {
    host.run(
        "mkfs.ext4",
        "-q",
        "-m",
        "0",
        "-i",
        "262144",
        "-L",
        label(uuid),
        "-U",
        uuid,
        device.toString());
  }

  /** Unlocks a device as the boot will, and returns the decrypted one. */
  private String unlock(Path device, String uuid) throws IOException {
    Path point = BootEntries.mountPoint(host, uuid);
    boolean image = device.equals(host.path(MASTER_IMAGE));
    String source = image ? device.toString() : "UUID=" + uuid;
    // A trim would release the space that is reserved for the image.
    String options = (image ? "luks,headless," : "luks,discard,headless,") + OPTIONAL;
    host.edit(
        host.crypttab,
        line -> BootEntries.hasField(line, 0, mapping(point)),
        String.join(" ", mapping(point), source, key().toString(), options));
    host.run("systemctl", "daemon-reload");
    host.run("systemctl", "start", unlockUnit(point));
    Path decrypted = decrypted(host, point);
    if (!hasFileSystem(device)) {
      if (signatures(host, decrypted).isEmpty()) {
        makeFileSystem(decrypted, UUID.randomUUID().toString());
      }
      host.run("cryptsetup", "config", "--label=" + label(uuid), "--subsystem=", device.toString());
    }
    return decrypted.toString();
  }

  private void mount(String source, Path device, Path point, String unit) throws IOException {
    Host.makeDirectory(point, 0755);
    host.edit(
        host.fstab,
        line -> BootEntries.hasField(line, 1, point.toString()),
        "%s %s ext4 noatime,nosuid,nodev,%s,%s,x-systemd.before=%s 0 2"
            .formatted(source, point, BootEntries.ON_ERRORS, OPTIONAL, unit));
    host.run("systemctl", "daemon-reload");
    if (!host.machine.isMounted(point)) {
      host.run(
          "mount",
          "--options-source=fstab",
          "--options-source-force",
          "-t",
          "ext4",
          encrypted ? source : device.toString(),
          point.toString());
    }
    host.giveToService(point);
    Libc.chmod(point, 0750);
  }

  /**
   * Unmounts and locks a device that this class has prepared. Its data stays.
   *
   * @param stopUsing runs once the boot no longer mounts the device
   */
  public static void release(Host host, Path point, Plan.Work stopUsing)
      throws UsageException, IOException, InterruptedException {
    if (!BootEntries.isMountPoint(host, point.toString())) {
      stopUsing.run();
      return;
    }
    boolean encrypted = Files.exists(decrypted(host, point));
    if (Files.exists(host.crypttab)) {
      host.edit(host.crypttab, line -> BootEntries.hasField(line, 0, mapping(point)));
    }
    host.edit(host.fstab, line -> BootEntries.hasField(line, 1, point.toString()));
    stopUsing.run();
    boolean released = unmount(host, point);
    if (encrypted && released) {
      host.run("systemctl", "stop", unlockUnit(point));
    } else if (encrypted) {
      var _ = host.machine.succeedsWithin(UNMOUNT_TIMEOUT, "systemctl", "stop", unlockUnit(point));
    }
    host.run("systemctl", "daemon-reload");
    Files.deleteIfExists(point);
  }

  /** Returns false if the device may still be in use, as one that hangs is until it is pulled. */
  private static boolean unmount(Host host, Path point) throws IOException {
    Deadline deadline = new Deadline(RealWorld.INSTANCE, UNMOUNT_TIMEOUT);
    boolean released = true;
    while (host.machine.isMounted(point)) {
      released = host.machine.succeedsWithin(UNMOUNT_TIMEOUT, "umount", point.toString());
      if (host.machine.isMounted(point) && !released && !deadline.pause()) {
        var _ = host.machine.succeedsWithin(UNMOUNT_TIMEOUT, "umount", "--lazy", point.toString());
        if (host.machine.isMounted(point)) {
          throw new FailedException("Cannot unmount " + point + ": see 'dmesg'");
        }
      }
    }
    return released;
  }
}
