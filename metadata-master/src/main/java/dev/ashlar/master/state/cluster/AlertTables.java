package dev.ashlar.master.state.cluster;

import dev.ashlar.master.state.log.AlertCommand;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.event.EventFilter;
import dev.ashlar.protocol.internal.event.HistoryEntry;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import dev.ashlar.protocol.internal.notify.NotifyTarget;
import dev.ashlar.protocol.message.AlertRequest;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The history of events, the open problems, the targets of notifications, the acknowledgements and
 * the name of the cluster.
 */
public record AlertTables(Tables tables) {
  /** For each kind of event, and for routine events, so that no flood displaces the others. */
  public static final int KEPT_EVENTS = 2_000;

  public static final int MAX_TARGETS = 16;
  public static final int MAX_ACKNOWLEDGEMENTS = 64;

  record Head(long lastEvent, long lastTarget, long[] counts) {}

  /**
   * @param lastEvent the last that it needs no more; 0 while it lacks the problems that were open
   *     when it was added
   */
  public record TargetRow(NotifyTarget target, long lastEvent, long deliveredMs) {}

  /** The encoding of a {@link TargetRow} without options, which must stay as in feature level 6. */
  record PlainTargetRow(PlainTarget target, long lastEvent, long deliveredMs) {}

  record PlainTarget(long id, NotifyTarget.Kind kind, String address) {}

  record Acknowledgements(List<Acknowledgement> all) {}

  record Name(String name) {}

  @SuppressWarnings("EnumOrdinal") // the order is the stored format
  private static int number(Event.Kind kind) {
    return kind.ordinal();
  }

  private Head head() {
    return tables.getOrDefault(Head.class, Table.EVENT_HEAD.key(), new Head(0, 0, new long[0]));
  }

  public long lastEvent() {
    return head().lastEvent;
  }

  /** The newest events since a time, with an id below {@code before}. */
  public List<Event> events(long sinceMs, long before, int limit) {
    return find(new EventFilter(sinceMs, Long.MAX_VALUE, List.of(), "", true), before, limit)
        .stream()
        .map(HistoryEntry::event)
        .toList();
  }

  /** The newest entries that match a filter, with an id below {@code before}. */
  public List<HistoryEntry> find(EventFilter filter, long before, int limit) {
    List<Event> routine =
        filter.withRoutine() ? tables.rows(Event.class, Table.ROUTINE_EVENTS.key()) : List.of();
    return Stream.concat(
            tables.rows(Event.class, Table.EVENTS.key()).stream()
                .map(event -> new HistoryEntry(event, false)),
            routine.stream().map(event -> new HistoryEntry(event, true)))
        .filter(entry -> entry.event().id() < before && filter.matches(entry))
        .sorted(Comparator.comparingLong((HistoryEntry entry) -> entry.event().id()).reversed())
        .limit(limit)
        .toList();
  }

  /** Whether an outage of the masters has begun or ended since this time. */
  public boolean hasOutageSince(long timeMs) {
    return events(timeMs, Long.MAX_VALUE, Integer.MAX_VALUE).stream()
        .anyMatch(event -> event.code().equals(AlertRequest.PollDeliveries.OUTAGE));
  }

  public List<Event> openProblems() {
    return tables.rows(Event.class, Table.OPEN_PROBLEMS.key()).stream()
        .sorted(Comparator.comparingLong(Event::id))
        .toList();
  }

  /** The oldest changes of health that a target has not received. */
  public List<Event> waitingFor(TargetRow row, int limit) {
    if (row.target.kind() == NotifyTarget.Kind.PING) {
      return List.of();
    }
    if (row.lastEvent == 0) {
      return openProblems();
    }
    return Stream.of(Event.Kind.PROBLEM, Event.Kind.RECOVERY)
        .map(AlertTables::number)
        .flatMap(kind ->
            tables
                .rows(
                    Event.class,
                    Table.EVENTS.key(kind),
                    Table.EVENTS.key(kind, row.lastEvent + 1),
                    limit + 1)
                .stream())
        .sorted(Comparator.comparingLong(Event::id))
        .limit(limit + 1) // if the last one is an outage, its recovery takes its place
        .filter(event ->
            event.kind() != Event.Kind.PROBLEM
                || !event.code().equals(AlertRequest.PollDeliveries.OUTAGE))
        .limit(limit)
        .toList();
  }

