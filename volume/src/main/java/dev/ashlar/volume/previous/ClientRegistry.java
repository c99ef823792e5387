package dev.ashlar.volume.previous;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.LockConflict;
import dev.ashlar.client.LockOwner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.lease.GatewayEndpoint;
import java.util.ArrayList;
import java.util.List;

/**
 * The connected clients of a log without a row.
 *
 * <p>A gateway with clients holds a shared lock on one byte of the log, which ends with the gateway
 * like a lease does. An attribute named after that byte has the gateway's {@link WriterToken} on
 * its first line, and then {@code CONNECTED ADDRESS} for each client.
 */
public record ClientRegistry(AshlarFileSystem fs, long inode) {
  /** The first lock offset for gateways whose read-only credentials cannot set attributes. */
  static final long ANONYMOUS = 1L << 60;

  static final long READ_ONLY = 1L << 61;
  static final long WRITABLE = VolumeFiles.CLIENT_LOCKS_START;

  private static final int MAX_GATEWAYS = 1024;

  static String attribute(long lock) {
    return "clients." + Long.toHexString(lock);
  }

  public List<VolumeInfo.Client> clients() throws AshlarException {
    List<VolumeInfo.Client> clients = new ArrayList<>();
    for (LockConflict lock : locks()) {
      if (lock.start() < READ_ONLY) {
        clients.add(
            new VolumeInfo.Client(
                null,
                "a read-only gateway (pid " + lock.pid() + ") on " + lock.host(),
                true,
                null));
      }
      List<String> lines =
          new LogAttributes(fs, inode).get(attribute(lock.start())).orElse("").lines().toList();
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

  /** The attributes that list the clients that may write. */
  List<String> writableEntries() throws AshlarException {
    return locks().stream()
        .filter(lock -> lock.start() >= WRITABLE)
        .map(lock -> attribute(lock.start()))
        .toList();
  }

  /** Removes the lists of gateways that have died. */
  void removeDead(GatewayEndpoint place) throws AshlarException {
    LogAttributes log = new LogAttributes(fs, inode);
    List<String> entries =
        fs.listxattrs(inode).stream()
            .filter(name -> name.startsWith(VolumeFiles.CLIENTS_ATTRIBUTE_PREFIX))
            .map(name -> name.substring(VolumeFiles.ATTRIBUTE_PREFIX.length()))
            .toList();
    List<String> live =
        entries.isEmpty()
            ? List.of()
            : locks().stream().map(lock -> attribute(lock.start())).toList();
    for (String entry : entries) {
      if (!live.contains(entry)
          || place.isDeadPredecessor(WriterToken.parse(log.get(entry).orElse("")).detail())) {
        log.remove(entry);
      }
    }
  }

  private List<LockConflict> locks() throws AshlarException {
    List<LockConflict> found = new ArrayList<>();
    try (PosixFileSystem posix = new PosixFileSystem(fs)) {
      search(posix, ANONYMOUS, Long.MAX_VALUE, found);
    }
    return found;
  }

  /** Finds the locks in a range. A test reports only one, so it recurses on both sides of it. */
  private void search(PosixFileSystem posix, long start, long end, List<LockConflict> found)
      throws AshlarException {
    LockConflict lock =
        start >= end || found.size() >= MAX_GATEWAYS
            ? null
            : posix
                .locks()
                .test(new LockOwner(inode, LockOwner.Kind.RANGE, 0, 0), start, end, true)
                .orElse(null);
    if (lock != null) {
      search(posix, start, lock.start(), found);
      if (lock.end() - lock.start() == 1) {
        found.add(lock);
      }
      search(posix, lock.end(), end, found);
    }
  }
}
