package dev.ashlar.client;

import dev.ashlar.client.internal.session.DirectoryCursor;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.internal.volume.ReservedNames;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.PosixRequest;
import dev.ashlar.protocol.security.Credentials;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Keeps file commands and mounts away from the files that only {@code ashlar volume} may change:
 * volumes and their snapshots. The masters cannot enforce this, because the volume commands use the
 * same operations. Thread-safe.
 */
public final class VolumeGuard {
  private static final int PAGE_ENTRIES = 200;

  /**
   * @param directory the inode of the volume directory, or 0 if there is none
   * @param path that directory, the directories above it, and a symbolic link that leads to it
   */
  private record Location(long directory, Set<Long> path) {
    static final Location NONE = new Location(0, Set.of());

    boolean mayLeadThrough(long parent, String name) {
      return parent == Attr.ROOT
          ? path.size() > 1 || VolumeFiles.DIRECTORY.equals("/" + name)
          : path.contains(parent);
    }
  }

  /** Which volumes and snapshots a check protects. */
  private enum Scope {
    ALL,
    USED,
    ATTACHED
  }

  private final AshlarFileSystem fs;
  private volatile @Nullable Location location;

  public VolumeGuard(AshlarFileSystem fs) {
    this.fs = fs;
  }

  /** Looks for the volume directory again at the next check. */
  public synchronized void invalidate() {
    location = null;
  }

  /** The inode of the volume directory, or 0 if there is none that the credentials can reach. */
  public long directory() throws AshlarException {
    return location().directory;
  }

  public boolean isVolumeDirectory(long inode) throws AshlarException {
    return location().directory == inode;
  }

  /**
   * Fails with CONFLICT if removing, moving, replacing or writing this entry would harm a volume.
   * The entry need not exist. A check outside of the volume directory rarely sends a request.
   */
  public void check(long parent, String name) throws AshlarException {
    check(parent, name, Scope.ALL);
  }

  /** Like {@link #check}, for a caller that replaces volumes together with their snapshots. */
  public void checkDetached(long parent, String name) throws AshlarException {
    check(parent, name, Scope.ATTACHED);
  }

  /** Like {@link #check}, for a user who has agreed to lose a volume that nothing else needs. */
  public void checkUnused(long parent, String name) throws AshlarException {
    check(parent, name, Scope.USED);
  }

  private void check(long parent, String name, Scope scope) throws AshlarException {
    Location volumes = location();
    boolean inside = parent == volumes.directory;
    if (!inside && !volumes.mayLeadThrough(parent, name)) {
      return;
    }
    Attr entry = Calls.orNull(() -> fs.lookup(parent, name), ErrorCode.NOT_FOUND);
    if (entry == null) {
      return;
    }
    if (inside) {
      checkFile(parent, name, entry, scope);
    } else if (volumes.path.contains(entry.inode())) {
      checkAll(volumes.directory, scope);
    }
  }

  private void checkAll(long directory, Scope scope) throws AshlarException {
    DirectoryCursor files =
        new DirectoryCursor(
            after -> fs.internal().readdirCommitted(directory, after, PAGE_ENTRIES));
    for (MasterReply.Entry file = files.next(); file != null; file = files.next()) {
      checkFile(directory, file.name(), file.attr(), scope);
    }
  }

