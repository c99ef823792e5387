package dev.ashlar.volume.lease;

import dev.ashlar.client.LockConflict;
import dev.ashlar.client.LockOwner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.catalog.WriterToken;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The connected clients of a volume, as every process sees them.
 *
 * <p>A gateway with clients holds a shared lock on one byte of the log, which ends with the gateway
 * like a lease does. An extended attribute named after that byte has the gateway's {@link
 * WriterToken} on its first line, and then {@code CONNECTED ADDRESS} for each client. {@link
 * ClientRegistration} writes both.
 */
public record ClientRegistry(Catalog catalog) {
  /** The first lock offset for gateways whose read-only credentials cannot set attributes. */
  static final long ANONYMOUS = 1L << 60;

  static final long READ_ONLY = 1L << 61;
  static final long WRITABLE = VolumeFiles.CLIENT_LOCKS_START;

  /** Changes with every forced detach. */
  static final String DETACHED = "system.volume.detached";

  private static final String PREFIX = VolumeFiles.CLIENTS_ATTRIBUTE_PREFIX;
  private static final int MAX_GATEWAYS = 1024;

  static String attribute(long lock) {
    return PREFIX + Long.toHexString(lock);
  }

  public List<VolumeInfo.Client> clients(long inode) throws AshlarException {
    List<VolumeInfo.Client> clients = new ArrayList<>();
    for (LockConflict lock : locks(inode)) {
      if (lock.start() < READ_ONLY) {
        String gateway = "a read-only gateway (pid " + lock.pid() + ") on " + lock.host();
        clients.add(new VolumeInfo.Client(null, gateway, true, null));
      }
      List<String> lines =
          catalog.attribute(inode, attribute(lock.start())).orElse("").lines().toList();
      for (int i = 1; i < lines.size(); i++) {
        String gateway = WriterToken.parse(lines.getFirst()).process() + " on " + lock.host();
        String[] fields = lines.get(i).split(" ", 2);
        clients.add(
            new VolumeInfo.Client(
                fields[fields.length - 1], gateway, lock.start() < WRITABLE, fields[0]));
      }
    }
    return clients;
  }

  /** A client that may write, whether or not it has yet. */
  public Optional<VolumeInfo.Client> writableClient(long inode) throws AshlarException {
    return clients(inode).stream().filter(client -> !client.readOnly()).findFirst();
  }

  private List<LockConflict> locks(long inode) throws AshlarException {
    List<LockConflict> found = new ArrayList<>();
    try (PosixFileSystem posix = new PosixFileSystem(catalog.fs)) {
      search(
          posix,
          new LockOwner(inode, LockOwner.Kind.RANGE, 0, 0),
          ANONYMOUS,
          Long.MAX_VALUE,
          found);
    }
    return found;
  }

  /** Finds the locks in a range. A test reports only one, so it recurses on both sides of it. */
  private static void search(
      PosixFileSystem posix, LockOwner owner, long start, long end, List<LockConflict> found)
      throws AshlarException {
    if (start >= end || found.size() >= MAX_GATEWAYS) {
      return;
    }
    LockConflict lock = posix.locks().test(owner, start, end, true).orElse(null);
    if (lock != null) {
      search(posix, owner, start, lock.start(), found);
      if (lock.end() - lock.start() == 1) {
        found.add(lock);
      }
      search(posix, owner, lock.end(), end, found);
    }
  }

  /** Removes the attributes of gateways that have died. */
  void removeDead(long inode, GatewayEndpoint place) throws AshlarException {
    List<String> entries =
        catalog.fs.listxattrs(inode).stream().filter(name -> name.startsWith(PREFIX)).toList();
    if (entries.isEmpty()) {
      return;
    }
    List<String> live = locks(inode).stream().map(lock -> attribute(lock.start())).toList();
    for (String entry : entries) {
      if (!live.contains(entry)
          || catalog
              .attribute(inode, entry)
              .map(WriterToken::parse)
              .filter(place::isDeadPredecessor)
              .isPresent()) {
        catalog.removeAttribute(inode, entry);
      }
    }
  }

  /** The attributes that list the clients that may write. */
  List<String> writableEntries(long inode) throws AshlarException {
    return locks(inode).stream()
        .filter(lock -> lock.start() >= WRITABLE)
        .map(lock -> attribute(lock.start()))
        .toList();
  }
}
