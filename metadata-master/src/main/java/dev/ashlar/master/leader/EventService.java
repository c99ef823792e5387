package dev.ashlar.master.leader;

import dev.ashlar.master.alert.ProblemTracker;
import dev.ashlar.master.alert.RepeatedActions;
import dev.ashlar.master.alert.Situation;
import dev.ashlar.master.health.Problem;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.cluster.AlertTables;
import dev.ashlar.master.state.log.AlertCommand;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.event.Event;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Writes the history of events during one leader's term: changes of health, changes of the
 * hardware, and the actions of users. Thread-safe.
 */
public final class EventService {
  private static final int MAX_QUEUED = 1_000;

  private final Metadata metadata;
  private final ProblemTracker problems;
  private final RepeatedActions repeated = new RepeatedActions();
  private final BlockingQueue<Event> queued = new ArrayBlockingQueue<>(MAX_QUEUED);

  private volatile @Nullable Situation situation;

  EventService(Metadata metadata) {
    this.metadata = metadata;
    problems = new ProblemTracker(metadata.world().nanoTime());
  }

  /** Queues a change in the cluster for the next {@link #flush}. The caller logs it too. */
  void note(String line) {
    var _ = queued.offer(Event.of(metadata.world().wallMs(), Event.Kind.CLUSTER, "", line));
  }

  /** The result of the last evaluation of health; empty in the first seconds of a term. */
  Optional<Situation> situation() {
    return Optional.ofNullable(situation);
  }

  /** Queues the changes of health. For the duty thread. */
  void observe(List<Problem> reasons, Situation latest) {
    List<Event> open = metadata.read(t -> new AlertTables(t).openProblems());
    World world = metadata.world();
    for (Event event : problems.observe(reasons, open, world.nanoTime(), world.wallMs())) {
      var _ = queued.offer(event); // or it comes again
    }
    situation = latest.withDormant(problems.dormant(open, world.nanoTime()));
  }

  /** Counts an action for a later summary. Returns false for the first of its series. */
  public boolean absorb(RepeatedActions.Series series) {
    return repeated.absorb(series, metadata.world().nanoTime());
  }

  void flush() {
    repeated.drain(metadata.world().nanoTime(), metadata.world().wallMs(), queued::offer);
    List<Event> events = new ArrayList<>();
    if (queued.drainTo(events, AlertCommand.AppendEvents.MAX_EVENTS) > 0) {
      var _ = metadata.propose(new AlertCommand.AppendEvents(events));
    }
  }

  /**
   * Stores an action. The result tells when that has ended, and never fails.
   *
   * @param routine whether a schedule or a replication round took the action
   */
  public CompletableFuture<Boolean> record(
      Event.Kind kind, String actor, String text, boolean routine) {
    Event event = Event.of(metadata.world().wallMs(), kind, actor, text);
    return metadata
        .propose(
            routine
                ? new AlertCommand.AppendRoutineEvent(event)
                : new AlertCommand.AppendEvents(List.of(event)))
        .handle((_, failure) -> failure == null);
  }
}
