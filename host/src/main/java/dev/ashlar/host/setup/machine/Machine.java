package dev.ashlar.host.setup.machine;

import dev.ashlar.chunkserver.drive.Medium;
import dev.ashlar.chunkserver.store.directory.DiskDirectory;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.HostDefaults;
import dev.ashlar.linux.Programs;
import dev.ashlar.protocol.security.PeerIdentity;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/**
 * The effects and the probes of the set-up commands. {@link LinuxMachine} is the real one, and
 * tests supply a model. The commands also read files and create directories, but only below {@link
 * #root}.
 */
public interface Machine {
  /** The directory that contains {@code etc}, {@code var} and {@code dev}. */
  Path root();

  /** Runs a program to its end. */
  Programs.Result run(List<String> command) throws IOException;

  /** Runs a program that may hang with a disk, and returns whether it has succeeded in time. */
  boolean succeedsWithin(Duration timeout, String... command) throws IOException;

  /** Replaces a file durably. It never has more rights than {@code mode}. */
  void write(Path file, byte[] content, int mode) throws IOException;

  /** Deletes a file or a tree, if it exists. */
  void delete(Path path) throws IOException;

  /** Connects to a cluster. Each request fails after the deadline. */
  Masters connect(HostDefaults settings, Duration deadline) throws IOException;

  void createCa(Path directory) throws IOException;

  /** Fails unless a directory holds a CA with its key. */
  void requireCa(Path directory) throws IOException;

  /**
   * Writes credentials that last as long as the CA, so that nobody has to renew them.
   *
   * @param firstIssue a revocation of the name since this time applies to them
   */
  void issue(
      Path ca, PeerIdentity holder, List<String> hostNames, Path directory, Instant firstIssue)
      throws IOException;

  boolean isSuperuser();

  boolean isBlockDevice(Path path) throws IOException;

  /** Identifies a block device, whichever of its names is given. */
  Object deviceId(Path device) throws IOException;

  /** Fails unless no program uses a device, and it is readable and has at least this size. */
  void requireUnused(Path device, long minBytes) throws IOException;

  /** Fails unless other hosts could reach a server at this address, and its port is free. */
  void requireFree(String address, int port) throws UsageException, IOException;

  DiskDirectory.Identity identityOf(Path disk) throws IOException;

  boolean isMounted(Path point) throws IOException;

  boolean isEncrypted(Path path) throws IOException;

  String fileSystemType(Path path) throws IOException;

  /** The kind of a block device, or of the drives below a directory. */
  Medium medium(Path path);

  long usableBytes(Path path) throws IOException;
}
