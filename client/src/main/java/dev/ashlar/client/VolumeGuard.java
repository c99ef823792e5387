package dev.ashlar.client;

import dev.ashlar.client.internal.session.DirectoryCursor;
import dev.ashlar.client.previous.PreviousVolumeUsers;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.internal.volume.ReservedNames;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRequest;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.security.Credentials;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Keeps file commands and mounts away from the files that only {@code ashlar volume} may change:
 * volumes and their snapshots. The masters refuse most such changes too, but this check comes
 * before a command has changed anything, and names the remedy. Thread-safe.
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
    if (name.startsWith(VolumeFiles.STORE_PREFIX) || VolumeFiles.isReserved(name)) {
      checkStoreFile(path, name, file, scope);
      return;
    }
    VolumeReply.Volume volume = row(file.inode());
    if (name.startsWith(VolumeFiles.TEMPORARY_PREFIX)) {
      if (fs.leaseHolder(file.inode()).isPresent()) {
        throw running(path);
      }
    } else if (volume != null && name.startsWith(".")) {
      checkUnnamed(path, volume, scope);
    } else if (name.contains("@") && scope != Scope.ATTACHED) {
      throw refusal(
          path
              + " is a snapshot; to remove it, use "
              + ShellWords.command("ashlar volume rm %s", name));
    } else {
      List<String> reasons = new ArrayList<>();
      Optional<String> user = userHost(file.inode(), volume);
      user.ifPresent(host -> reasons.add("is attached on " + host));
      if (scope != Scope.ATTACHED) {
        dependents(directory, name, volume).ifPresent(reasons::add);
      }
      String commands =
          ShellWords.command("ashlar volume rm %s", name)
              + " or "
              + ShellWords.command("ashlar volume rename %s NEW", name);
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
  }

  private void checkStoreFile(String path, String name, Attr file, Scope scope)
      throws AshlarException {
    if (scope != Scope.ATTACHED) {
      Optional<String> member =
          VolumeFiles.isReserved(name)
              ? Optional.of(ReservedNames.volumeOf(name))
              : Calls.orElse(() -> firstMember(name), Optional.empty(), ErrorCode.PERMISSION);
      throw refusal(
          path
              + " holds the snapshots of "
              + member.map("volume %s and of its clones"::formatted).orElse("volumes")
              + "; to free its space, remove them with 'ashlar volume rm'");
    }
    if (fs.leaseHolder(file.inode()).isPresent()) {
      throw refusal(path + " is being written by the cluster's maintenance; try again later");
    }
  }

  /** The oldest volume of the store that has a file. */
  private Optional<String> firstMember(String name) throws AshlarException {
    OptionalLong id = VolumeFiles.storeOf(name);
    if (id.isEmpty() || fs.featureLevel() < FeatureLevel.VOLUME_ROWS) {
      return Optional.empty();
    }
    VolumeRequest request = new VolumeRequest.ListStores(id.getAsLong() - 1, 1);
    for (VolumeReply.Store store : query(request, VolumeReply.Stores.class).stores()) {
      if (store.row().id() == id.getAsLong() && store.members().length > 0) {
        return Optional.ofNullable(row(store.members()[0])).map(member -> member.row().name());
      }
    }
    return Optional.empty();
  }

  /** Checks a file of a removed volume or of a draft. */
  private void checkUnnamed(String path, VolumeReply.Volume volume, Scope scope)
      throws AshlarException {
    VolumeRow row = volume.row();
    if (row.state() != VolumeRow.State.REMOVED && writerHost(volume).isPresent()) {
      throw running(path);
    }
    if (scope == Scope.ATTACHED) {
      return;
    }
    throw refusal(
        row.state() == VolumeRow.State.REMOVED
            ? "%s belongs to the removed volume %s; to free its space, use %s"
                .formatted(
                    path,
                    row.name(),
                    ShellWords.command(
                        "ashlar volume rm %s --id %s --discard", row.name(), row.printedId()))
            : path
                + " belongs to an unfinished 'ashlar volume' command; if that has ended, the cluster removes the file within a day");
  }

  /** Describes the data that a volume shares with others. */
  private Optional<String> dependents(
      long directory, String name, VolumeReply.@Nullable Volume volume) throws AshlarException {
    List<MasterReply.Entry> next =
        fs.internal().readdirCommitted(directory, name + "@", 1).entries();
    if (!next.isEmpty() && next.getFirst().name().startsWith(name + "@")) {
      boolean store = VolumeFiles.isReserved(next.getFirst().name());
      return Optional.of("has snapshots" + (store ? " or is a clone" : ""));
    }
    return Optional.ofNullable(volume).map(each -> each.row().origin()).map(_ -> "is a clone");
  }

  /** The volume that has an id, or a file as its log or snapshot. */
  private VolumeReply.@Nullable Volume row(long id) throws AshlarException {
    return fs.featureLevel() < FeatureLevel.VOLUME_ROWS
        ? null
        : query(new VolumeRequest.GetVolume(id), VolumeReply.Page.class).volumes().stream()
            .findAny()
            .orElse(null);
  }

  private <T extends MasterReply> T query(MasterRequest request, Class<T> reply)
      throws AshlarException {
    return fs.services().masters().query(request, reply);
  }

  /** The host that has a file attached. The cluster's own cleaner does not count. */
  private Optional<String> userHost(long inode, VolumeReply.@Nullable Volume volume)
      throws AshlarException {
    Optional<String> host =
        volume != null && volume.row().log() == inode ? writerHost(volume) : Optional.empty();
    if (host.isPresent() || (volume != null && !volume.use().previousRelease())) {
      return host;
    }
    PreviousVolumeUsers previous = new PreviousVolumeUsers(this::query);
    Optional<String> writer =
        volume != null && volume.use().lease().cleaning()
            ? Optional.empty()
            : fs.leaseHolder(inode);
    return writer.isPresent() && !previous.isCleanerLastWriter(inode)
        ? writer
        : previous.gatewayHost(inode);
  }

  /** The host of a writer, or of a client that may write even if it has not yet. */
  private static Optional<String> writerHost(VolumeReply.Volume volume) {
    return Optional.ofNullable(volume.leaseHost())
        .filter(_ -> !volume.use().lease().cleaning())
        .or(() ->
            volume.attachments().stream()
                .filter(each -> each.present() && each.row().terms().writes())
                .map(VolumeReply.Attachment::host)
                .findFirst());
  }

  private static AshlarException running(String path) {
    return refusal(path + " belongs to a running 'ashlar volume' command; wait for it to end");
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
