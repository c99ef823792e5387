package dev.ashlar.master.backup;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.AccessCommand;
import dev.ashlar.master.state.AppliedChanges;
import dev.ashlar.master.state.LogCommand;
import dev.ashlar.master.state.access.RevocationTable;
import dev.ashlar.master.state.object.AccessKeyTable;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.RecoveryNotes;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ManifestRequest;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.rpc.RpcSender;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Gatherers;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores {@link RecoveryNotes} (events that a metadata backup lacks, such as revocations) on a few
 * disks, and applies them after a restore. It reads a disk's notes before it replaces them, and
 * replaces none while the cluster is read-only. One instance per leader term; thread-safe.
 */
public final class RecoveryNotesService {
  private static final Logger LOG = LoggerFactory.getLogger(RecoveryNotesService.class);
  private static final Duration TIMEOUT = Duration.ofSeconds(10);
  private static final int MIN_COPIES = 3;
  private static final int MAX_COPIES = 5;
  private static final int MAX_REQUESTS = 64;
  private static final int LOCKS_PER_COMMAND = 100;

  /** After a write, a disk pauses for this many times the write's duration. */
  private static final int PAUSE_FACTOR = 10;

  private static final class Copy {
    boolean read;
    boolean busy;
    long version;
    long notBeforeNs;
  }

  private final Metadata metadata;
  private final ClusterView view;
  private final RpcSender sender;
  private final Supplier<RecoveryReply.State> recovery;
  private final Supplier<Optional<ClockReading>> clocks;
  private final NoteKeeper keeper = new NoteKeeper();
  private final Map<Long, Copy> copies = new HashMap<>();
  private CompletableFuture<?> proposals = CompletableFuture.completedFuture(null);
  private long appliedVersion;
  private int requests;

  /** The locks that the notes have, in order, and how many of them the metadata has again. */
  private List<Command> locks = List.of();

  private int restoredLocks;
  private CompletableFuture<?> lockProposal = CompletableFuture.completedFuture(null);

  public RecoveryNotesService(
      Metadata metadata,
      ClusterView view,
      RpcSender sender,
      Supplier<RecoveryReply.State> recovery,
      Supplier<Optional<ClockReading>> clocks) {
    this.metadata = metadata;
    this.view = view;
    this.sender = sender;
    this.recovery = recovery;
    this.clocks = clocks;
  }

  public synchronized void run(Topology topology) {
    AppliedChanges applied = metadata.applied().orElse(null);
    if (applied == null || metadata.level() < FeatureLevel.RECOVERY_NOTES) {
      return;
    }
    RecoveryReply.State state = recovery.get();
    boolean held = !state.holdReason().isEmpty();
    AppliedChanges.Batch batch = applied.take();
    if (!held) {
      metadata.inspect(t -> keeper.update(t, batch));
    }
    if (held && state.backupTimeMs() != 0) { // later, other files could have those inodes
      clocks.get().ifPresent(this::lockAgain);
    }
    if (state.retaining()) {
      invalidateAgain();
    } else if (keeper.version() == 0 && !keeper.hasSeenBackup()) {
      return;
    }
    long cluster = topology.cluster().cluster();
    List<Long> disks =
        topology.disks().keySet().stream()
            .filter(
                disk -> view.disk(disk).health().readable() && !view.disk(disk).address().isEmpty())
            .toList();
    copies.keySet().retainAll(topology.disks().keySet());
    for (long disk : disks) {
      Copy copy = copies.computeIfAbsent(disk, _ -> new Copy());
      if (!copy.read) {
        send(
            copy,
            disk,
            () -> new ManifestRequest.ReadNotes(disk),
            stored -> {
              copy.read = true;
              if (stored != null && stored.cluster() == cluster) {
                keeper.merge(stored, recovery.get().retaining());
                locks = keeper.locksSince(recovery.get().backupTimeMs());
                restoredLocks = 0;
              }
            });
      }
    }
    long version = keeper.version();
    List<Long> writable =
        disks.stream().filter(disk -> !held && view.disk(disk).health().inService()).toList();
    for (long disk : choose(topology, writable)) {
      Copy copy = copies.computeIfAbsent(disk, _ -> new Copy());
      if (copy.read && copy.version != version) {
        send(
            copy,
            disk,
            () -> new ManifestRequest.WriteNotes(disk, keeper.notes(cluster)),
            _ -> copy.version = version);
      }
    }
  }

