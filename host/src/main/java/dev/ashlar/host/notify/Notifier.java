package dev.ashlar.host.notify;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.health.Bulletin;
import dev.ashlar.protocol.internal.health.Cause;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.internal.notify.NotifyTarget;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.AlertRequest.PollDeliveries;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the messages that the leader assigns to this server. It remembers the targets, also across
 * restarts, so that it can report by itself that there is no leader. The first of the notifiers
 * that still runs does that at once, and the others in turn for the targets that none has reached.
 * Only {@link #told} is thread-safe.
 */
final class Notifier {
  private static final Logger LOG = LoggerFactory.getLogger(Notifier.class);

  /** Much longer than an election. */
  private static final Duration OUTAGE = Duration.ofSeconds(30);

  /** A notifier waits this much longer for each one before it that runs. */
  private static final Duration TURN = Duration.ofMinutes(5);

  /** A server is often started because an outage has been reported. */
  private static final Duration START_DELAY = Duration.ofMinutes(2);

  private static final Duration UNUSED_INTERVAL = Duration.ofSeconds(30);
  private static final Duration OUTAGE_RETRY = Duration.ofSeconds(30);

  /** The network, as a notifier uses it. */
  interface Peers {
    /**
     * @param known further addresses of masters
     */
    AlertReply.Dispatch poll(PollDeliveries request, List<String> known) throws AshlarException;

    boolean isRunning(AlertReply.Notifier other);

    /** Nobody, if the other notifier does not answer. */
    AlertReply.Told told(AlertReply.Notifier other, long sinceMs);

    /** The result is the error, or an empty string. It completes within a limited time. */
    CompletableFuture<String> send(NotifyTarget target, Notice notice);
  }

  /**
   * @param roster null unless the leader uses this notifier
   * @param outageSinceMs the start of the outage that this has reported; 0 if there is none
   * @param told the targets that have received that report
   * @param cluster the name of the cluster; empty if it has none
   */
  record Memory(
      AlertReply.@Nullable Notifiers roster,
      long outageSinceMs,
      List<NotifyTarget> told,
      String cluster) {
    static final Memory EMPTY = new Memory(null, 0, List.of(), "");
  }

  private final boolean master;
  private final String name;
  private final String host;
  private final Peers peers;
  private final World world;
  private final Consumer<Memory> store;
  private volatile Memory memory;
  private List<AlertRequest.Result> results = List.of();
  private long heardNs;
  private boolean heard;

  /** How long the present outage must last before the next attempt to report it. */
  private @Nullable Duration due;

  Notifier(
      boolean master,
      String name,
      String host,
      Peers peers,
      World world,
      Memory memory,
      Consumer<Memory> store) {
    this.master = master;
    this.name = name;
    this.host = host;
    this.peers = peers;
    this.world = world;
    this.memory = memory;
    this.store = store;
    heardNs = world.nanoTime();
  }

  /** Returns the pause before the next round. */
  Duration round() {
    AlertReply.Notifiers roster = memory.roster;
    List<String> masters =
        roster == null
            ? List.of()
            : roster.all().stream()
                .filter(AlertReply.Notifier::master)
                .map(AlertReply.Notifier::address)
                .toList();
    try {
      return deliver(
          peers.poll(
              new PollDeliveries(master, name, host, results, memory.outageSinceMs, true),
              masters));
    } catch (AshlarException e) {
      if (roster != null && silence().compareTo(OUTAGE) >= 0) {
        due = due != null ? due : firstAttempt(roster);
        if (silence().compareTo(due) >= 0) {
          reportOutage(roster);
          due = silence().plus(OUTAGE_RETRY);
        }
      }
      return PollDeliveries.INTERVAL;
    }
  }

  /** The targets that know of an outage, unless it began before this time. */
  AlertReply.Told told(long sinceMs) {
    Memory now = memory;
    return now.outageSinceMs < sinceMs
        ? AlertReply.Told.NOBODY
        : new AlertReply.Told(now.told.stream().mapToLong(NotifyTarget::id).toArray());
  }

  private Duration silence() {
    return Duration.ofNanos(world.nanoTime() - heardNs);
  }

  private Duration firstAttempt(AlertReply.Notifiers roster) {
    if (memory.outageSinceMs != 0) {
      return OUTAGE;
    }
    long before =
        roster.all().stream().takeWhile(other -> !isSelf(other)).filter(peers::isRunning).count();
    return OUTAGE.plus(TURN.multipliedBy(before)).plus(heard ? Duration.ZERO : START_DELAY);
  }

  private boolean isSelf(AlertReply.Notifier other) {
    return other.master() == master && other.name().equals(name);
  }

  private Duration deliver(AlertReply.Dispatch dispatch) {
    AlertReply.Deliveries orders = dispatch.deliveries();
    Iterator<Bulletin> bulletins = dispatch.bulletins().iterator();
    AlertReply.Notifiers roster = orders.roster();
    remember(new Memory(roster, 0, List.of(), dispatch.cluster()));

    List<CompletableFuture<AlertRequest.Result>> sent =
        orders.deliveries().stream()
            .map(d ->
                send(d.target(), notice(roster, d, bulletins))
                    .thenApply(error ->
                        new AlertRequest.Result(d.target().id(), d.test(), d.lastEvent(), error)))
            .toList();
    results = sent.stream().map(CompletableFuture::join).toList();
    heardNs = world.nanoTime();
    heard = true;
    due = null;
    return !results.isEmpty()
        ? Duration.ZERO
        : roster == null ? UNUSED_INTERVAL : PollDeliveries.INTERVAL;
  }

  private Notice notice(
      AlertReply.@Nullable Notifiers roster,
      AlertReply.Delivery delivery,
      Iterator<Bulletin> bulletins) {
    long cluster = roster == null ? 0 : roster.cluster();
    return delivery.events().isEmpty() || !bulletins.hasNext()
        ? Notice.of(cluster, memory.cluster, host, delivery.events())
        : new Notice(cluster, memory.cluster, host, delivery.events(), bulletins.next());
  }

  private void reportOutage(AlertReply.Notifiers roster) {
    if (memory.outageSinceMs == 0) {
      remember(
          new Memory(roster, world.wallMs() - silence().toMillis(), List.of(), memory.cluster));
    }
    List<NotifyTarget> targets = new ArrayList<>(roster.targets());
    targets.removeAll(memory.told);
    // Notifiers lose the leader at slightly different times.
    long sinceMs = memory.outageSinceMs - OUTAGE.toMillis();
    List<NotifyTarget> told = new ArrayList<>(memory.told);
    for (AlertReply.Notifier other : roster.all()) {
      if (!targets.isEmpty() && !isSelf(other)) {
        long[] ids = peers.told(other, sinceMs).targets();
        targets.stream()
            .filter(target -> LongStream.of(ids).anyMatch(id -> id == target.id()))
            .forEach(told::add);
        targets.removeAll(told);
      }
    }
    remember(new Memory(roster, memory.outageSinceMs, List.copyOf(told), memory.cluster));
    if (targets.isEmpty()) {
      return;
    }
    HealthReason outage = outage(roster);
    Notice notice =
        new Notice(
            roster.cluster(),
            memory.cluster,
            host,
            List.of(Event.problem(memory.outageSinceMs, outage, "")),
            new Bulletin(
                List.of(Cause.of(outage)),
                List.of(),
                new Bulletin.Health(outage.severity(), List.of(outage.message()))));
    List<CompletableFuture<String>> errors =
        targets.stream().map(target -> send(target, notice)).toList();
    for (int i = 0; i < targets.size(); i++) {
      if (errors.get(i).join().isEmpty()) {
        told.add(targets.get(i));
      }
    }
    remember(new Memory(roster, memory.outageSinceMs, told, memory.cluster));
  }

  private HealthReason outage(AlertReply.Notifiers roster) {
    List<String> absent =
        roster.all().stream()
            .filter(other -> other.master() && !peers.isRunning(other))
            .map(other -> other.name() + " (" + other.address() + ")")
            .toList();
    return HealthReason.error(
        PollDeliveries.OUTAGE,
        host + " reaches no leading master. Without one, nothing can be read or written",
        absent.isEmpty()
            ? "All masters run: check their logs, and the network between them"
            : "Start these masters, or repair the network: " + String.join(", ", absent));
  }

  private CompletableFuture<String> send(NotifyTarget target, Notice notice) {
    return peers
        .send(target, notice)
        .thenApply(error -> {
          if (!error.isEmpty()) {
            LOG.warn("Cannot notify {}: {}", target.describe(), SafeText.of(error));
          }
          return error;
        });
  }

  private void remember(Memory next) {
    if (!next.equals(memory)) {
      memory = next;
      store.accept(next);
    }
  }
}
