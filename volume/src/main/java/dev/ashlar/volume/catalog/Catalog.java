package dev.ashlar.volume.catalog;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Guard;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.transfer.SideRoles;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommandChannel;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Precondition;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeLabel;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRequest;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeSnapshotRow;
import dev.ashlar.volume.engine.DefragmentationBudget;
import dev.ashlar.volume.files.Bases;
import dev.ashlar.volume.files.PinnedLog;
import dev.ashlar.volume.files.StoreAccess;
import dev.ashlar.volume.files.VolumeDirectory;
import dev.ashlar.volume.migration.OldAttributes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Finds volumes and snapshots by name, and reads their rows. Thread-safe. */
public final class Catalog {
  /** The name of the cluster's job that maintains the volumes. */
  public static final String JOB = "volume-cleaner";

  static final String DIRECTORY = VolumeFiles.DIRECTORY;

  /** Begins the names of the snapshots that keep the state before a rollback. */
  public static final String SAFETY_PREFIX = "before-rollback-";

  private static final Duration CONVERSION_PATIENCE = Duration.ofSeconds(30);
  private static final Duration OPEN_PATIENCE = Duration.ofSeconds(30);

  public final AshlarFileSystem fs;
  public final World world;
  public final SpaceGauge gauge;
  public final RedundancyGauge redundancy;
  public final DefragmentationBudget defragmentation;
  public final ChangeFeed changes;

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

  public <T extends MasterReply> T submit(Command command, Class<T> reply) throws AshlarException {
    return fs.internal().commandChannel().submit(command, reply);
  }

  /** Returns the row that a command has left. */
  public VolumeRow change(VolumeCommand command) throws AshlarException {
    return submit(command, VolumeReply.Changed.class).volume();
  }

  /** Takes snapshots of logs at one moment, and returns their files in the same order. */
  public List<Attr> freeze(List<ExtentCommand.Freeze.File> snapshots) throws AshlarException {
    CommandChannel channel = fs.internal().commandChannel();
    return submit(
            new ExtentCommand.Freeze(directory(), channel.uid(), channel.gid(), snapshots),
            MasterReply.Entries.class)
        .entries()
        .stream()
        .map(MasterReply.Entry::attr)
        .toList();
  }

  public <T extends MasterReply> T query(VolumeRequest request, Class<T> reply)
      throws AshlarException {
    return fs.internal().commandChannel().query(request, reply);
  }

  /** Whether the masters keep rows. */
  public boolean hasRows() throws AshlarException {
    return fs.featureLevel() >= FeatureLevel.VOLUME_ROWS;
  }

  /**
   * The volume with an id, or with a file as its log or snapshot. A file has no row before its
   * conversion, or in a snapshot or a copy of the directory.
   */
  public Optional<VolumeReply.Volume> row(long id) throws AshlarException {
    return SnapshotIds.isFrozen(id) || !hasRows()
        ? Optional.empty()
        : query(new VolumeRequest.GetVolume(id), VolumeReply.Page.class).volumes().stream()
            .findFirst();
  }

  /** Like {@link #row}, but waits for the job if that is about to convert the file. */
  public Optional<VolumeReply.Volume> awaitRow(long file) throws AshlarException {
    Optional<VolumeReply.Volume> row = row(file);
    if (row.isEmpty()
        && !SnapshotIds.isFrozen(file)
        && hasRows()
        && isJobRunning()
        && !Calls.orElse(this::isCopy, false, ErrorCode.PERMISSION)) {
      Deadline deadline = new Deadline(world, CONVERSION_PATIENCE);
      while (row.isEmpty()
          && Calls.unlessMissing(file, () -> fs.listxattrs(file))
          && deadline.pause()) {
        row = row(file);
      }
    }
    return row;
  }

  /** The row of the volume that has a file, which a command has found under a name. */
  public VolumeReply.Volume requireRow(VolumeRef name, long file) throws AshlarException {
    Optional<VolumeReply.Volume> row = awaitRow(file);
    if (row.isPresent()) {
      return row.get();
    }
    var _ = requireSame(name, file);
    if (!hasRows()
        || Calls.orElse(this::isCopy, true, ErrorCode.PERMISSION)) { // which gets no rows
      roles(name).requireNoCopy();
    }
    throw hasRows()
        ? new AshlarException(
            ErrorCode.CONFLICT,
            name.title()
                + " has yet to be converted by the job "
                + JOB
                + ", or its file is no volume; see 'ashlar health'")
        : needsUpgrade("This command");
  }

