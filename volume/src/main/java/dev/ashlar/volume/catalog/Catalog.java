package dev.ashlar.volume.catalog;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Guard;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.transfer.SideRoles;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Precondition;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.volume.engine.DefragmentationBudget;
import dev.ashlar.volume.files.AbsorptionWait;
import dev.ashlar.volume.files.Bases;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.files.PinnedLog;
import dev.ashlar.volume.files.StoreLinks;
import dev.ashlar.volume.files.VolumeDirectory;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Finds the log files of volumes and snapshots by name, and manages their extended attributes. */
public final class Catalog {
  static final String DIRECTORY = VolumeFiles.DIRECTORY;
  public static final int FILE_MODE = 0600;

  /** A random token and a description of the latest writer. */
  public static final String WRITER = VolumeFiles.WRITER_ATTRIBUTE;

  /** Set by a gateway that waits for its turn to write. */
  public static final String WANTED = "system.volume.wanted";

  /** The name of the snapshot that a clone was made from. */
  public static final String ORIGIN = "system.volume.origin";

  /** The identity of a received snapshot; see {@code VolumeReplica}. */
  public static final String GUID = "system.volume.guid";

  /** When a snapshot was received, in nanoseconds of the cluster's time. */
  public static final String RECEIVED_AT = "system.volume.received-at";

  /** The size that the volume was last asked to grow to. It also alerts the other gateways. */
  public static final String GROW_TO = "system.volume.grow-to";

  /** The length of the log of a clone's origin. */
  public static final String ORIGIN_BYTES = "system.volume.origin-bytes";

  /** The program that manages a volume, such as one storage of Proxmox. */
  public static final String MANAGER = "system.volume.manager";

  /** The former name of a volume whose snapshots have not all followed it; see {@code Renamer}. */
  public static final String RENAMED_FROM = "system.volume.renamed-from";

  private static final Duration OPEN_PATIENCE = Duration.ofSeconds(30);

  public final AshlarFileSystem fs;
  public final World world;
  public final SpaceGauge gauge;
  public final RedundancyGauge redundancy;
  public final DefragmentationBudget defragmentation;
  public final ChangeFeed changes;
  private volatile boolean storesConfirmed;

  public Catalog(AshlarFileSystem fs, World world) {
    this.fs = fs;
    this.world = world;
    gauge = new SpaceGauge(fs, world);
    redundancy = new RedundancyGauge(fs, world);
    defragmentation = new DefragmentationBudget(world::nanoTime);
    changes = new ChangeFeed(fs, world, () -> fs.resolve(DIRECTORY).attr().inode());
  }

  /** The inode of the directory, which is created on first use. */
  public long directory() throws AshlarException {
    return fs.mkdirs(DIRECTORY, 0700).inode();
  }

  public Optional<Attr> find(VolumeRef name) throws AshlarException {
    return resolve(DIRECTORY + "/" + name);
  }

  /** Like {@link #find}, but does not follow a symbolic link. */
  public Optional<Attr> entry(VolumeRef name) throws AshlarException {
    return ifPresent(() -> fs.lookup(directory(), name.toString()));
  }

  /** Like {@link #find}, but a snapshot may also be one of a directory above the logs. */
  private Optional<Attr> findAnywhere(VolumeRef name) throws AshlarException {
    Optional<Attr> found = find(name);
    for (String directory : frozenDirectories(name)) {
      found = found.isPresent() ? found : findIn(directory, name);
    }
    return found;
  }

  /**
   * The path of a volume's log in a locked snapshot of a directory, if its own snapshot hides it.
   */
  public Optional<String> hiddenBy(VolumeRef snapshot) throws AshlarException {
    for (String directory : frozenDirectories(snapshot)) {
      if (findIn(directory, snapshot).isPresent() && find(snapshot).isPresent()) {
        long top = directory.startsWith(DIRECTORY) ? directory() : Attr.ROOT;
        TreeReply.Protection protection =
            fs.snapshots().protections(top, snapshot.snapshot()).get(snapshot.snapshot());
        if (protection != null && protection.lockedUntilMs() != 0) {
          return Optional.of(directory + "/" + snapshot.volume());
        }
      }
    }
    return Optional.empty();
  }

