package dev.ashlar.volume;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.log.Footer;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;

/**
 * The volumes of a cluster. Each is one log file; a snapshot or clone is a clone of that file, and
 * the file's lease admits one writer. Thread-safe.
 */
public final class Volumes {
  /** Memory for the buffered writes and cached map pages of a process. */
  public static final long DEFAULT_MEMORY_BYTES = 160L << 20;

  private final Catalog catalog;
  private final AshlarFileSystem fs;
  private final World world;
  private final Attacher attacher;
  private final Renamer renamer;
  private final Duration ioTimeout;

  /** The initial content of a volume. */
  @FunctionalInterface
  public interface Content {
    /** Writes to an empty device of the largest size, and returns the size of the volume. */
    long writeTo(BlockDevice device) throws IOException;
  }

  /**
   * @param process describes this process to others while it writes a volume
   * @param ioTimeout how long I/O waits for unavailable servers before it fails
   */
  public Volumes(AshlarFileSystem fs, World world, String process, Duration ioTimeout) {
    this.fs = fs;
    this.world = world;
    this.ioTimeout = ioTimeout;
    catalog = new Catalog(fs, world);
    attacher = new Attacher(catalog, process, ioTimeout);
    renamer = new Renamer(catalog, attacher);
  }

  /** Fails if the cluster cannot be reached, or needs {@code ashlar upgrade} first. */
  public void requireSupport() throws AshlarException {
    FeatureLevel.require(fs.featureLevel(), FeatureLevel.EXTENTS, "Using volumes");
  }

  /** All volumes and snapshots. */
  public List<VolumeName> names() throws AshlarException {
    return catalog.entries("").stream()
        .flatMap(entry -> VolumeName.tryParse(entry.name()).stream())
        .toList();
  }

  /** A number that changes when the name is reused or the volume is rolled back. */
  public long identity(VolumeName name) throws AshlarException {
    return catalog.get(name).inode();
  }

  public VolumeInfo info(VolumeName name) throws AshlarException {
    long inode = identity(name);
    try (PinnedLog log = new PinnedLog(fs.reader(inode))) {
      Footer footer = Footer.readLast(log);
      Attr file = log.reader().attr();
      List<VolumeInfo.Snapshot> snapshots =
          catalog.snapshots(name).stream()
              .sorted(Comparator.comparingLong(entry -> entry.attr().inode()))
              .map(entry ->
                  new VolumeInfo.Snapshot(
                      entry.name().substring(entry.name().indexOf('@') + 1),
                      modified(entry.attr())))
              .toList();
      return new VolumeInfo(
          name.toString(),
          footer.volumeBytes(),
          footer.mappedBlocks() * BLOCK_BYTES,
          footer.logBlocks() * BLOCK_BYTES,
          file.policy(),
          modified(file),
          catalog.attribute(inode, Catalog.ORIGIN).orElse(null),
          catalog.writer(inode).orElse(null),
          snapshots,
          new ClientRegistry(catalog).clients(inode));
    }
  }

  private static String modified(Attr file) {
    return Instant.EPOCH.plusNanos(file.modifiedNs()).truncatedTo(ChronoUnit.SECONDS).toString();
  }

  /**
   * Creates an empty volume.
   *
   * @param policy empty for the default policy
   */
  public void create(VolumeName name, long size, String policy) throws IOException {
    Volume.checkSize(size);
    create(name, policy, _ -> size);
  }

  /** Creates a volume that appears only once all of its content is durable. */
  public void create(VolumeName name, String policy, Content content) throws IOException {
    requireKind(name, false);
    requireSupport();
    catalog.requireAbsent(name);
    renamer.requireFinished(name);
    try (Unfinished file = new Unfinished(name)) {
      long inode = fs.mknod(file.directory, file.name, Catalog.FILE_MODE, policy).inode();
      LeasedLog log = attacher.leaseNew(name, inode);
      try (AttachedVolume volume = attacher.serve(name, log, () -> DEFAULT_MEMORY_BYTES, true)) {
        volume.resize(content.writeTo(volume));
      }
      file.publish(name, false);
    }
  }

  /** Attaches a volume for writing. Waits for the lease of a dead writer to expire. */
  public AttachedVolume attach(VolumeName name, LongSupplier memoryBytes) throws AshlarException {
    return attacher.serve(name, attacher.takeOver(name), memoryBytes, false);
  }

  /**
   * Fences the writer of a volume, alive or not, and disconnects the clients that may write. Writes
   * that were not durable are lost.
   */
  public void detachByForce(VolumeName name) throws AshlarException {
    attacher.detachByForce(name);
  }

  Attacher attacher() {
    return attacher;
  }

  /** Attaches a snapshot, or a volume as of its last commit. Later writes are not visible. */
  public AttachedVolume attachReadOnly(VolumeName name, LongSupplier memoryBytes)
      throws AshlarException {
    PinnedLog log = new PinnedLog(fs.reader(identity(name)));
    try {
      Volume volume =
          Volume.openReadOnly(log, VolumeConfig.standard(world, 0, memoryBytes, () -> {}));
      return new AttachedVolume(volume, world, ioTimeout, log::close, null);
    } catch (AshlarException | RuntimeException e) {
      log.close();
      throw e;
    }
  }

