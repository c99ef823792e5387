package dev.ashlar.chunkserver.disks;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.migration.OldRecoveryFiles;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.directory.DiskDirectory;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.BackupManifest;
import dev.ashlar.protocol.message.MasterRequest.DiskHistory;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import dev.ashlar.protocol.message.RecoveryNotes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An open disk: its block store plus the server's state for it, such as hang detection, cluster
 * membership and scrub status. Thread-safe.
 */
public final class ServedDisk {
  private static final Logger LOG = LoggerFactory.getLogger(ServedDisk.class);

  /** The most damaged blocks queued for the scrub. A pass finds the others again. */
  private static final int DAMAGE_LIMIT = 1_000;

  private final DiskDir dir;
  private final BlockStore store;
  private final WriteAdmissionQueue writeQueue;
  private volatile long cluster;
  private final HangGuard hang;
  private volatile String notice = "";
  private String refusal = "";

  /** The latest stamp from the masters, possibly not stored yet; empty if none came. */
  private volatile byte[] stamp = new byte[0];

  private final ScrubStatus scrub = new ScrubStatus();
  private final Set<BlockKey> damage = ConcurrentHashMap.newKeySet();

  ServedDisk(DiskDir dir, BlockStore store, WriteAdmissionQueue writeQueue) {
    this.dir = dir;
    this.store = store;
    this.writeQueue = writeQueue;
    hang = new HangGuard(store.diskId());
  }

  public long id() {
    return store.diskId();
  }

  DiskDir dir() {
    return dir;
  }

  public Path path() {
    return dir.path();
  }

  public BlockStore store() {
    return store;
  }

  /** The admission queue for client writes. */
  public WriteAdmissionQueue writeQueue() {
    return writeQueue;
  }

  /** Whether it belongs to another cluster. */
  public boolean isForeign() {
    long own = store.clusterId();
    return cluster != 0 && own != 0 && own != cluster;
  }

  /** Whether it belongs to no cluster yet. */
  public boolean isUnbound() {
    return store.clusterId() == 0;
  }

  /** Tries to bind a new disk to the server's cluster. Blocks; one thread at a time. */
  public void adopt() {
    try {
      if (isUnbound()) {
        store.adopt(cluster);
      }
    } catch (IOException e) {
      String reason = String.valueOf(e.getMessage());
      if (!reason.equals(refusal)) { // it is tried again with every heartbeat
        LOG.warn(
            "Disk {} in {} cannot join cluster {} yet: {}",
            DiskName.id(id()),
            path(),
            cluster,
            reason);
        refusal = reason;
      }
    }
  }

  /**
   * @param id the id of the server's cluster, 0 while unknown
   */
  void join(long id) {
    cluster = id;
    if (isForeign()) {
      LOG.error(
          "Disk {} in {} belongs to cluster {}, but the masters belong to cluster {}: it is not served. Remove it from this server, or point the server to its own masters",
          DiskName.id(id()),
          path(),
          store.clusterId(),
          id);
    }
  }

  public HangGuard hang() {
    return hang;
  }

  /**
   * @param text a scrub note for the operator, empty if there is none
   */
  void notice(String text) {
    notice = text;
  }

  /** Queues a damaged block for the scrub, which may then verify the whole disk. */
  void damaged(BlockKey block) {
    if (damage.size() < DAMAGE_LIMIT) {
      damage.add(block);
    }
  }

  /** Returns and clears the blocks passed to {@link #damaged}. */
  List<BlockKey> takeDamage() {
    List<BlockKey> taken = List.copyOf(damage);
    taken.forEach(damage::remove);
    return taken;
  }

  public byte[] stamp() {
    return stamp;
  }

  public void stamp(byte[] latest) {
    stamp = latest;
  }

  public ScrubStatus scrub() {
    return scrub;
  }

  /** Where an old release has stored its backups of the metadata. It blocks. */
  public @Nullable BackupManifest manifest() {
    return OldRecoveryFiles.read(path().resolve(DiskDirectory.MANIFEST), BackupManifest.class);
  }

  /** The changes that an old release has noted since such a backup. It blocks. */
  public @Nullable RecoveryNotes notes() {
    return OldRecoveryFiles.read(path().resolve(DiskDirectory.NOTES), RecoveryNotes.class);
  }

  /** Refuses a read that would need a token. */
  public void requireBackupChunk(long chunk) throws AshlarException {
    BackupManifest stored = manifest();
    if (stored == null || !stored.lists(chunk)) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND,
          "Chunk " + Long.toHexString(chunk) + " is not part of a backup on this disk");
    }
  }

  public boolean isSsd() {
    return dir.ssd();
  }

  DiskReport report() {
    DiskReport r = store.report();
    if (isForeign()) {
      return withState(r, DiskState.FAILED, "belongs to another cluster and is not served");
    }
    if (hang.isOverdue() && r.state() != DiskState.FAILED) {
      return withState(r, DiskState.OPENING, hang.describe());
    }
    return withState(r, r.state(), r.error().isEmpty() ? notice : r.error());
  }

  DiskReport report(DiskState state, String error) {
    return withState(store.report(), state, error);
  }

  private DiskReport withState(DiskReport r, DiskState state, String error) {
    DiskHistory history = r.history();
    if (history != null && stamp.length > 0) {
      history = new DiskHistory(history.cluster(), history.highestChunk(), stamp);
    }
    return new DiskReport(
        r.disk(),
        r.path(),
        state,
        r.capacityBytes(),
        r.usedBytes(),
        r.freeBytes(),
        r.blocks(),
        error,
        history,
        r.fileSystem(),
        scrub.report(),
        dir.ssd(),
        hang.addTo(r.measured()));
  }
}
