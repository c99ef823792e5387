package dev.ashlar.volume.keeper;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.volume.files.PinnedStore;
import dev.ashlar.volume.files.StoreName;
import dev.ashlar.volume.files.VolumeDirectory;
import dev.ashlar.volume.store.StoreRoot;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The volume-cleaner job's access to the store of a volume and its snapshots. It caches the store's
 * {@link StoreRoot}, and holds the write leases of its files while the job works on it. For one
 * thread.
 */
final class StoreHandle {
  private static final long STALE_LEASE_NS = Duration.ofSeconds(10).toNanos();

  private final long id;
  private final Inventory inventory;
  private final Sweeper sweeper;
  private StoreRoot root = new StoreRoot();
  private long rootVersion = -1;
  private @Nullable OpenStore open;
  private @Nullable Long refusedSinceNs;

  StoreHandle(long id, Inventory inventory, Sweeper sweeper) {
    this.id = id;
    this.inventory = inventory;
    this.sweeper = sweeper;
  }

  /** An empty root unless {@link #hasRoot}. */
  StoreRoot root() {
    return root;
  }

  boolean hasRoot() {
    return rootVersion >= 0;
  }

  StoreReferences needs() {
    return new StoreReferences(inventory, id, root);
  }

  /**
   * Follows a new listing, and reads the root if it has changed.
   *
   * @param absorbing whether the store must stay open even if it has other files now
   */
  void refresh(boolean absorbing) throws AshlarException {
    List<VolumeDirectory.Link> links = inventory.links(id);
    requireShared(links);
    if (open != null
        && !absorbing
        && !open.files.hasFiles(
            inodes(links, StoreName.Kind.INDEX), inodes(links, StoreName.Kind.DATA))) {
      close();
    }
    long version =
        links.stream()
            .filter(link -> link.name().kind() == StoreName.Kind.INDEX)
            .mapToLong(link -> link.file().version())
            .max()
            .orElse(-1);
    if (open != null) {
      open.update(links);
    } else if (version != rootVersion || version < 0) {
      StoreRoot read = version < 0 ? null : readRoot(links);
      root = read == null ? new StoreRoot() : read;
      version = read == null ? -1 : version;
    }
    rootVersion = version;
  }

  /** Tells an open store which frozen logs the listing has, apart from those just removed. */
  void updateLogs(Set<StoreName> removed) {
    if (open != null) {
      open.update(
          inventory.links(id).stream().filter(link -> !removed.contains(link.name())).toList());
    }
  }

  /** Volumes with copies of one store would each need their own changes of it. */
  private static void requireShared(List<VolumeDirectory.Link> links) throws AshlarException {
    Map<StoreName, VolumeDirectory.Link> files = new HashMap<>();
    for (VolumeDirectory.Link link : links) {
      VolumeDirectory.Link other = files.putIfAbsent(link.name().of("", 0), link);
      if (other != null && other.file().inode() != link.file().inode()) {
        throw new AshlarException(
            ErrorCode.INVALID,
            "%s and %s must be hard links of one file; copy %s again with 'ashlar cp -r', or with a tool that keeps hard links"
                .formatted(other.name(), link.name(), VolumeFiles.DIRECTORY));
      }
    }
  }

  /** Returns null if the root is lost and no log needs the store, which can then be removed. */
  private @Nullable StoreRoot readRoot(List<VolumeDirectory.Link> links) throws AshlarException {
    try {
      return PinnedStore.readRoot(inventory.directory(), distinct(links));
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.DATA_LOST) {
        inventory.readBases(inventory.logs());
        if (needs().unneededLinks().size() == links.size()) {
          return null;
        }
      }
      throw e;
    }
  }

  private static Set<Long> inodes(List<VolumeDirectory.Link> links, StoreName.Kind kind) {
    return links.stream()
        .filter(link -> link.name().kind() == kind)
        .map(link -> link.file().inode())
        .collect(Collectors.toSet());
  }

  private static List<VolumeDirectory.Link> distinct(List<VolumeDirectory.Link> links) {
    Set<Long> seen = new HashSet<>();
    return links.stream().filter(link -> seen.add(link.file().inode())).toList();
  }

  OpenStore open() throws AshlarException {
    if (open == null) {
      try {
        open = new OpenStore(inventory.directory(), id, inventory.links(id));
      } catch (AshlarException e) {
        if (e.code() == ErrorCode.LEASE_LOST) {
          breakStaleLeases();
        }
        throw e;
      }
      refusedSinceNs = null;
      root = open.store.root();
    }
    return open;
  }

  /** A process that no longer runs this job keeps the leases of the sweeps that it had begun. */
  private void breakStaleLeases() throws AshlarException {
    long now = inventory.directory().world().nanoTime();
    refusedSinceNs = refusedSinceNs == null ? now : refusedSinceNs;
    if (now - refusedSinceNs >= STALE_LEASE_NS) {
      for (VolumeDirectory.Link link : distinct(inventory.links(id)).reversed()) {
        if (link.name().isLinked()) {
          inventory.directory().fs().internal().breakLease(link.file().inode());
        }
      }
    }
  }

  /** Releases the leases, and abandons the sweep. */
  void close() {
    if (open != null) {
      open.close();
      open = null;
    }
    sweeper.abandon();
  }

  /** Also drops the root, which may have changes that were not committed. */
  void forget() {
    close();
    rootVersion = -1;
  }
}
