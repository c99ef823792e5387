package dev.ashlar.master.journal;

import dev.ashlar.master.health.Problem;
import dev.ashlar.master.leader.content.GroupChooser;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.lease.Journals.JournalRow;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.JournalReply;
import dev.ashlar.protocol.message.JournalRequest;
import dev.ashlar.protocol.message.MasterReply;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides when journals are folded and deleted during one term, and reports those that are stuck.
 * Thread-safe.
 */
public final class JournalService {
  private static final Logger LOG = LoggerFactory.getLogger(JournalService.class);

  /** The approximate limit on journals. Beyond it, writers commit instead. */
  private static final int MAX_JOURNALS = 4_096;

  private static final int FOLD_THREADS = 4;
  private static final int MAX_HEALTH_REASONS = 20;

  /** A journal this old is folded. Live writers commit much sooner. */
  private static final long MAX_AGE_NS = 10_000_000_000L;

  private static final long MIN_RETRY_NS = 100_000_000L;
  private static final long MAX_RETRY_NS = 2_000_000_000L;

  private static final String AWAY_REMEDY =
      "Bring back its disks that are away, or their servers; the journal is then recovered by itself";
  private static final String REMEDY =
      "Add disks if none has space. If its disks or records are lost for good, 'ashlar journal salvage PATH' gives up the unreadable writes (add --yes in a script)";

  /** The soft state of one journal, guarded by the service. */
  private static final class Progress {
    final long seenNs;
    CompletableFuture<?> continuation = CompletableFuture.completedFuture(true);
    boolean foldBegun;
    boolean failing;
    long failingSinceNs;
    long retryAtNs;
    @Nullable AshlarException stuck;

    Progress(long nowNs) {
      seenNs = nowNs;
      retryAtNs = nowNs;
    }
  }

  private final Metadata metadata;
  private final World world;
  private final long stuckAfterNs;
  private final JournalPlacement placement;
  private final JournalFolder folder;

  private final BooleanSupplier readOnly;
  private final LongConsumer compareDisk;
  private final Supplier<CompletableFuture<Boolean>> archived;

  /** Its threads end when idle, so it needs no shutdown at the end of the term. */
  private final ExecutorService pool;

  private final Map<Long, Progress> progress = new TreeMap<>();
  private final AtomicLong confirmations = new AtomicLong();
  private volatile int count;

  /**
   * @param readOnly whether restored metadata awaits acceptance
   * @param compareDisk schedules a block report
   * @param archived completes with whether the archive has the present metadata
   */
  public JournalService(
      Metadata metadata,
      DiskCalls calls,
      GroupChooser chooser,
      Function<Policy, Optional<Policy>> narrower,
      BooleanSupplier readOnly,
      LongConsumer compareDisk,
      Supplier<CompletableFuture<Boolean>> archived,
      Duration suspectAfter) {
    // Until dead servers become suspect, folds may fail only because their disks are still chosen.
    stuckAfterNs = suspectAfter.toNanos() + MAX_RETRY_NS;
    this.metadata = metadata;
    this.readOnly = readOnly;
    this.compareDisk = compareDisk;
    this.archived = archived;
    world = calls.world();
    placement = new JournalPlacement(metadata, calls.view(), chooser, narrower);

    folder = new JournalFolder(metadata, calls, placement);
    pool = world.pool("master-journal", FOLD_THREADS, MAX_JOURNALS);
  }

  <T extends @Nullable Object> T read(Function<Tables, T> query) {
    return metadata.read(query::apply);
  }

  boolean isReadOnly() {
    return readOnly.getAsBoolean();
  }

  /** A counter that increases before the first record of any journal is acknowledged. */
  long confirmations() {
    return confirmations.get();
  }

  /** Chooses the replicas. Refuses with NO_SPACE, which clients do not retry. */
  public Command fill(JournalCommand.OpenJournal command) throws AshlarException {
    if (count >= MAX_JOURNALS) {
      throw new AshlarException(
          ErrorCode.NO_SPACE, "The cluster has " + MAX_JOURNALS + " journals already");
    }
    try {
      return placement.place(command);
    } catch (AshlarException e) {
      throw new AshlarException(ErrorCode.NO_SPACE, String.valueOf(e.getMessage()), e);
    }
  }