  private void checkFile(long directory, String name, Attr file, Scope scope)
      throws AshlarException {
    if (file.type() != FileType.FILE) {
      return;
    }
    String path = VolumeFiles.DIRECTORY + "/" + name;
    if (name.startsWith(VolumeFiles.TEMPORARY_PREFIX)) {
      if (fs.leaseHolder(file.inode()).isPresent()) {
        throw refusal(path + " belongs to a running 'ashlar volume' command; wait for it to end");
      }
      return;
    }
    if (VolumeFiles.isReserved(name)) {
      if (scope != Scope.ATTACHED) {
        throw refusal(
            path
                + " holds the snapshots of volume "
                + ReservedNames.volumeOf(name)
                + " and of its clones; to free its space, remove them with 'ashlar volume rm'");
      }
      if (fs.leaseHolder(file.inode()).isPresent()) {
        throw refusal(path + " is being written by the cluster's maintenance; try again later");
      }
      return;
    }
    if (name.contains("@") && scope != Scope.ATTACHED) {
      throw refusal(
          path
              + " is a snapshot; to remove it, use "
              + ShellWords.command("ashlar volume rm %s", name));
    }
    String commands =
        ShellWords.command("ashlar volume rm %s", name)
            + " or "
            + ShellWords.command("ashlar volume rename %s NEW", name);
    List<String> reasons = new ArrayList<>();
    Optional<String> user = userHost(file.inode());
    user.ifPresent(host -> reasons.add("is attached on " + host));
    List<MasterReply.Entry> next =
        fs.internal().readdirCommitted(directory, name + "@", 1).entries();
    if (scope != Scope.ATTACHED
        && !next.isEmpty()
        && next.getFirst().name().startsWith(name + "@")) {
      boolean store = VolumeFiles.isReserved(next.getFirst().name());
      reasons.add("has snapshots" + (store ? " or is a clone" : ""));
    }
    if (!reasons.isEmpty()) {
      throw refusal(
          path
              + " is a volume that "
              + String.join(" and ", reasons)
              + (user.isPresent() ? "; disconnect its clients, then use " : "; use ")
              + commands);
    }
    if (scope == Scope.ALL) {
      throw refusal(path + " is a volume, and this change could not be undone; use " + commands);
    }
  }

  /** The host that has a volume attached. The cluster's own cleaner does not count. */
  private Optional<String> userHost(long inode) throws AshlarException {
    Optional<String> writer = fs.leaseHolder(inode);
    return writer.isPresent() && !isCleanerLastWriter(inode) ? writer : gatewayHost(inode);
  }

  private boolean isCleanerLastWriter(long inode) throws AshlarException {
    byte[] token =
        Calls.orElse(
            () -> fs.getxattr(inode, VolumeFiles.WRITER_ATTRIBUTE),
            new byte[0],
            ErrorCode.NO_ATTRIBUTE);
    return VolumeFiles.isCleaner(token);
  }

  /** Returns the host of a gateway with connected clients, even if they have not written yet. */
  private Optional<String> gatewayHost(long inode) throws AshlarException {
    PosixRequest.TestLock test =
        new PosixRequest.TestLock(
            0,
            new PosixCommand.LockKey(inode, false, 0),
            new PosixCommand.LockRange(VolumeFiles.CLIENT_LOCKS_START, FileLocks.END, true),
            0);
    return fs.services().masters().query(test, MasterReply.class) instanceof PosixReply.Blocked lock
        ? Optional.of(lock.host())
        : Optional.empty();
  }

  private static AshlarException refusal(String message) {
    return new AshlarException(ErrorCode.CONFLICT, message);
  }

  private Location location() throws AshlarException {
    Location known = location;
    return known != null ? known : locateOnce();
  }

  private synchronized Location locateOnce() throws AshlarException {
    Location found = location;
    if (found == null) {
      found = mayAccessVolumes() ? locate() : Location.NONE;
      location = found;
    }
    return found;
  }

  /** Whether the credentials cover the volumes. Denied requests would fill the audit log. */
  private boolean mayAccessVolumes() {
    Credentials credentials = fs.credentials();
    if (credentials == null) {
      return true;
    }
    Caller caller = Caller.of(credentials.identity());
    return !caller.volume().isEmpty()
        || caller.path().equals("/")
        || (caller.path() + "/").startsWith(VolumeFiles.DIRECTORY + "/");
  }

  private Location locate() throws AshlarException {
    try {
      Attr entry = fs.resolve(VolumeFiles.DIRECTORY, false).attr();
      Set<Long> path = new HashSet<>(Set.of(entry.inode()));
      if (entry.isDirectory()) {
        return new Location(entry.inode(), path);
      }
      long directory = fs.resolve(VolumeFiles.DIRECTORY + "/.").attr().inode();
      long ancestor = directory;
      for (String up = "/.."; ancestor != Attr.ROOT; up += "/..") {
        path.add(ancestor);
        ancestor = fs.resolve(VolumeFiles.DIRECTORY + up).attr().inode();
      }
      return new Location(directory, path);
    } catch (AshlarException e) {
      return switch (e.code()) {
        case NOT_FOUND, NOT_DIRECTORY, INVALID, NAME_TOO_LONG, PERMISSION -> Location.NONE;
        default -> throw e;
      };
    }
  }
}