  private static List<String> frozenDirectories(VolumeRef name) {
    String snapshot = "/" + SnapshotIds.DIRECTORY + "/" + name.snapshot();
    return name.isSnapshot() ? List.of(DIRECTORY + snapshot, snapshot + DIRECTORY) : List.of();
  }

  private Optional<Attr> findIn(String directory, VolumeRef name) throws AshlarException {
    return Calls.orElse(
        () -> resolve(directory + "/" + name.volume()), Optional.empty(), ErrorCode.PERMISSION);
  }

  public Attr get(VolumeRef name) throws AshlarException {
    return findAnywhere(name)
        .orElseThrow(() ->
            new AshlarException(
                ErrorCode.NOT_FOUND,
                name.title()
                    + " does not exist; see "
                    + (name.isSnapshot()
                        ? ShellWords.command("ashlar volume info %s", name.volume())
                        : "'ashlar volume list'")));
  }

  /** The directory that has the log of a snapshot, which must be the volume's own. */
  public long directoryOf(VolumeRef snapshot) throws AshlarException {
    snapshot.requireSnapshot();
    if (SnapshotIds.isFrozen(get(snapshot).inode())) {
      throw new AshlarException(
          ErrorCode.INVALID,
          snapshot.title()
              + " is part of the snapshot of a directory; see 'ashlar snapshot list' and 'ashlar snapshot rm'");
    }
    return directory();
  }

  /** The locks and holds of the snapshots whose full names have a prefix. */
  public Map<VolumeRef, TreeReply.Protection> protections(String prefix) throws AshlarException {
    Map<VolumeRef, TreeReply.Protection> found = new LinkedHashMap<>();
    Optional<Attr> directory = resolve(DIRECTORY);
    if (directory.isPresent()) {
      fs.snapshots()
          .protections(directory.get().inode(), prefix)
          .forEach((name, protection) ->
              VolumeRef.tryParse(name)
                  .filter(VolumeRef::isSnapshot)
                  .ifPresent(snapshot -> found.put(snapshot, protection)));
    }
    return found;
  }

  /** Holds a snapshot of a volume, or the snapshot of the directory that it is part of. */
  public Snapshots.Hold holdWhileOpen(VolumeRef snapshot) throws AshlarException {
    if (!SnapshotIds.isFrozen(get(snapshot).inode())) {
      return fs.snapshots()
          .holdWhileOpen(fs.resolve(DIRECTORY).attr().inode(), snapshot.toString());
    }
    String nearest =
        String.join("/", DIRECTORY, SnapshotIds.DIRECTORY, snapshot.snapshot(), snapshot.volume());
    return fs.snapshots()
        .holdWhileOpen(
            resolve(nearest).isPresent() ? fs.resolve(DIRECTORY).attr().inode() : Attr.ROOT,
            snapshot.snapshot());
  }

  public void requireAbsent(VolumeRef name) throws AshlarException {
    if (find(name).isPresent()) {
      throw new AshlarException(
          ErrorCode.EXISTS,
          name.title() + " already exists; choose another name or remove it first");
    }
  }

  private Optional<Attr> resolve(String path) throws AshlarException {
    return ifPresent(() -> fs.resolve(path).attr());
  }

  /** The entries whose names continue {@code prefix}, in order. */
  public List<MasterReply.Entry> entries(String prefix) throws AshlarException {
    Optional<Attr> directory = findDirectory();
    return directory.isEmpty()
        ? List.of()
        : new VolumeDirectory(fs, world, directory.get().inode()).entries(prefix);
  }

  public Optional<Attr> findDirectory() throws AshlarException {
    return resolve(DIRECTORY);
  }

  public List<MasterReply.Entry> snapshots(VolumeRef name) throws AshlarException {
    return entries(name + "@").stream()
        .filter(entry -> !VolumeFiles.isReserved(entry.name()))
        .toList();
  }

  /** The masters know the files of stores only in the directory itself, and not behind a link. */
  public boolean hasStores() throws AshlarException {
    if (!storesConfirmed) {
      storesConfirmed =
          ifPresent(() -> fs.resolve(DIRECTORY, false).attr())
              .filter(Attr::isDirectory)
              .isPresent();
    }
    return storesConfirmed;
  }