  /** One round, on the duty thread. */
  public void run(Topology topology) {
    List<JournalRow> journals;
    synchronized (this) {
      journals = read(Journals::all);
      progress
          .keySet()
          .retainAll(journals.stream().map(JournalRow::id).collect(Collectors.toSet()));
    }
    count = journals.size();

    for (JournalRow journal : journals) {
      if (!isOpen(journal)) {
        delete(journal);
      } else if (needsFold(journal, topology)) {
        var _ = fold(journal);
      }
    }
  }

  boolean isOpen(JournalRow journal) {
    return read(t -> Journals.isOpen(t, journal));
  }

  private boolean needsFold(JournalRow journal, Topology topology) {
    return world.nanoTime() - progressOf(journal).seenNs > MAX_AGE_NS
        || read(t -> Journals.writer(t, journal) == 0)
        || Arrays.stream(journal.disks())
            .anyMatch(disk ->
                !placement.view().disk(disk).health().readable()
                    || topology.lifecycle().draining(disk));
  }

  private synchronized Progress progressOf(JournalRow journal) {
    return progress.computeIfAbsent(journal.id(), _ -> new Progress(world.nanoTime()));
  }

  private void delete(JournalRow journal) {
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    synchronized (this) {
      Progress state = progressOf(journal);
      state.stuck = null;
      if (!state.continuation.isDone()) {
        return; // a running fold could leave a fence behind
      }
      state.continuation = done;
    }
    var _ =
        archived
            .get()
            .thenCompose(safe ->
                safe ? folder.delete(journal) : CompletableFuture.completedFuture(List.of()))
            .thenAccept(left -> left.forEach(compareDisk::accept))
            .whenComplete((_, _) -> done.complete(true));
  }

  /**
   * Starts a fold unless one runs or has just failed. The result completes when the attempt has
   * ended.
   */
  synchronized CompletableFuture<?> fold(JournalRow journal) {
    Progress state = progressOf(journal);
    if (state.continuation.isDone() && world.nanoTime() - state.retryAtNs >= 0) {
      state.foldBegun = true;
      CompletableFuture<Boolean> done = new CompletableFuture<>();
      try {
        pool.execute(() -> {
          try {
            attempt(journal);
          } finally {
            delayRetry(state);
            done.complete(true);
          }
        });
        state.continuation = done;
      } catch (RejectedExecutionException e) {
        LOG.debug("Too many folds are queued; journal {} waits", journal.id());
      }
    }
    return state.continuation;
  }

  /** Enforces a minimum delay, because waiters would spin on attempts that end immediately. */
  private synchronized void delayRetry(Progress state) {
    long earliestNs = world.nanoTime() + MIN_RETRY_NS;
    if (earliestNs - state.retryAtNs > 0) {
      state.retryAtNs = earliestNs;
    }
  }

  private void attempt(JournalRow journal) {
    try {
      if (metadata.replicator().isLeader()
          && isOpen(journal)
          && !read(t -> t.isBeingEdited(journal.inode()))) {
        boolean abandoned = read(t -> Journals.writer(t, journal) == 0);
        int records = folder.fold(journal, false).records();
        if (abandoned) {
          LOG.info("Recovered {} fsyncs from the journal of {}", records, path(journal));
        }
      }
    } catch (AshlarException | RuntimeException e) {
      if (metadata.replicator().isLeader()
          && isOpen(journal)) { // otherwise the store may be closed
        failed(journal, Metadata.toClientError(e));
      }
    }
  }

  private void failed(JournalRow journal, AshlarException cause) {
    Topology topology = metadata.topology();
    String problem =
        "The last fsyncs of "
            + path(journal)
            + " cannot be recovered from its journal on disks "
            + Arrays.stream(journal.disks())
                .mapToObj(disk -> topology.diskName(disk))
                .collect(Collectors.joining(", "))
            + ": "
            + cause.getMessage();
    if (cause.code() == ErrorCode.INTERNAL) {
      LOG.error("{}", problem, cause);
    }
    long now = world.nanoTime();
    synchronized (this) {
      Progress state = progressOf(journal);
      if (!state.failing) {
        state.failing = true;
        state.failingSinceNs = now;
      }
      state.retryAtNs =
          now + Math.clamp((now - state.failingSinceNs) / 4, MIN_RETRY_NS, MAX_RETRY_NS);
      if (now - state.failingSinceNs >= stuckAfterNs) {
        if (state.stuck == null) {
          LOG.warn("{}", problem);
        }
        state.stuck =
            new AshlarException(
                cause.code() == ErrorCode.DATA_LOST ? ErrorCode.DATA_LOST : ErrorCode.DATA_AWAY,
                problem);
      }
    }
  }

