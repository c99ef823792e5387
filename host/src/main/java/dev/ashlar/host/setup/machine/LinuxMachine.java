package dev.ashlar.host.setup.machine;

import dev.ashlar.chunkserver.drive.DriveFinder;
import dev.ashlar.chunkserver.drive.Medium;
import dev.ashlar.chunkserver.store.directory.DiskDirectory;
import dev.ashlar.chunkserver.store.io.Mount;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.HostDefaults;
import dev.ashlar.linux.AtomicFile;
import dev.ashlar.linux.Encryption;
import dev.ashlar.linux.Errno;
import dev.ashlar.linux.Libc;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.linux.MountEntry;
import dev.ashlar.linux.Programs;
import dev.ashlar.pki.CertificateAuthority;
import dev.ashlar.protocol.security.PeerIdentity;
import java.io.EOFException;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeoutException;

/** The machine that this process runs on. */
final class LinuxMachine implements Machine {
  private static final int PROBE_BYTES = 4 << 20;
  private static final Instant EARLIEST_DATE = Instant.parse("2026-01-01T00:00:00Z");

  @Override
  public Path root() {
    return Path.of("/");
  }

  @Override
  public Programs.Result run(List<String> command) throws IOException {
    return Programs.run(command);
  }

  @Override
  public boolean succeedsWithin(Duration timeout, String... command) throws IOException {
    try {
      return Programs.run(List.of(command), timeout).exitCode() == 0;
    } catch (IOException e) {
      if (e.getCause() instanceof TimeoutException) {
        return false;
      }
      throw e;
    }
  }

  @Override
  public Medium medium(Path path) {
    return new DriveFinder(root()).medium(Mount.nearestExisting(path));
  }

  @Override
  public void write(Path file, byte[] content, int mode) throws IOException {
    Path target = Files.exists(file) ? file.toRealPath() : file;
    Path fresh =
        Files.createTempFile(Objects.requireNonNull(target.getParent()), ".ashlar", ".new");
    try {
      Libc.chmod(Files.write(fresh, content), mode);
      AtomicFile.install(fresh, target);
    } finally {
      Files.deleteIfExists(fresh);
    }
  }

  @Override
  public void delete(Path path) throws IOException {
    LocalFiles.delete(path);
  }

  @Override
  public Masters connect(HostDefaults settings, Duration deadline) throws IOException {
    return RemoteMasters.connect(settings, deadline);
  }

  @Override
  public void createCa(Path directory) throws IOException {
    var _ = CertificateAuthority.create(directory, validity());
  }

  /** A clock that has not been set yet must not shorten the life of the certificates. */
  private static Duration validity() {
    Duration behind = Duration.between(Instant.now(), EARLIEST_DATE);
    return CertificateAuthority.DEFAULT_CA_VALIDITY.plus(
        behind.isPositive() ? behind : Duration.ZERO);
  }

  @Override
  public void requireCa(Path directory) throws IOException {
    var _ = CertificateAuthority.open(directory);
  }

  @Override
  public void issue(
      Path ca, PeerIdentity holder, List<String> hostNames, Path directory, Instant firstIssue)
      throws IOException {
    var _ =
        CertificateAuthority.open(ca).issue(holder, hostNames, validity(), directory, firstIssue);
  }

  @Override
  public boolean isSuperuser() {
    return Libc.isRoot();
  }

  @Override
  public boolean isBlockDevice(Path path) throws IOException {
    return Files.exists(path) && ((int) Files.getAttribute(path, "unix:mode") & 0170000) == 0060000;
  }

  @Override
  public Object deviceId(Path device) throws IOException {
    return Files.getAttribute(device, "unix:rdev");
  }

  @Override
  public void requireUnused(Path device, long minBytes) throws IOException {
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
      if (size < minBytes) {
        throw new FailedException(
            device + " is too small: a disk needs at least " + Sizes.human(minBytes));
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

  @Override
  public void requireFree(String address, int port) throws UsageException, IOException {
    OwnAddress.requireFree(address, port);
  }

  @Override
  public DiskDirectory.Identity identityOf(Path disk) throws IOException {
    return DiskDirectory.read(disk);
  }

  @Override
  public boolean isMounted(Path point) throws IOException {
    return MountEntry.all().stream().anyMatch(mount -> mount.point().equals(point.toString()));
  }

  @Override
  public boolean isEncrypted(Path path) throws IOException {
    return Encryption.covers(path);
  }

  @Override
  public String fileSystemType(Path path) throws IOException {
    return Files.getFileStore(path).type();
  }

  @Override
  public long usableBytes(Path path) throws IOException {
    return Files.getFileStore(path).getUsableSpace();
  }
}