  /** Whether a replication or a restore decides alone what the files of the directory hold. */
  public boolean isCopy() throws AshlarException {
    for (String directory : List.of(DIRECTORY, "")) {
      String marker = String.join("/", directory, SnapshotIds.DIRECTORY, ReceiveMarker.NAME);
      if (Calls.attempt(
          () -> fs.resolve(marker),
          ErrorCode.NOT_FOUND,
          ErrorCode.NOT_DIRECTORY,
          ErrorCode.PERMISSION)) {
        return true;
      }
    }
    return fs.snapshots().copies().contains(DIRECTORY);
  }

  public VolumeDirectory volumeDirectory() throws AshlarException {
    return new VolumeDirectory(fs, world, fs.resolve(DIRECTORY).attr().inode());
  }

  /** The directory that has a log and its store, which may be in the snapshot of a directory. */
  public VolumeDirectory directoryWith(VolumeRef name) throws AshlarException {
    if (name.isSnapshot() && find(name).isEmpty()) {
      for (String directory : frozenDirectories(name)) {
        if (findIn(directory, name).isPresent()) {
          return new VolumeDirectory(fs, world, fs.resolve(directory).attr().inode());
        }
      }
    }
    return volumeDirectory();
  }

  public StoreLinks storeLinks(VolumeRef name) throws AshlarException {
    return new StoreLinks(volumeDirectory(), name.volume());
  }

  public Bases bases(VolumeRef name) {
    return new Bases(() -> directoryWith(name), name.volume(), false);
  }

  /** Pins the present version of a log. */
  public PinnedLog pin(VolumeRef name, long inode) throws AshlarException {
    return new PinnedLog(fs, world, inode, bases(name));
  }

  /**
   * Pins a log and opens it. The store may release its base in between, if the log has changed.
   * Fails with CONFLICT if that keeps happening.
   *
   * @param opener owns the log unless it fails
   */
  public <T> T open(VolumeRef name, LogOpener<T> opener) throws AshlarException {
    Deadline deadline = new Deadline(world, OPEN_PATIENCE);
    while (true) {
      PinnedLog log = pin(name, get(name).inode());
      try {
        return opener.open(log);
      } catch (AshlarException | RuntimeException e) {
        log.close();
        if (!(e instanceof AshlarException known && isOutdated(log, known))) {
          throw e;
        }
        if (!deadline.pause()) {
          throw new AshlarException(
              ErrorCode.CONFLICT,
              name.title() + " keeps changing while it is opened; try again, or read a snapshot",
              e);
        }
      }
    }
  }

  @FunctionalInterface
  public interface LogOpener<T> {
    public T open(PinnedLog log) throws AshlarException;
  }

  /** Whether a log could not be opened only because it has a later version. */
  public boolean isOutdated(PinnedLog log, AshlarException failure) throws AshlarException {
    Attr pinned = log.reader().attr();
    return failure.code() == ErrorCode.VERSION_GONE
        && fs.getattr(pinned.inode()).version() != pinned.version();
  }

  /**
   * Waits briefly for a snapshot to be absorbed. Call it without the lease of its volume, which the
   * job may need for that.
   */
  public void awaitAbsorbed(VolumeRef snapshot) throws AshlarException {
    long inode = get(snapshot).inode();
    if (hasStores()
        && !SnapshotIds.isFrozen(inode)
        && find(snapshot.withoutSnapshot()).isPresent()) {
      var _ =
          new AbsorptionWait(volumeDirectory(), snapshot.volume())
              .until(() -> LogHead.isStub(fs.getattr(inode).size()));
    }
  }

  /** The length of a log in the newest snapshot of a directory above it. */
  public long frozenLogBytes(long inode) throws AshlarException {
    return fs.snapshots().newestFrozen(inode).map(Attr::size).orElse(0L);
  }

  /** Describes the process that holds the lease of a log, unless it is the background cleaner. */
  public Optional<String> writer(long inode) throws AshlarException {
    Optional<String> host = fs.leaseHolder(inode);
    if (host.isEmpty()) {
      return host;
    }
    Optional<WriterToken> token = attribute(inode, WRITER).map(WriterToken::parse);
    return token.filter(WriterToken::isCleaner).isPresent()
        ? Optional.empty()
        : Optional.of(token.map(WriterToken::process).orElse("a client") + " on " + host.get());
  }