  private String path(JournalRow journal) {
    return read(t -> Inodes.path(t, journal.inode()));
  }

  /** The error for readers of a stuck journal's file. */
  synchronized Optional<AshlarException> stuck(JournalRow journal) {
    return Optional.ofNullable(progressOf(journal).stuck)
        .map(e -> new AshlarException(e.code(), e.getMessage() + ". " + remedy(journal.disks())));
  }

  public synchronized List<Problem> healthReasons() {
    return read(Journals::all).stream()
        .flatMap(journal ->
            Optional.ofNullable(progress.get(journal.id()))
                .map(state -> state.stuck)
                .map(e ->
                    Problem.of(
                            HealthCode.JOURNAL_STUCK,
                            String.valueOf(e.getMessage()),
                            remedy(journal.disks()))
                        .about(Long.toString(journal.id())))
                .stream())
        .limit(MAX_HEALTH_REASONS)
        .toList();
  }

  /** Silence is not loss, so giving up is advised only when no replica is still awaited. */
  private String remedy(long[] disks) {
    return Arrays.stream(disks).anyMatch(disk -> placement.view().disk(disk).health().isSilent())
        ? AWAY_REMEDY
        : REMEDY;
  }

  /** To be called after the read barrier. */
  public MasterReply answer(JournalRequest request) throws AshlarException {
    return switch (request) {
      case JournalRequest.ConfirmJournal m -> confirm(m.journal());
      case JournalRequest.ListJournals _ ->
          new JournalReply.Journals(
              read(Journals::all).stream().filter(this::isOpen).map(this::describe).toList());
      case JournalRequest.SalvageJournal m -> salvage(m.inode());
    };
  }

  private MasterReply confirm(long id) throws AshlarException {
    confirmations.incrementAndGet();
    JournalRow journal = read(t -> Journals.find(t, id));
    if (journal == null
        || isReadOnly()
        || hasFoldBegun(journal)
        || !read(t -> Journals.isOpen(t, journal) && Journals.writer(t, journal) != 0)) {
      throw new AshlarException(
          ErrorCode.CONFLICT, "Journal " + Long.toHexString(id) + " or its lease has ended");
    }
    return new MasterReply.Done();
  }

  /** A fold may find only empty replicas on read-only disks, which it cannot fence. */
  private synchronized boolean hasFoldBegun(JournalRow journal) {
    return progressOf(journal).foldBegun;
  }

  private JournalReply.JournalInfo describe(JournalRow journal) {
    String problem =
        isReadOnly()
            ? "The file shows its last commit. Its journal is applied after 'ashlar metadata accept', if the disks still have it"
            : stuck(journal).map(Throwable::getMessage).orElse("");
    return new JournalReply.JournalInfo(
        journal.inode(),
        path(journal),
        journal.disks(),
        read(t -> Journals.writer(t, journal) != 0),
        problem);
  }

  private MasterReply salvage(long inode) throws AshlarException {
    JournalRow journal = read(t -> Journals.openOf(t, inode));
    if (journal == null || isReadOnly() || stuck(journal).isEmpty()) {
      throw new AshlarException(
          ErrorCode.INVALID,
          read(t -> Inodes.path(t, inode)) + " has no stuck journal; see 'ashlar journal list'");
    }
    if (read(t -> Journals.writer(t, journal) != 0)) {
      throw new AshlarException(
          ErrorCode.CONFLICT,
          path(journal)
              + " is still open for writing, and its writer can commit the data: wait for that, or stop the writer");
    }
    JournalEnds.Prefix kept = foldWithLoss(journal);
    String outcome =
        "Salvaged "
            + kept.records()
            + " fsyncs from the journal of "
            + path(journal)
            + (kept.loss().isEmpty()
                ? "; none was lost"
                : "; any later ones are lost: " + kept.loss());
    LOG.warn("{}", outcome);
    return new MasterReply.Text(outcome);
  }

  /** Keeps other folds of the journal out, because they would discard this one's staged chunks. */
  private JournalEnds.Prefix foldWithLoss(JournalRow journal) throws AshlarException {
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    CompletableFuture<?> earlier;
    synchronized (this) {
      Progress state = progressOf(journal);
      earlier = state.continuation;
      state.continuation = CompletableFuture.allOf(earlier, done);
    }
    try {
      var _ = DiskCalls.await(world, earlier, stuckAfterNs);
      return folder.fold(journal, true);
    } finally {
      done.complete(true);
    }
  }
}
