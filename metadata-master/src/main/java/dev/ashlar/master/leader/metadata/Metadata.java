package dev.ashlar.master.leader.metadata;

import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.previous.FeatureGate;
import dev.ashlar.master.raft.ReplicationException;
import dev.ashlar.master.raft.Replicator;
import dev.ashlar.master.state.AppliedChanges;
import dev.ashlar.master.state.Continuations;
import dev.ashlar.master.state.Declarations;
import dev.ashlar.master.state.bucket.BucketTable;
import dev.ashlar.master.state.log.HistoryCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.log.RoutineCommands;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.KeyValueStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.Messages;
import dev.ashlar.protocol.message.ObjectCommand;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The services' access to the replicated metadata: proposes commands through Raft and reads the
 * local store. Thread-safe.
 */
public final class Metadata {
  private static final long WAIT_SECONDS = 20;
  private static final long TOPOLOGY_AGE_NS = 500_000_000L;

  private final Replicator replicator;
  private final KeyValueStore store;
  private final World world;
  private final @Nullable AppliedChanges applied;
  private final AtomicLong changes = new AtomicLong();
  private final LongPolls longPolls;
  private final ContinuationDriver continuations;
  private CachedTopology topology;

  private record CachedTopology(Topology topology, long atNs) {}

  public Metadata(
      Replicator replicator, KeyValueStore store, World world, @Nullable AppliedChanges applied) {
    this.applied = applied;
    this.world = world;
    this.replicator = replicator;
    this.store = store;
    longPolls = new LongPolls(new StoreReader(store), world);
    continuations = new ContinuationDriver(new StoreReader(store), world, this::append);
    topology = new CachedTopology(read(Topology::load), world.nanoTime());
  }

  public World world() {
    return world;
  }

  /** Empty for an embedded master, whose state machine belongs to its caller. */
  public Optional<AppliedChanges> applied() {
    return Optional.ofNullable(applied);
  }

  public LongPolls longPolls() {
    return longPolls;
  }

  public ContinuationDriver continuations() {
    return continuations;
  }

  /** For a reader that needs one transaction for a long time. */
  public KeyValueStore store() {
    return store;
  }

  public Replicator replicator() {
    return replicator;
  }

  /** A query that runs in one read transaction. */
  @FunctionalInterface
  public interface Read<T extends @Nullable Object, E extends Exception> {
    T from(Tables t) throws E;
  }

  /**
   * Reads the state that this master has applied. For a linearizable read, wait for {@link
   * Replicator#readBarrier} first.
   */
  public <T extends @Nullable Object, E extends Exception> T read(Read<T, E> read) throws E {
    try (ReadTxn txn = store.read()) {
      return read.from(SnapshotView.tables(txn));
    }
  }

  /** Like {@link #read}, for checks and other work without a result. */
  public void inspect(Consumer<Tables> reader) {
    try (ReadTxn txn = store.read()) {
      reader.accept(SnapshotView.tables(txn));
    }
  }

  /** Returns why the local store must not grow, or else "". */
  public String storeFull() {
    return store.full();
  }

  /** Returns why a command that adds metadata must be rejected as the store is full, or else "". */
  public String noSpace(Command command) {
    String full = store.full();
    return full.isEmpty() || addsMarker(command) || Declarations.footprint(command).needsSpace()
        ? full
        : "";
  }

  public String noSpace(Allocation allocation) {
    return Declarations.needsSpace(allocation) ? store.full() : "";
  }

  /** Whether a command would add a delete marker, which frees nothing. */
  private boolean addsMarker(Command command) {
    long bucket =
        switch (command) {
          case ObjectCommand.Delete m when m.version().isEmpty() -> m.bucket();
          case ObjectCommand.Remove m -> m.bucket();
          default -> 0;
        };
    return bucket != 0 && read(t -> BucketTable.of(t, bucket).isVersioned());
  }

  /** The feature level that this master has applied. */
  public int level() {
    return read(Tables::level);
  }

