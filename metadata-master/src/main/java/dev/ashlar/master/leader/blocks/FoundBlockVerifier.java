package dev.ashlar.master.leader.blocks;

import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.state.log.LogCommand.DiskBlock;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.MasterReply.Task;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Verifies blocks that are recorded as missing but appear in their disk's block report. A report
 * lists the disk's index, including blocks that the disk itself found damaged, so the bytes are
 * read again before a block counts as present.
 *
 * <p>Each disk verifies one small batch at a time, so that delete tasks do not wait long behind it.
 * This is soft state: the next report lists the blocks again. Thread-safe.
 */
final class FoundBlockVerifier {
  private static final int BATCH_BLOCKS = 100;

  /** A slow disk reads this much in a few seconds. */
  private static final long BATCH_BYTES = 256L << 20;

  private static final int MAX_BLOCKS = 50_000;

  private final LivenessTracker liveness;
  private final TaskDispatcher dispatcher;
  private final Consumer<List<DiskBlock>> onVerified;
  private final Map<Long, PendingClaims> byDisk = new HashMap<>();
  private long claims;

  /**
   * @param number distinguishes this claim from earlier ones for the same block
   */
  private record Claim(DiskBlock block, long bytes, long number) {}

  /** The unverified blocks of one disk, including those being verified. */
  private static final class PendingClaims {
    final Map<BlockKey, Claim> claims = new LinkedHashMap<>();
    boolean busy;
  }

  /**
   * @param onVerified receives the blocks that were verified as intact
   */
  FoundBlockVerifier(
      LivenessTracker liveness, TaskDispatcher dispatcher, Consumer<List<DiskBlock>> onVerified) {
    this.liveness = liveness;
    this.dispatcher = dispatcher;
    this.onVerified = onVerified;
  }

  /** Queues blocks for verification. */
  void add(long disk, List<BlockEntry> blocks) {
    synchronized (this) {
      PendingClaims pending = byDisk.computeIfAbsent(disk, d -> new PendingClaims());
      for (BlockEntry b : blocks) {
        if (pending.claims.size() < MAX_BLOCKS) {
          DiskBlock block = new DiskBlock(b.group(), b.block(), disk);
          pending.claims.putIfAbsent(b.block(), new Claim(block, b.length(), ++claims));
        }
      }
    }
    next(disk);
  }

  /** Ignores any pending verification of a block that is damaged or about to be deleted. */
  synchronized void invalidate(long disk, BlockKey block) {
    PendingClaims pending = byDisk.get(disk);
    if (pending != null) {
      pending.claims.remove(block);
    }
  }

  private void next(long disk) {
    List<Claim> batch = begin(disk);
    if (batch.isEmpty()) {
      return;
    }
    List<BlockKey> blocks = batch.stream().map(c -> c.block().block()).toList();
    String server = liveness.liveServer(disk);
    if (server == null
        || !dispatcher.offer(
            server,
            0,
            id -> new Task.Verify(id, disk, blocks),
            (failure, bytes) -> taskCompleted(disk, batch, failure.isEmpty()))) {
      forget(disk);
    }
  }

  private synchronized List<Claim> begin(long disk) {
    PendingClaims pending = byDisk.get(disk);
    List<Claim> batch = new ArrayList<>();
    if (pending == null || pending.busy) {
      return batch;
    }
    long bytes = 0;
    for (Claim c : pending.claims.values()) {
      bytes += c.bytes();
      if (batch.size() == BATCH_BLOCKS || bytes > BATCH_BYTES && !batch.isEmpty()) {
        break;
      }
      batch.add(c);
    }
    if (batch.isEmpty()) {
      byDisk.remove(disk);
    }
    pending.busy = !batch.isEmpty();
    return batch;
  }

  private synchronized void forget(long disk) {
    byDisk.remove(disk);
  }

  private void taskCompleted(long disk, List<Claim> batch, boolean done) {
    List<DiskBlock> proven = new ArrayList<>();
    synchronized (this) {
      PendingClaims pending = byDisk.get(disk);
      if (pending == null) {
        return;
      }
      pending.busy = false;
      List<Claim> left =
          batch.stream().filter(c -> c.equals(pending.claims.get(c.block().block()))).toList();
      if (done) {
        left.forEach(c -> {
          pending.claims.remove(c.block().block());
          proven.add(c.block());
        });
      } else if (left.size() == batch.size()) {
        // The task failed without reporting a bad block, so it never ran and later ones may not
        // either.
        byDisk.remove(disk);
      }
    }
    if (!proven.isEmpty()) {
      onVerified.accept(proven);
    }
    next(disk);
  }
}