  /**
   * @param subject begins the message
   */
  public static AshlarException needsUpgrade(String subject) {
    return new AshlarException(
        ErrorCode.UNSUPPORTED_VERSION,
        subject
            + " needs the feature level of this release: run 'ashlar upgrade' once all hosts have it");
  }

  /** The rows of all stores. */
  public List<VolumeReply.Store> stores() throws AshlarException {
    List<VolumeReply.Store> all = new ArrayList<>();
    for (boolean more = hasRows(); more; ) {
      VolumeReply.Stores page =
          query(
              new VolumeRequest.ListStores(
                  all.isEmpty() ? 0 : all.getLast().row().id(), VolumeRequest.PAGE),
              VolumeReply.Stores.class);
      all.addAll(page.stores());
      more = page.more();
    }
    return all;
  }

  /** Fails with NOT_FOUND if the store has been removed. */
  public VolumeReply.Store store(long id) throws AshlarException {
    return query(new VolumeRequest.ListStores(id - 1, 1), VolumeReply.Stores.class)
        .stores()
        .stream()
        .filter(store -> store.row().id() == id)
        .findAny()
        .orElseThrow(() -> new AshlarException(ErrorCode.NOT_FOUND, "The store has been removed"));
  }

  /** Submits a command that has no result. */
  public void run(Command command) throws AshlarException {
    var _ = submit(command, MasterReply.Done.class);
  }

  /** The rows of all volumes that these credentials cover, in all states. */
  public VolumeReply.Page rows() throws AshlarException {
    List<VolumeReply.Volume> all = new ArrayList<>();
    VolumeReply.Page page = new VolumeReply.Page(all, 0, null);
    for (boolean more = hasRows(); more; more = page.next() != 0) {
      page = query(new VolumeRequest.ListVolumes(page.next()), VolumeReply.Page.class);
      all.addAll(page.volumes());
    }
    return new VolumeReply.Page(all, 0, page.directory());
  }

  /**
   * What a volume's row has, or would have. Without a row, only its settings and its origin count.
   */
  public VolumeRow describe(VolumeRef name, long log) throws AshlarException {
    Optional<VolumeReply.Volume> row = row(log);
    if (row.isPresent()) {
      return row.get().row();
    }
    OldAttributes old = new OldAttributes(fs, log);
    VolumeRow labelled = volumeDirectory().label(log).map(VolumeLabel::volume).orElse(null);
    return labelled != null
        ? labelled
        : VolumeRow.of(
            0,
            name.volume(),
            VolumeRow.State.LIVE,
            log,
            LogState.blank(0),
            old.settings(),
            old.origin());
  }

  /** The snapshots of a volume, oldest first; none if it does not exist. */
  public List<VolumeReply.Snapshot> snapshots(VolumeRef name) throws AshlarException {
    Attr log = name.isSnapshot() ? null : find(name).orElse(null);
    VolumeReply.Volume volume = log == null ? null : row(log.inode()).orElse(null);
    if (volume != null) {
      return snapshotsOf(volume.row().id());
    }
    List<VolumeReply.Snapshot> all = new ArrayList<>();
    for (MasterReply.Entry entry : entries(name + "@")) {
      String snapshot = entry.name().substring(name.toString().length() + 1);
      if (SnapshotNames.isValid(snapshot) && !snapshot.equals(ReceiveMarker.NAME)) {
        Calls.unlessMissing(
            entry.attr().inode(), () -> all.add(describeSnapshot(snapshot, entry.attr())));
      }
    }
    all.sort(Comparator.comparingLong(snapshot -> snapshot.file().inode()));
    return all;
  }