  /** Returns the cached topology, which is at most half a second old. */
  public synchronized Topology topology() {
    return world.nanoTime() - topology.atNs > TOPOLOGY_AGE_NS ? reload() : topology.topology;
  }

  /** Reloads the topology from the store and returns it. */
  public synchronized Topology reload() {
    long now = world.nanoTime();
    topology = new CachedTopology(read(Topology::load), now);
    return topology.topology;
  }

  /** Makes the next call of {@link #topology} reload it. */
  public synchronized void invalidateTopology() {
    topology = new CachedTopology(topology.topology, world.nanoTime() - 2 * TOPOLOGY_AGE_NS);
  }

  /** Completes with the state machine's reply, or fails with a {@link ReplicationException}. */
  public CompletableFuture<Message> propose(LogCommand command) {
    Optional<ErrorReply> refusal = FeatureGate.refusal(command, level());
    if (refusal.isPresent()) {
      return CompletableFuture.completedFuture(refusal.get());
    }
    return append(command)
        .thenCompose(reply ->
            reply.equals(Continuations.UNFINISHED)
                ? continuations.follow(Continuations.ownerOf(command))
                : CompletableFuture.completedFuture(reply));
  }

  /** Proposes one log entry. The caller has checked the feature level. */
  private CompletableFuture<Message> append(LogCommand command) {
    return replicator
        .propose(RecordCodec.encodeTagged((Record) command))
        .thenApply(reply -> {
          if (!isRoutine(command)) {
            changes.incrementAndGet();
            longPolls.stateChanged();
          }
          return decode(reply);
        });
  }

  /** A checkpoint only follows other changes. */
  private static boolean isRoutine(LogCommand command) {
    return command instanceof HistoryCommand.Checkpoint || RoutineCommands.isRoutine(command);
  }

  /**
   * Counts the commands of this process that were applied. It leaves out routine ones, which must
   * not make the disks of an idle cluster store a new stamp.
   */
  public long changes() {
    return changes.get();
  }

  private static Message decode(byte[] reply) {
    try {
      return Messages.decode(ByteBuffer.wrap(reply));
    } catch (DecodeException e) {
      throw new CompletionException(e);
    }
  }

  /**
   * Proposes a command and waits for its reply; a ErrorReply becomes an exception. Must not be
   * called on a replicator thread or a network thread.
   */
  public Message proposeAndWait(LogCommand command) throws AshlarException {
    Message reply = await(propose(command));
    if (reply instanceof ErrorReply e) {
      throw e.exception();
    }
    return reply;
  }

  /** Waits until local reads are linearizable. */
  public void barrier() throws AshlarException {
    await(replicator.readBarrier());
  }

  /** Waits for a result that depends on the log. */
  public <T> T await(CompletableFuture<T> future) throws AshlarException {
    try {
      return world.await(future, TimeUnit.SECONDS.toNanos(WAIT_SECONDS));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AshlarException(ErrorCode.RETRY, "This master is stopping", e);
    } catch (TimeoutException e) {
      throw new AshlarException(
          ErrorCode.TIMEOUT,
          "No majority of the masters answered within " + WAIT_SECONDS + " s",
          e);
    } catch (ExecutionException e) {
      throw toClientError(e);
    }
  }

  /**
   * Translates a replication failure into a client error. The detail of NOT_LEADER is left empty.
   */
  public static AshlarException toClientError(Throwable failure) {
    Throwable cause = failure;
    while ((cause instanceof CompletionException || cause instanceof ExecutionException)
        && cause.getCause() != null) {
      cause = cause.getCause();
    }
    return switch (cause) {
      case AshlarException a -> a;
      case ReplicationException r ->
          switch (r.kind()) {
            case NOT_LEADER -> new AshlarException(ErrorCode.NOT_LEADER, "", r);
            case RETRY -> new AshlarException(ErrorCode.RETRY, String.valueOf(r.getMessage()), r);
            case REFUSED ->
                new AshlarException(ErrorCode.TOO_LARGE, String.valueOf(r.getMessage()), r);
          };
      default -> new AshlarException(ErrorCode.INTERNAL, "The master failed: " + cause, cause);
    };
  }
}
