package dev.ashlar.volume.files;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.store.StoreImage;
import dev.ashlar.volume.store.StoreRoot;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** One version of a store, which stays readable whatever happens to its files. Thread-safe. */
public final class PinnedStore implements AutoCloseable {
  /** A store that is being swept commits about once a second. */
  private static final int ATTEMPTS = 20;

  private static final Duration GRANT_PATIENCE = Duration.ofMinutes(1);

  private final AshlarFileSystem fs;
  private final List<PinnedLog> copies = new ArrayList<>();
  private final Map<Integer, PinnedLog> lanes = new HashMap<>();
  private StoreRoot root = new StoreRoot();

  private PinnedStore(AshlarFileSystem fs) {
    this.fs = fs;
  }

  /**
   * Waits for the grants that limited credentials need in the lanes of other volumes. Fails with
   * VERSION_GONE if the directory does not have the store.
   */
  static PinnedStore open(StoreAccess access, LogBase base, StoreAccess.Listing files)
      throws AshlarException {
    Deadline deadline = new Deadline(access.directory().world(), GRANT_PATIENCE);
    for (boolean asked = false; ; asked = true) {
      try {
        access.checkGrants(base.store());
        return pinLatest(access, files);
      } catch (AshlarException e) {
        if (e.reason() != ErrorReason.NOT_GRANTED) {
          throw e;
        }
        if (!asked) {
          access.requestGrants(base.store());
        }
        if (!deadline.pause()) {
          throw new AshlarException(
              ErrorCode.RETRY,
              "Volume "
                  + access.volume()
                  + " waits for the job volume-cleaner to grant these credentials the blocks of its origin; try again, or see 'ashlar health'",
              e);
        }
      }
    }
  }

  static PinnedStore open(StoreAccess access, LogBase base) throws AshlarException {
    return open(access, base, access.filesOf(base));
  }

  private static PinnedStore pinLatest(StoreAccess access, StoreAccess.Listing files)
      throws AshlarException {
    for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
      PinnedStore pinned = new PinnedStore(access.directory().fs());
      boolean complete = false;
      try {
        complete = Calls.orElse(() -> pinned.pin(access, files), false, ErrorCode.NOT_FOUND);
        if (complete) {
          return pinned;
        }
      } finally {
        if (!complete) {
          pinned.close();
        }
      }
    }
    throw new AshlarException(
        ErrorCode.RETRY, "The store of volume " + access.volume() + " keeps changing; try again");
  }

  /** The root of the store of a base; an empty one if the base has no data. */
  public static StoreRoot readRoot(StoreAccess access, LogBase base) throws AshlarException {
    return base.hasData()
        ? readRoot(access.directory(), access.filesOf(base).list())
        : new StoreRoot();
  }

  /** Reads only the root of a store's present version. */
  public static StoreRoot readRoot(VolumeDirectory directory, List<VolumeReply.StoreFile> files)
      throws AshlarException {
    try (PinnedStore pinned = new PinnedStore(directory.fs())) {
      pinned.pinIndex(directory, files);
      return StoreRoot.read(pinned.index());
    }
  }

  /** The lanes change before and after the index, so it must be the same before and after them. */
  private boolean pin(StoreAccess access, StoreAccess.Listing listing) throws AshlarException {
    List<VolumeReply.StoreFile> files = listing.list();
    pinIndex(access.directory(), files);
    for (VolumeReply.StoreFile file : files) {
      if (file.row().kind() == StoreFileRow.Kind.LANE) {
        lanes.put(
            (int) file.row().number(),
            new PinnedLog(fs, access.directory().world(), file.file().inode()));
      }
    }
    if (!isLatest()) {
      return false;
    }
    root = StoreRoot.read(index());
    return true;
  }

  private void pinIndex(VolumeDirectory directory, List<VolumeReply.StoreFile> files)
      throws AshlarException {
    for (VolumeReply.StoreFile file : files) {
      if (file.row().kind() == StoreFileRow.Kind.INDEX) {
        copies.add(new PinnedLog(fs, directory.world(), file.file().inode()));
      }
    }
    if (copies.isEmpty()) {
      throw StoreImage.released();
    }
  }

  /** Asks the leader whether this is still the present version. */
  public boolean isLatest() throws AshlarException {
    Attr pinned = copies.getFirst().reader().attr();
    return fs.getattr(pinned.inode()).version() == pinned.version();
  }

  /** The versions of all its files. They are equal for two pins of an unchanged store. */
  Set<ExtentRequest.Pin> versions() {
    return Stream.concat(copies.stream(), lanes.values().stream())
        .map(file -> file.reader().attr())
        .map(file -> new ExtentRequest.Pin(file.inode(), file.version()))
        .collect(Collectors.toSet());
  }

  public StoreRoot root() {
    return root;
  }

  public LogSource index() {
    return new MirroredIndex(copies);
  }

  Set<Integer> laneNumbers() {
    return Set.copyOf(lanes.keySet());
  }

  public int laneCount() {
    return lanes.size();
  }

  public PinnedLog lane(int lane) throws AshlarException {
    PinnedLog file = lanes.get(lane);
    if (file == null) {
      throw laneRemoved();
    }
    return file;
  }

  static AshlarException laneRemoved() {
    return new AshlarException(
        ErrorCode.DATA_LOST, "A data file of the volume's store was removed from /.volumes");
  }

  @Override
  public void close() {
    copies.forEach(PinnedLog::close);
    lanes.values().forEach(PinnedLog::close);
  }
}