  public List<TargetRow> targets() {
    return tables.rows(TargetRow.class, Table.NOTIFY_TARGETS.key());
  }

  public TargetRow target(long id) {
    TargetRow row = tables.get(TargetRow.class, Table.NOTIFY_TARGETS.key(id));
    if (row == null) {
      throw new Refusal(
          ErrorCode.NOT_FOUND, "There is no target " + id + ": see 'ashlar notify list'");
    }
    return row;
  }

  /** The stored target with this kind and address. */
  public Optional<TargetRow> find(NotifyTarget wanted) {
    return targets().stream()
        .filter(row ->
            row.target.kind() == wanted.kind() && row.target.address().equals(wanted.address()))
        .findAny();
  }

  public List<Acknowledgement> acknowledgements() {
    return tables.getOrDefault(
            Acknowledgements.class, Table.ACKNOWLEDGEMENTS.key(), new Acknowledgements(List.of()))
        .all;
  }

  /** The name that an admin has given the cluster, or an empty string. */
  public String clusterName() {
    return tables.getOrDefault(Name.class, Table.CLUSTER_NAME.key(), new Name("")).name;
  }

  public static void apply(Changes c, AlertCommand command) {
    AlertTables alerts = new AlertTables(c);
    switch (command) {
      case AlertCommand.AppendEvents m -> {
        m.events().forEach(event -> alerts.append(c, event));
        alerts.trim(c);
      }
      case AlertCommand.AppendRoutineEvent m -> alerts.appendRoutine(c, m.event());
      case AlertCommand.AddTarget m -> alerts.add(c, m.target());
      case AlertCommand.ConfigureTarget m -> alerts.configure(c, m.target());
      case AlertCommand.RemoveTarget m ->
          c.delete(Table.NOTIFY_TARGETS.key(alerts.target(m.id()).target.id()));
      case AlertCommand.MarkDelivered m -> {
        TargetRow row = alerts.target(m.target());
        long last = Math.clamp(m.lastEvent(), row.lastEvent, alerts.lastEvent());
        store(c, new TargetRow(row.target, last, m.timeMs()));
      }
      case AlertCommand.Acknowledge m -> alerts.acknowledge(c, m.acknowledgement(), m.undo());
      case AlertCommand.NameCluster m -> c.put(Table.CLUSTER_NAME.key(), new Name(m.name()));
    }
  }

  private void append(Changes c, Event event) {
    Head head = head();
    Event stored = event.withId(head.lastEvent + 1);
    boolean ofHealth = event.kind() == Event.Kind.PROBLEM || event.kind() == Event.Kind.RECOVERY;
    if (ofHealth && !changeOpenProblems(c, stored)) {
      return;
    }
    int kind = number(event.kind());
    long[] counts = Arrays.copyOf(head.counts, Math.max(head.counts.length, kind + 1));
    counts[kind]++;
    c.put(Table.EVENTS.key(kind, stored.id(), event.actor().hashCode()), stored);
    c.put(Table.EVENT_HEAD.key(), new Head(stored.id(), head.lastTarget, counts));
  }

  private void appendRoutine(Changes c, Event event) {
    Head head = head();
    Event stored = event.withId(head.lastEvent + 1);
    c.put(Table.ROUTINE_EVENTS.key(stored.id(), event.actor().hashCode()), stored);
    c.put(Table.EVENT_HEAD.key(), new Head(stored.id(), head.lastTarget, head.counts));
    dropExcess(c, c.keys(Table.ROUTINE_EVENTS.key(), KEPT_EVENTS + 1), 1);
  }

