package dev.ashlar.volume.keeper;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.files.PinnedStore;
import dev.ashlar.volume.store.StoreRoot;
import java.time.Duration;
import java.util.Collection;
import java.util.Objects;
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

  StoreRoot root() {
    return root;
  }

  /** The store as of the start of the round. */
  VolumeReply.Store listed() {
    return Objects.requireNonNull(inventory.stores().get(id));
  }

  /** The newest list of the store's files. */
  Collection<VolumeReply.StoreFile> files() {
    return open == null ? listed().files() : open.listed();
  }

  StoreReferences needs() {
    return new StoreReferences(inventory.logsOf(id), files(), root);
  }

  /** Follows a new listing, and reads the root if it has changed. */
  void refresh() throws AshlarException {
    long version =
        listed().files().stream()
            .filter(file -> file.row().kind() == StoreFileRow.Kind.INDEX)
            .mapToLong(file -> file.file().version())
            .max()
            .orElse(-1);
    if (open != null) {
      open.follow(listed().grantees());
    } else if (version != rootVersion || version < 0) {
      root = PinnedStore.readRoot(inventory.catalog.volumeDirectory(), listed().files());
    }
    rootVersion = version;
  }

  OpenStore open() throws AshlarException {
    if (open == null) {
      // A process that no longer runs this job keeps the leases of the sweeps that it had begun.
      long now = inventory.catalog.world.nanoTime();
      refusedSinceNs = refusedSinceNs == null ? now : refusedSinceNs;
      open = new OpenStore(inventory.catalog, listed(), now - refusedSinceNs >= STALE_LEASE_NS);
      refusedSinceNs = null;
      root = open.store.root();
    }
    return open;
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
