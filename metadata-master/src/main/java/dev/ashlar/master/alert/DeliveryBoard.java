package dev.ashlar.master.alert;

import dev.ashlar.master.health.Problem;
import dev.ashlar.master.state.cluster.AlertTables;
import dev.ashlar.master.state.cluster.AlertTables.TargetRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.health.Bulletin;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.notify.DeliveryFailure;
import dev.ashlar.protocol.internal.notify.NotifyTarget;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.AlertReply.Delivery;
import dev.ashlar.protocol.message.AlertReply.Notifier;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.AlertRequest.PollDeliveries;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Hands the waiting messages to the notifiers that ask for them, during one term. A target has one
 * message in flight, so its messages stay in order. After a failure another notifier tries, with
 * growing pauses. A ping is handed out in the same way, whenever its interval has passed.
 * Thread-safe.
 */
public final class DeliveryBoard {
  private static final int EVENTS_PER_MESSAGE = 50;
  private static final int REPORTED_FAILURES = 3;
  private static final int MAX_ERROR_LENGTH = 300;
  private static final long FIRST_PAUSE_NS = Duration.ofSeconds(5).toNanos();
  private static final long MAX_PAUSE_NS = Duration.ofMinutes(5).toNanos();

  /** Longer than a notifier may take for a delivery. */
  private static final long ASSIGNMENT_NS = Duration.ofSeconds(45).toNanos();

  /** All notifiers that run have asked within this time, and reported what they have sent. */
  private static final long ROUND_NS = 3 * PollDeliveries.INTERVAL.toNanos();

  private record Visit(String host, long atNs) {}

  private static final class Attempts {
    long dueNs;
    int failures;
    String error = "";
    final Set<Notifier> failed = new HashSet<>();
    @Nullable DeliveryFailure lastFailure;

    /** The time of the last successful ping, which the tables do not record. */
    long pingedMs;

    /** By host. */
    final Map<String, AlertReply.Test> tests = new TreeMap<>();

    final Set<String> unsentTests = new HashSet<>();
  }

  private final LongSupplier nanoTime;
  private final Supplier<Optional<Situation>> situation;
  private final long startNs;
  private final Map<Notifier, Visit> visits = new HashMap<>();
  private final Map<Long, Attempts> targets = new HashMap<>();

  /**
   * @param situation the last evaluation of health; no change is sent before the first
   */
  public DeliveryBoard(LongSupplier nanoTime, Supplier<Optional<Situation>> situation) {
    this.situation = situation;
    this.nanoTime = nanoTime;
    startNs = nanoTime.getAsLong();
  }

  private Attempts of(long target) {
    return targets.computeIfAbsent(
        target,
        _ -> {
          Attempts attempts = new Attempts();
          attempts.dueNs = startNs + ROUND_NS;
          return attempts;
        });
  }

  /** Records the outcome of a delivery. The tables must have a success already. */
  public synchronized void finished(
      Notifier notifier,
      String host,
      NotifyTarget target,
      AlertRequest.Result result,
      long wallMs) {
    Attempts attempts = of(result.target());
    String error = SafeText.of(result.error(), MAX_ERROR_LENGTH);
    if (!error.isEmpty()) {
      attempts.lastFailure =
          new DeliveryFailure(target.id(), wallMs, host, result.test(), error, false);
    }
    long intervalNs = Duration.ofMillis(target.settings().everyMs()).toNanos();
    if (result.test()) {
      attempts.tests.replace(host, new AlertReply.Test(host, error));
      if (attempts.tests.values().stream().allMatch(test -> "".equals(test.error()))) {
        overcome(attempts);
      }
      if (error.isEmpty()
          && attempts.failures > 0
          && attempts.dueNs - nanoTime.getAsLong() > ASSIGNMENT_NS) {
        attempts.dueNs = nanoTime.getAsLong() + ASSIGNMENT_NS; // one may be in flight
      }
    } else if (error.isEmpty()) {
      overcome(attempts);
      attempts.pingedMs = target.kind() == NotifyTarget.Kind.PING ? wallMs : 0;
      attempts.dueNs = nanoTime.getAsLong() + intervalNs;
      attempts.failures = 0;
      attempts.error = "";
      attempts.failed.clear();
    } else {
      long maxPauseNs = intervalNs == 0 ? MAX_PAUSE_NS : Math.min(MAX_PAUSE_NS, intervalNs);
      attempts.dueNs =
          nanoTime.getAsLong()
              + Math.min(maxPauseNs, FIRST_PAUSE_NS << Math.min(attempts.failures++, 10));
      attempts.error = "on " + host + ", " + error;
      attempts.failed.add(notifier);
    }
  }