  private void trim(Changes c) {
    Head head = head();
    for (int kind = 0; kind < head.counts.length; kind++) {
      if (head.counts[kind] > KEPT_EVENTS) {
        dropExcess(c, c.keys(Table.EVENTS.key(kind), (int) head.counts[kind]), 2);
        head.counts[kind] = KEPT_EVENTS;
      }
    }
    c.put(Table.EVENT_HEAD.key(), head);
  }

  /**
   * Drops the oldest events of the busiest actors, so that a flood displaces only its own.
   *
   * @param actorIndex the position of the actor's hash in the keys
   */
  private static void dropExcess(Changes c, List<byte[]> keys, int actorIndex) {
    Map<Long, Deque<byte[]>> byActor = new LinkedHashMap<>();
    for (byte[] key : keys) {
      byActor.computeIfAbsent(Keys.number(key, actorIndex), _ -> new ArrayDeque<>()).add(key);
    }
    for (int count = keys.size(); count > KEPT_EVENTS; count--) {
      c.delete(Collections.max(byActor.values(), Comparator.comparingInt(Deque::size)).pop());
    }
  }

  /** Returns false for a problem or a recovery that is no news. */
  private boolean changeOpenProblems(Changes c, Event event) {
    int hash = (event.code() + event.subject()).hashCode();
    Event open =
        c.rows(Event.class, Table.OPEN_PROBLEMS.key(hash)).stream()
            .filter(other ->
                other.code().equals(event.code()) && other.subject().equals(event.subject()))
            .findAny()
            .orElse(null);
    boolean problem = event.kind() == Event.Kind.PROBLEM;
    if (open == null ? !problem : problem && !event.isWorseThan(open)) {
      return false;
    }
    if (open != null) {
      c.delete(Table.OPEN_PROBLEMS.key(hash, open.id()));
    }
    if (problem) {
      c.put(Table.OPEN_PROBLEMS.key(hash, event.id()), event);
    }
    return true;
  }

  private void configure(Changes c, NotifyTarget wanted) {
    add(c, wanted);
    TargetRow row = find(wanted).orElseThrow();
    var target =
        new NotifyTarget(row.target.id(), wanted.kind(), wanted.address(), wanted.options());
    store(c, new TargetRow(target, row.lastEvent, row.deliveredMs));
  }

  private static void store(Changes c, TargetRow row) {
    NotifyTarget target = row.target;
    PlainTarget plain = new PlainTarget(target.id(), target.kind(), target.address());
    c.put(
        Table.NOTIFY_TARGETS.key(target.id()),
        target.needsOptions() ? row : new PlainTargetRow(plain, row.lastEvent, row.deliveredMs));
  }

  private void add(Changes c, NotifyTarget wanted) {
    if (find(wanted).isPresent()) {
      return;
    }
    if (targets().size() >= MAX_TARGETS) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "A cluster has at most " + MAX_TARGETS + " targets: remove one first");
    }
    Head head = head();
    NotifyTarget target = new NotifyTarget(head.lastTarget + 1, wanted.kind(), wanted.address());
    store(c, new TargetRow(target, openProblems().isEmpty() ? head.lastEvent : 0, 0));
    c.put(Table.EVENT_HEAD.key(), new Head(head.lastEvent, target.id(), head.counts));
  }

  private void acknowledge(Changes c, Acknowledgement one, boolean undo) {
    List<Acknowledgement> all = new ArrayList<>(acknowledgements());
    if (!all.remove(one) && undo) {
      throw new Refusal(
          ErrorCode.NOT_FOUND, one.describe() + " is not acknowledged: see 'ashlar health'");
    }
    if (!undo && all.add(one) && all.size() > MAX_ACKNOWLEDGEMENTS) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "A cluster has at most "
              + MAX_ACKNOWLEDGEMENTS
              + " acknowledgements: acknowledge a common parent directory instead");
    }
    c.put(Table.ACKNOWLEDGEMENTS.key(), new Acknowledgements(all));
  }
}