  /** The token of the latest writer of a log; an empty one if there was none. */
  public WriterToken writerToken(long inode) throws AshlarException {
    return WriterToken.parse(attribute(inode, WRITER).orElse(""));
  }

  /** Ends the lease of a log. Returns false if the log no longer has the holder's token. */
  public boolean tryBreakLease(long inode, WriterToken holder) throws AshlarException {
    byte[] expected = holder.toString().getBytes(StandardCharsets.UTF_8);
    return Calls.attempt(
        () -> fs.internal().breakLease(inode, WRITER, expected), ErrorCode.CONFLICT);
  }

  public long requestedSize(long inode) throws AshlarException {
    return attribute(inode, GROW_TO).map(Long::parseLong).orElse(0L);
  }

  public String newToken() {
    return Long.toHexString(world.secure().nextLong());
  }

  public String temporaryName(VolumeRef name) {
    return VolumeFiles.temporaryPrefix(name.volume()) + newToken();
  }

  /** A guard that holds while a name refers to an inode, or is free for inode 0. */
  public Guard guard(VolumeRef name, long inode) throws AshlarException {
    return fs.guard().named(directory(), name.toString(), inode);
  }

  /** Removes a listed entry if it is still there. Fails if an outer guard no longer holds. */
  public void unlinkIfPresent(MasterReply.Entry listed) throws AshlarException {
    ifStillListed(listed, () -> fs.unlink(directory(), listed.name()));
  }

  /**
   * Runs a change of a listed entry, unless it has gone or its name now belongs to another file.
   */
  public void ifStillListed(MasterReply.Entry listed, Calls.Action<AshlarException> change)
      throws AshlarException {
    try {
      fs.guard().named(directory(), listed.name(), listed.attr().inode()).run(change::run);
    } catch (AshlarException e) {
      boolean raced = e.code() == ErrorCode.NOT_FOUND || e.reason() == ErrorReason.TARGET_CHANGED;
      if (!raced
          || ifPresent(() -> fs.lookup(directory(), listed.name()))
              .filter(file -> file.inode() == listed.attr().inode())
              .isPresent()) {
        throw e;
      }
    }
  }

  /** Fails unless a name still refers to the log that a command began with. */
  public Attr requireSame(VolumeRef name, long inode) throws AshlarException {
    Attr present = get(name);
    if (present.inode() != inode) {
      throw new AshlarException(
          ErrorCode.CONFLICT,
          new Precondition.Named(0, name.toString(), inode).failure(),
          ErrorReason.TARGET_CHANGED,
          "");
    }
    return present;
  }

  public Optional<String> attribute(long inode, String name) throws AshlarException {
    return ifPresent(() -> new String(fs.getxattr(inode, name), StandardCharsets.UTF_8));
  }

  public void setAttribute(long inode, String name, String value) throws AshlarException {
    fs.setxattr(inode, name, value.getBytes(StandardCharsets.UTF_8), false, false);
  }

  /** Copies those of some attributes that a log has to another log. */
  public void copyAttributes(long from, long to, List<String> names) throws AshlarException {
    for (String name : names) {
      Optional<String> value = attribute(from, name);
      if (value.isPresent()) {
        setAttribute(to, name, value.get());
      }
    }
  }

  public void removeAttribute(long inode, String name) throws AshlarException {
    try {
      fs.removexattr(inode, name);
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NO_ATTRIBUTE && !e.isMissing(inode)) {
        throw e;
      }
    }
  }

  private static <T> Optional<T> ifPresent(Calls.Call<T, AshlarException> call)
      throws AshlarException {
    return Calls.orElse(
        () -> Optional.of(call.run()),
        Optional.empty(),
        ErrorCode.NOT_FOUND,
        ErrorCode.NO_ATTRIBUTE);
  }

  public SideRoles roles(VolumeRef volume) throws AshlarException {
    return new SideRoles(fs, directory(), volume.volume());
  }
}