  private static void overcome(Attempts attempts) {
    if (attempts.lastFailure != null) {
      attempts.lastFailure = attempts.lastFailure.asOvercome();
    }
  }

  /** Returns the messages that this notifier must send now. */
  public synchronized List<Delivery> assign(Notifier notifier, String host, AlertTables tables) {
    long nowNs = nanoTime.getAsLong();
    visits.put(notifier, new Visit(host, nowNs));
    visits.values().removeIf(visit -> nowNs - visit.atNs > ROUND_NS);
    List<TargetRow> rows = tables.targets();
    targets.keySet().retainAll(rows.stream().map(row -> row.target().id()).toList());
    List<Delivery> deliveries = new ArrayList<>();
    for (TargetRow row : rows) {
      Attempts attempts = of(row.target().id());
      if (attempts.unsentTests.remove(host)) {
        deliveries.add(new Delivery(row.target(), true, List.of(), 0));
      }
      if (attempts.failed.containsAll(visits.keySet())) {
        attempts.failed.clear();
      }
      boolean due = nowNs - attempts.dueNs >= 0 && !attempts.failed.contains(notifier);
      if (due && row.target().kind() == NotifyTarget.Kind.PING) {
        attempts.dueNs = nowNs + ASSIGNMENT_NS;
        deliveries.add(new Delivery(row.target(), false, List.of(), 0));
      }
      List<Event> events = due ? tables.waitingFor(row, EVENTS_PER_MESSAGE) : List.of();
      if (news(row, events, tables).isPresent()) {
        attempts.dueNs = nowNs + ASSIGNMENT_NS;
        long last = row.lastEvent() == 0 ? tables.lastEvent() : events.getLast().id();
        deliveries.add(new Delivery(row.target(), false, events, last));
      }
    }
    return deliveries;
  }

  /** The text of a delivery with events. Call it in the transaction of {@link #assign}. */
  public Bulletin bulletin(Delivery delivery, AlertTables tables) {
    return PendingNews.forTarget(
            delivery.target().describe(),
            situation.get().orElseThrow(),
            tables.openProblems(),
            delivery.events())
        .bulletin();
  }

  /**
   * Empty while the events deserve no message. A full message is sent, because news may follow it.
   */
  private Optional<PendingNews> news(TargetRow row, List<Event> events, AlertTables tables) {
    return situation
        .get()
        .filter(_ -> !events.isEmpty())
        .map(now ->
            PendingNews.forTarget(row.target().describe(), now, tables.openProblems(), events))
        .filter(news -> events.size() >= EVENTS_PER_MESSAGE || news.deservesMessage());
  }

  /** Has one notifier of each host send a test. */
  public synchronized void test(long target) throws AshlarException {
    if (visits.isEmpty() || nanoTime.getAsLong() - startNs < ROUND_NS / 2) {
      throw new AshlarException(ErrorCode.RETRY, "The leader is waiting for the notifiers");
    }
    Attempts attempts = of(target);
    attempts.tests.clear();
    visits
        .values()
        .forEach(visit -> attempts.tests.put(visit.host, new AlertReply.Test(visit.host, null)));
    attempts.unsentTests.clear();
    attempts.unsentTests.addAll(attempts.tests.keySet());
  }

  public synchronized AlertReply.TargetStatus status(TargetRow row, AlertTables tables) {
    Attempts attempts = of(row.target().id());
    List<Event> waiting = tables.waitingFor(row, 2 * AlertTables.KEPT_EVENTS);
    boolean onlyConsequences = situation.get().isPresent() && news(row, waiting, tables).isEmpty();
    return new AlertReply.TargetStatus(
        row.target(),
        onlyConsequences ? 0 : waiting.size(),
        Math.max(row.deliveredMs(), attempts.pingedMs),
        attempts.failures,
        attempts.error,
        List.copyOf(attempts.tests.values()));
  }

  public synchronized List<DeliveryFailure> failures() {
    return targets.values().stream()
        .flatMap(attempts -> Stream.ofNullable(attempts.lastFailure))
        .toList();
  }

  public synchronized List<Problem> reasons(AlertTables tables) {
    return tables.targets().stream()
        .map(TargetRow::target)
        .filter(target -> of(target.id()).failures >= REPORTED_FAILURES)
        .map(target ->
            Problem.of(
                    HealthCode.NOTIFY_FAILING,
                    "Notifications do not reach "
                        + target.describe()
                        + ": "
                        + of(target.id()).error,
                    "Remove the cause and run %s, or run %s"
                        .formatted(
                            ShellWords.command("ashlar notify test %s", target.id()),
                            ShellWords.command("ashlar notify rm %s", target.id())))
                .about(target.describe()))
        .toList();
  }
}
