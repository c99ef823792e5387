package dev.ashlar.chunkserver.server;

import dev.ashlar.chunkserver.server.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.message.MasterRequest.DiskHistory;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** An opened disk and what the server knows of it beyond its store. Thread-safe. */
final class ServedDisk {
  private static final Logger LOG = LoggerFactory.getLogger(ServedDisk.class);

  /** Damaged blocks that wait for the disk's scrub; one would do to have it search. */
  private static final int DAMAGE_LIMIT = 1_000;

  private final DiskDir dir;
  private final BlockStore store;
  private final DiskLane lane;
  private volatile long cluster;
  private volatile String hung = "";
  private volatile String notice = "";
  private String refusal = "";

  /** The latest stamp from the masters, possibly not stored yet; empty if none came. */
  private volatile byte[] stamp = new byte[0];

  private final ScrubBoard scrub = new ScrubBoard();
  private final Set<BlockKey> damage = ConcurrentHashMap.newKeySet();

  ServedDisk(DiskDir dir, BlockStore store, DiskLane lane) {
    this.dir = dir;
    this.store = store;
    this.lane = lane;
  }

  long id() {
    return store.diskId();
  }

  Path path() {
    return dir.path();
  }

  BlockStore store() {
    return store;
  }

  /** The clients' way to write to it. */
  DiskLane lane() {
    return lane;
  }

  /** Whether it belongs to another cluster. */
  boolean foreign() {
    long own = store.clusterId();
    return cluster != 0 && own != 0 && own != cluster;
  }

  /** Whether it belongs to no cluster yet. */
  boolean fresh() {
    return store.clusterId() == 0;
  }

  /** Binds a fresh disk to the cluster of its server, if it can. Blocks; one thread at a time. */
  void adopt() {
    try {
      if (fresh()) {
        store.adopt(cluster);
      }
    } catch (IOException e) {
      String why = String.valueOf(e.getMessage());
      if (!why.equals(refusal)) { // it is tried again with every heartbeat
        LOG.warn(
            "Disk {} in {} cannot join cluster {} yet: {}",
            DiskName.id(id()),
            path(),
            cluster,
            why);
        refusal = why;
      }
    }
  }

  /**
   * @param id of the cluster that its server is of, 0 while that is unknown
   */
  void join(long id) {
    cluster = id;
    if (foreign()) {
      LOG.error(
          "Disk {} in {} belongs to cluster {}, but the masters belong to cluster {}: it is not served. Remove it from this server, or point the server to its own masters",
          DiskName.id(id()),
          path(),
          store.clusterId(),
          id);
    }
  }

  /**
   * @param why the disk counts as failed because it does not answer; empty if it does
   */
  void hung(String why) {
    hung = why;
  }

  /** Why it counts as failed although its store does not say so; empty if it does not. */
  String hung() {
    return hung;
  }

  /**
   * @param what a person should know of its scrub, empty if all is as usual
   */
  void notice(String what) {
    notice = what;
  }

  /** Somebody met damage in this block: a reason for its scrub to search the whole disk. */
  void damaged(BlockKey block) {
    if (damage.size() < DAMAGE_LIMIT) {
      damage.add(block);
    }
  }

  /** What was {@link #damaged} since the last call. */
  List<BlockKey> takeDamage() {
    List<BlockKey> taken = List.copyOf(damage);
    taken.forEach(damage::remove);
    return taken;
  }

  byte[] stamp() {
    return stamp;
  }

  void stamp(byte[] latest) {
    stamp = latest;
  }

  ScrubBoard scrub() {
    return scrub;
  }

  DiskReport report() {
    DiskReport r = store.report();
    if (foreign()) {
      return with(r, DiskState.FAILED, "belongs to another cluster and is not served");
    }
    if (!hung.isEmpty() && r.state() != DiskState.FAILED) {
      return with(r, DiskState.FAILED, hung);
    }
    return with(r, r.state(), r.error().isEmpty() ? notice : r.error());
  }

  private DiskReport with(DiskReport r, DiskState state, String error) {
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
        scrub.report());
  }
}
