package dev.ashlar.volume.files;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.store.StoreImage;
import dev.ashlar.volume.store.StoreRoot;
import java.util.ArrayList;
import java.util.Comparator;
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

  private final AshlarFileSystem fs;
  private final List<PinnedLog> copies = new ArrayList<>();
  private final Map<Integer, PinnedLog> lanes = new HashMap<>();
  private StoreRoot root = new StoreRoot();

  private PinnedStore(AshlarFileSystem fs) {
    this.fs = fs;
  }

  /** Fails with VERSION_GONE if the directory does not have the store. */
  static PinnedStore open(VolumeDirectory directory, String volume, long store)
      throws AshlarException {
    for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
      PinnedStore pinned = new PinnedStore(directory.fs());
      boolean complete = false;
      try {
        complete =
            Calls.orElse(() -> pinned.pin(directory, volume, store), false, ErrorCode.NOT_FOUND);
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
        ErrorCode.RETRY, "The store of volume " + volume + " keeps changing; try again");
  }

  /** Reads only the root of a store's present version. */
  public static StoreRoot readRoot(VolumeDirectory directory, List<VolumeDirectory.Link> links)
      throws AshlarException {
    try (PinnedStore pinned = new PinnedStore(directory.fs())) {
      pinned.pinIndex(directory, links);
      return StoreRoot.read(pinned.index());
    }
  }

  /** The lanes change before and after the index, so it must be the same before and after them. */
  private boolean pin(VolumeDirectory directory, String volume, long store) throws AshlarException {
    List<VolumeDirectory.Link> links = directory.links(volume, store);
    pinIndex(directory, links);
    for (VolumeDirectory.Link link : links) {
      if (link.name().kind() == StoreName.Kind.DATA) {
        lanes.put(
            (int) link.name().number(), new PinnedLog(fs, directory.world(), link.file().inode()));
      }
    }
    List<VolumeDirectory.Link> after = directory.links(volume, store);
    if (!names(after).equals(names(links)) || !isLatest()) {
      return false;
    }
    root = StoreRoot.read(index());
    return true;
  }

  private static List<StoreName> names(List<VolumeDirectory.Link> links) {
    return links.stream().map(VolumeDirectory.Link::name).toList();
  }

  private void pinIndex(VolumeDirectory directory, List<VolumeDirectory.Link> links)
      throws AshlarException {
    for (VolumeDirectory.Link link :
        links.stream()
            .filter(link -> link.name().kind() == StoreName.Kind.INDEX)
            .sorted(Comparator.comparingLong(link -> link.name().number()))
            .toList()) {
      copies.add(new PinnedLog(fs, directory.world(), link.file().inode()));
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