  /** The snapshots of the volume with an id, oldest first. */
  public List<VolumeReply.Snapshot> snapshotsOf(long volume) throws AshlarException {
    List<VolumeReply.Snapshot> all = new ArrayList<>();
    for (boolean more = true; more; ) {
      VolumeReply.Snapshots page =
          query(
              new VolumeRequest.ListVolumeSnapshots(
                  volume, all.isEmpty() ? 0 : all.getLast().row().id()),
              VolumeReply.Snapshots.class);
      all.addAll(page.snapshots());
      more = page.more();
    }
    return all;
  }

  /**
   * What a snapshot's row has, or would have. Without a label, only its name and its receipt count.
   */
  public VolumeReply.Snapshot describeSnapshot(String name, Attr file) throws AshlarException {
    VolumeLabel label = volumeDirectory().label(file.inode()).orElse(null);
    OldAttributes old = new OldAttributes(fs, file.inode());
    VolumeSnapshotRow row =
        label != null && label.snapshot() != null
            ? label.snapshot()
            : new VolumeSnapshotRow(
                file.inode(),
                0,
                name,
                LogState.blank(0),
                name.startsWith(SAFETY_PREFIX) && old.isSafetySnapshot(),
                old.receipt(file));
    return new VolumeReply.Snapshot(row, file);
  }

  /** The attachments of a volume's id, or of the inode of a snapshot. */
  public List<VolumeReply.Attachment> attachments(long subject) throws AshlarException {
    return hasRows()
        ? query(new VolumeRequest.ListAttachments(subject), VolumeReply.Attachments.class)
            .attachments()
        : List.of();
  }

  /** The id that the attachments of a log refer to. */
  public long subjectOf(long log) throws AshlarException {
    return row(log)
        .map(VolumeReply.Volume::row)
        .filter(volume -> volume.log() == log)
        .map(VolumeRow::id)
        .orElse(log);
  }

  /** Whether the job runs. Limited credentials cannot tell, and assume so. */
  public boolean isJobRunning() throws AshlarException {
    return Calls.orElse(
        () -> fs.admin().jobs().stream().anyMatch(job -> job.name().equals(JOB)),
        true,
        ErrorCode.PERMISSION);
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

  /**
   * The way from a log to its store, which lies in the same snapshot of a directory if the log
   * does.
   */
  public StoreAccess access(VolumeRef name, long log) throws AshlarException {
    long directory = SnapshotIds.of(SnapshotIds.slot(log), volumeDirectory().inode());
    for (String path : SnapshotIds.isFrozen(log) ? frozenDirectories(name) : List.<String>of()) {
      if (findIn(path, name).filter(file -> file.inode() == log).isPresent()) {
        directory = fs.resolve(path).attr().inode();
      }
    }
    return new StoreAccess(
        new VolumeDirectory(fs, world, directory), VolumeFiles.volumeOf(name.volume()), log);
  }

  /** Pins the present version of a log. */
  public PinnedLog pin(VolumeRef name, long inode) throws AshlarException {
    return Bases.pinLog(access(name, inode));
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

  /** The length of a log in the newest snapshot of a directory above it. */
  public long frozenLogBytes(long inode) throws AshlarException {
    return fs.snapshots().newestFrozen(inode).map(Attr::size).orElse(0L);
  }

  /** A guard that holds while a name refers to an inode, or is free for inode 0. */
  public Guard guard(VolumeRef name, long inode) throws AshlarException {
    return fs.guard().named(directory(), name.toString(), inode);
  }

  /** Fails unless a name still refers to the log that a command began with. */
  public Attr requireSame(VolumeRef name, long inode) throws AshlarException {
    for (String directory :
        SnapshotIds.isFrozen(inode) ? frozenDirectories(name) : List.<String>of()) {
      Attr frozen = findIn(directory, name).orElse(null);
      if (frozen != null && frozen.inode() == inode) {
        return frozen;
      }
    }
    Attr present = get(name);
    if (present.inode() != inode) {
      throw replaced(name);
    }
    return present;
  }

  /** The error of a command whose volume or snapshot has been removed or replaced. */
  public static AshlarException replaced(VolumeRef name) {
    return new AshlarException(
        ErrorCode.CONFLICT,
        new Precondition.Named(0, name.toString(), 1).failure(),
        ErrorReason.TARGET_CHANGED,
        "");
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
