package dev.ashlar.master.raft;

import dev.ashlar.master.store.Applied;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.archive.LogBatch;
import dev.ashlar.protocol.internal.disk.SlowDisk;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * One master's interface to the replicated log. Thread-safe.
 *
 * <p>Futures fail with a {@link ReplicationException}. They complete on a replicator thread, so
 * their callbacks must be short and must not block.
 */
public interface Replicator extends AutoCloseable {
  /**
   * Proposes a command. Completes with its reply once it is durable on a majority and applied to
   * this master's store. After a failure the command may still be applied, so retries must be
   * idempotent.
   */
  CompletableFuture<byte[]> propose(byte[] command);

  /**
   * Completes when this master's store holds everything that was acknowledged anywhere before the
   * call: at once while the read lease holds, else after a round of heartbeats.
   */
  CompletableFuture<Void> readBarrier();

  /** Whether this master is the leader and has applied all entries of earlier terms. */
  boolean isLeader();

  long term();

  /** Name of the leader as far as known, or empty. */
  String leader();

  /** Last log index in the store, -1 if none. */
  long appliedIndex();

  /** The last entry of the log, which may not be committed. */
  default Applied lastLogged() {
    return new Applied(term(), appliedIndex());
  }

  /**
   * Returns the next entries that the store has applied, in order.
   *
   * @param after the index before the first of them
   * @param maxBytes no entry is added once they have this size
   * @return empty if the log no longer reaches back that far
   */
  Optional<List<LogBatch.Item>> appliedEntries(long after, int maxBytes);

  /** The voting members as this master knows them. */
  List<Member> members();

  /** The name and Raft address of a master. */
  record Member(String name, String raftAddress) {}

  /**
   * Members other than this one that answered this leader within the last few seconds; empty on a
   * follower.
   */
  List<String> reachable();

  /** Returns the last known commit index of each member, which may lag slightly. */
  Map<String, Long> committed();

  /** Describes the disk of this master's log while it is slow or hangs; otherwise null. */
  default @Nullable SlowDisk slowDisk() {
    return null;
  }

  /**
   * Writes a snapshot and allows the log before it to be purged. Blocks.
   *
   * @return a message for the operator
   */
  String snapshot() throws AshlarException;

  /** Transfers leadership to another member. Blocks. */
  void transfer(String member) throws AshlarException;

  /** Adds a running master that was started with an empty group. Blocks until it has caught up. */
  void add(Member member) throws AshlarException;

  /** Removes a member, if one has this name. Blocks. */
  void remove(String member) throws AshlarException;

  /**
   * Combines {@link #add} and {@link #remove} in one step, for a new master that has the address of
   * a dead one. Blocks.
   */
  void replace(String old, Member member) throws AshlarException;

  /** Stops immediately. Commands in flight have an unknown outcome. */
  @Override
  void close();
}