  /** Changes the size. An attached volume can only grow, and its gateway does that on request. */
  public void resize(VolumeName name, long size, boolean allowShrinking) throws AshlarException {
    requireKind(name, false);
    Volume.checkSize(size);
    long current = info(name).sizeBytes();
    if (size > current) {
      grow(name, size);
    } else if (size < current) {
      if (!allowShrinking) {
        throw new AshlarException(
            ErrorCode.INVALID,
            "Shrinking volume "
                + name
                + " from "
                + current
                + " to "
                + size
                + " bytes destroys the data at its end;"
                + " shrink its file system first, then add --force");
      }
      catalog.removeAttribute(identity(name), Catalog.GROW_TO);
      try (AttachedVolume volume =
          attacher.serve(
              name,
              attacher.lease(name, Attacher.DETACH_WAIT),
              () -> DEFAULT_MEMORY_BYTES,
              false)) {
        volume.resize(size);
      }
    }
  }

  private void grow(VolumeName name, long size) throws AshlarException {
    long inode = identity(name);
    Deadline deadline = new Deadline(world, Attacher.TAKEOVER_WAIT);
    catalog.setAttribute(inode, Catalog.GROW_TO, Long.toString(size));
    try {
      do {
        Optional<LeasedLog> log = attacher.tryLease(name);
        if (log.isPresent()) {
          attacher
              .serve(name, log.get(), () -> DEFAULT_MEMORY_BYTES, false)
              .close(); // attaching applies the request
        }
        if (info(name).sizeBytes() >= size) {
          return;
        }
      } while (deadline.pause());
      throw attacher.attached(name);
    } finally {
      catalog.removeAttribute(inode, Catalog.GROW_TO);
    }
  }

  /** Removes a snapshot, or a detached volume that has no snapshots. Clones are not affected. */
  public void remove(VolumeName name) throws AshlarException {
    catalog.removeAbandoned();
    if (name.isSnapshot()) {
      var _ = catalog.get(name);
      fs.unlink(catalog.directory(), name.toString());
      return;
    }
    try (LeasedLog _ = attacher.lease(name, Attacher.DETACH_WAIT)) {
      List<MasterReply.Entry> snapshots = catalog.snapshots(name);
      if (!snapshots.isEmpty()) {
        throw new AshlarException(
            ErrorCode.NOT_EMPTY,
            name.title()
                + " has snapshots; remove them first, starting with 'ashlar volume rm "
                + snapshots.getFirst().name()
                + "'");
      }
      fs.unlink(catalog.directory(), name.toString());
    }
  }

  /** Renames a detached volume and its snapshots. After an interruption, repeat the call. */
  public void rename(VolumeName from, VolumeName to) throws AshlarException {
    renamer.rename(from, to);
  }

  /** Takes a crash-consistent snapshot that contains every write flushed before this call. */
  public void snapshot(VolumeName snapshot) throws AshlarException {
    requireKind(snapshot, true);
    catalog.requireAbsent(snapshot);
    var _ = cloneLog(snapshot.withoutSnapshot(), snapshot.toString());
  }

  /** Creates a writable volume that shares the data of a snapshot. */
  public void cloneSnapshot(VolumeName snapshot, VolumeName name) throws AshlarException {
    requireKind(snapshot, true);
    requireKind(name, false);
    catalog.requireAbsent(name);
    renamer.requireFinished(name);
    long originBytes = catalog.get(snapshot).size();
    long inode = cloneLog(snapshot, name.toString());
    catalog.setAttribute(inode, Catalog.ORIGIN, snapshot.toString());
    catalog.setAttribute(inode, Catalog.ORIGIN_BYTES, Long.toString(originBytes));
  }

  /** Atomically returns a detached volume to a snapshot. All snapshots are kept. */
  public void rollback(VolumeName snapshot) throws AshlarException {
    requireKind(snapshot, true);
    var _ = catalog.get(snapshot);
    VolumeName name = snapshot.withoutSnapshot();
    try (LeasedLog old = attacher.lease(name, Attacher.DETACH_WAIT);
        Unfinished file = new Unfinished(name);
        LeasedLog log = attacher.leaseNew(name, cloneLog(snapshot, file.name))) {
      // New writes must lie beyond the later snapshots, or the cleaner would take them for shared.
      Volume.open(log, VolumeConfig.standard(world, 0, () -> DEFAULT_MEMORY_BYTES, () -> {}))
          .skipLogTo(old.size());
      Optional<String> origin = catalog.attribute(old.inode(), Catalog.ORIGIN);
      if (origin.isPresent()) {
        catalog.setAttribute(log.inode(), Catalog.ORIGIN, origin.get());
      }
      old.checkLease();
      file.publish(name, true);
    }
  }

  private long cloneLog(VolumeName source, String target) throws AshlarException {
    StageOptions options = StageOptions.DEFAULT.withMode(Catalog.FILE_MODE).withReplace(false);
    return fs.cloneFile(identity(source), catalog.directory(), target, options).inode();
  }

  /** Fails with INVALID if a volume is named where a snapshot is needed, or the reverse. */
  public static void requireKind(VolumeName name, boolean snapshot) throws AshlarException {
    if (name.isSnapshot() != snapshot) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "Expected "
              + (snapshot ? "a snapshot, NAME@SNAP" : "a volume name without '@'")
              + ", but got '"
              + name
              + "'");
    }
  }

  /** A temporary name for a log, removed unless the log is published. */
  private final class Unfinished implements AutoCloseable {
    private final String name;
    private final long directory;
    private boolean published;

    Unfinished(VolumeName volume) throws AshlarException {
      name = catalog.temporaryName(volume);
      catalog.removeAbandoned();
      directory = catalog.directory();
    }

    void publish(VolumeName target, boolean replace) throws AshlarException {
      fs.rename(directory, name, directory, target.toString(), !replace, false);
      published = true;
    }

    @Override
    public void close() throws AshlarException {
      if (!published) {
        fs.unlink(directory, name);
      }
    }
  }
}