  /** Chooses one disk per failure domain, and further disks if there are too few domains. */
  private static List<Long> choose(Topology topology, List<Long> disks) {
    Set<String> domains = new HashSet<>();
    List<Long> spread = disks.stream().filter(disk -> domains.add(topology.domain(disk))).toList();
    return Stream.concat(spread.stream(), disks.stream())
        .distinct()
        .limit(Math.clamp(spread.size(), MIN_COPIES, MAX_COPIES))
        .toList();
  }

  private void send(
      Copy copy,
      long disk,
      Supplier<ManifestRequest> request,
      Consumer<@Nullable RecoveryNotes> onSuccess) {
    long startNs = metadata.world().nanoTime();
    if (copy.busy
        || requests == MAX_REQUESTS
        || (copy.notBeforeNs != 0 && startNs - copy.notBeforeNs < 0)) {
      return;
    }
    copy.busy = true;
    requests++;
    var _ =
        sender
            .send(view.disk(disk).address(), request.get(), null, TIMEOUT)
            .whenComplete((reply, failure) -> {
              try (reply) {
                synchronized (this) {
                  copy.busy = false;
                  requests--;
                  copy.notBeforeNs =
                      startNs
                          + (failure == null
                              ? PAUSE_FACTOR * (metadata.world().nanoTime() - startNs)
                              : TIMEOUT.toNanos());
                  if (failure != null) {
                    LOG.debug(
                        "Cannot use the recovery notes of disk {}, will retry: {}",
                        disk,
                        failure.toString());
                  } else if (reply.message() instanceof ChunkReply.Notes m) {
                    onSuccess.accept(m.notes());
                  }
                }
              }
            });
  }

  /** Proposes some of the revocations and key removals that the metadata lacks. */
  private void invalidateAgain() {
    if (!proposals.isDone() || appliedVersion == keeper.version()) {
      return;
    }
    List<LogCommand> missing = new ArrayList<>();
    Map<String, Long> known = new HashMap<>();
    metadata
        .read(t -> RevocationTable.list(t, 0))
        .entries()
        .forEach(entry -> known.put(entry.name(), entry.issuedUntilMs()));
    keeper.revocations.forEach((name, untilMs) -> {
      if (known.getOrDefault(name, 0L) < untilMs) {
        missing.add(new AccessCommand.Revoke(name, untilMs));
      }
    });
    metadata.read(AccessKeyTable::list).stream()
        .filter(keeper::isRemoved)
        .forEach(key -> missing.add(new AccessCommand.RemoveRestoredKey(key.id())));
    if (missing.isEmpty()) {
      appliedVersion = keeper.version();
    }
    proposals =
        CompletableFuture.allOf(
            missing.stream()
                .limit(MAX_REQUESTS)
                .map(metadata::propose)
                .toArray(CompletableFuture<?>[]::new));
  }

  /** Proposes the next changes of locks. After a failure, it repeats all, to keep their order. */
  private void lockAgain(ClockReading now) {
    if (!lockProposal.isDone()) {
      return;
    }
    int from = lockProposal.isCompletedExceptionally() ? 0 : restoredLocks;
    restoredLocks = Math.min(locks.size(), from + MAX_REQUESTS * LOCKS_PER_COMMAND);
    lockProposal =
        CompletableFuture.allOf(
            locks.subList(from, restoredLocks).stream()
                .gather(Gatherers.windowFixed(LOCKS_PER_COMMAND))
                .map(some -> metadata.propose(new AccessCommand.RestoreLocks(some, now)))
                .toArray(CompletableFuture<?>[]::new));
  }

  /** Fails with RETRY until the notes have been read, and their locks hold again. */
  public synchronized RecoveryReply.Changes changes() throws AshlarException {
    RecoveryReply.State state = recovery.get();
    if (state.holdReason().isEmpty() || state.backupTimeMs() == 0) {
      return new RecoveryReply.Changes(new long[0], false);
    }
    run(metadata.topology());
    if (copies.values().stream().anyMatch(copy -> copy.busy && copy.notBeforeNs == 0)
        || restoredLocks < locks.size()
        || lockProposal.state() != Future.State.SUCCESS) {
      throw new AshlarException(
          ErrorCode.RETRY, "The leader is reading the recovery notes of the disks");
    }
    return keeper.changesSince(state.backupTimeMs());
  }
}
