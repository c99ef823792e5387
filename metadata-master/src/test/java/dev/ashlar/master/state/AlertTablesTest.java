package dev.ashlar.master.state;

import static dev.ashlar.master.state.StateFixture.done;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.alert.DeliveryBoard;
import dev.ashlar.master.alert.Locations;
import dev.ashlar.master.alert.Situation;
import dev.ashlar.master.health.Problem;
import dev.ashlar.master.state.cluster.AlertTables;
import dev.ashlar.master.state.log.AlertCommand;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.event.EventFilter;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.internal.notify.DeliveryFailure;
import dev.ashlar.protocol.internal.notify.NotifyTarget;
import dev.ashlar.protocol.internal.notify.TargetOptions;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.AlertReply.Delivery;
import dev.ashlar.protocol.message.AlertReply.Notifier;
import dev.ashlar.protocol.message.AlertRequest;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The history, and the deliveries that a leader makes from it. */
final class AlertTablesTest {
  private static final Notifier A = new Notifier(true, "a", "a:1");
  private static final Notifier B = new Notifier(false, "b", "b:1");
  private static final NotifyTarget HOOK =
      new NotifyTarget(0, NotifyTarget.Kind.WEBHOOK, "https://chat.example.org/secret");

  private static final NotifyTarget PING =
      new NotifyTarget(
          0,
          NotifyTarget.Kind.PING,
          "https://monitor.example.org/id",
          new TargetOptions(TargetOptions.Format.JSON, "", "", 60_000));

  private final StateFixture w = new StateFixture(new MemoryStore(), "rs-2-1");
  private long nowNs;
  private DeliveryBoard board = new DeliveryBoard(() -> nowNs, this::situation);

  @AfterEach
  void close() {
    w.close();
  }

  private static Event problem(String subject) {
    return Event.problem(
        1, HealthReason.warn("DISK_FAILED", subject + " failed", "Replace it"), subject);
  }

  /** Health has exactly the open problems. */
  private Optional<Situation> situation() {
    List<Problem> problems =
        read(AlertTables::openProblems).stream()
            .map(open ->
                Problem.of(HealthCode.valueOf(open.code()), open.message(), open.remedy())
                    .about(open.subject()))
            .toList();
    return Optional.of(
        new Situation(problems, new Locations(Map.of(), Map.of(), Map.of(), Set.of()), 1));
  }

  @Test
  void clusterNameIsStoredInAFormThatKeepsItsMeaning() {
    assertEquals("", read(AlertTables::clusterName));
    AlertCommand.NameCluster command = new AlertCommand.NameCluster("ab");
    done(w.apply(command));
    assertEquals("ab", read(AlertTables::clusterName));
    HexFormat hex = HexFormat.of();
    assertEquals("843903026162", hex.formatHex(RecordCodec.encodeTagged(command)));
    assertEquals(
        "03026162", hex.formatHex(w.<byte[]>tables(t -> t.bytes(Table.CLUSTER_NAME.key()))));
  }

  private void append(Event... events) {
    done(w.apply(new AlertCommand.AppendEvents(List.of(events))));
  }

  private <T> T read(Function<AlertTables, T> query) {
    return w.tables(t -> query.apply(new AlertTables(t)));
  }

  private void addTarget() {
    append(Event.of(1, Event.Kind.CLUSTER, "", "started"));
    done(w.apply(new AlertCommand.AddTarget(HOOK)));
    pass(10);
  }

  private void pass(int seconds) {
    nowNs += Duration.ofSeconds(seconds).toNanos();
  }

  private List<Delivery> poll(Notifier notifier) {
    return read(t -> board.assign(notifier, notifier.name(), t));
  }

  /** Returns the kinds and subjects of what the notifier was given. */
  private List<String> deliver(Notifier notifier, String error) {
    List<Delivery> deliveries = poll(notifier);
    for (Delivery d : deliveries) {
      if (error.isEmpty() && !d.test()) {
        done(w.apply(new AlertCommand.MarkDelivered(d.target().id(), d.lastEvent(), 5)));
      }
      board.finished(
          notifier,
          notifier.name(),
          d.target(),
          new AlertRequest.Result(d.target().id(), d.test(), d.lastEvent(), error),
          5);
    }
    return deliveries.stream()
        .flatMap(d -> d.events().stream())
        .map(e -> e.kind() + " " + e.subject())
        .toList();
  }

  @Test
  void eachChangeIsSentOnceAcrossAFailover() {
    addTarget();
    append(problem("x"), problem("x"), problem("y").recovery(2));
    assertEquals(List.of("PROBLEM x"), deliver(A, ""));
    assertEquals(List.of(), deliver(B, ""));
    board = new DeliveryBoard(() -> nowNs, this::situation);
    append(problem("x"), problem("x").recovery(2), problem("y"), problem("x").recovery(2));
    assertEquals(List.of(), deliver(B, ""), "a report to the new leader may be on its way");
    pass(10);
    assertEquals(List.of("RECOVERY x", "PROBLEM y"), deliver(B, ""));
    assertEquals(List.of(), deliver(A, ""));
  }

  @Test
  void subjectsWithOneHashAreTwoProblems() {
    addTarget();
    append(problem("Aa"), problem("BB"), problem("Aa").recovery(2));
    assertEquals(List.of("PROBLEM Aa", "PROBLEM BB", "RECOVERY Aa"), deliver(A, ""));
    assertEquals("BB", read(AlertTables::openProblems).getFirst().subject());
  }

  @Test
  void newTargetGetsOnlyThePresentProblems() {
    append(problem("old"), problem("open"), problem("old").recovery(2));
    addTarget();
    assertEquals(List.of("PROBLEM open"), deliver(A, ""));
    assertEquals(List.of(), deliver(A, ""));
  }

  @Test
  void outageIsNotSentAgainButItsEndIs() {
    addTarget();
    Event outage = Event.problem(1, HealthReason.error("NO_LEADER", "m", ""), "");
    append(outage, outage.recovery(2));
    assertEquals(List.of("RECOVERY "), deliver(A, ""));
    assertEquals(
        List.of(true, false), read(t -> List.of(t.hasOutageSince(2), t.hasOutageSince(3))));
  }

  @Test
  void outageAtTheEndOfAFullMessageBlocksNoLaterNews() {
    addTarget();
    append(problem("x"));
    assertEquals(List.of("PROBLEM x"), deliver(A, ""));
    Event consequence = Event.problem(1, HealthReason.warn("DATA_NARROW", "m", ""), "");
    for (int i = 0; i < 49; i++) {
      append(i % 2 == 0 ? consequence : consequence.recovery(1));
    }
    assertEquals(List.of(), deliver(A, ""));
    Event outage = Event.problem(1, HealthReason.error("NO_LEADER", "m", ""), "");
    append(outage, outage.recovery(2), problem("y"));
    assertEquals(50, deliver(A, "").size());
    assertEquals(List.of("PROBLEM y"), deliver(A, ""));
  }

  @Test
  void problemIsSentAgainOnlyWhenItIsWorse() {
    addTarget();
    append(
        problem("x").withCount(2),
        problem("x").withCount(3),
        problem("x").withCount(4),
        problem("x").withCount(7));
    assertEquals(List.of(4L), read(AlertTables::openProblems).stream().map(Event::count).toList());
    append(problem("x").recovery(2));
    assertEquals(List.of("PROBLEM x", "PROBLEM x", "RECOVERY x"), deliver(A, ""));
    assertEquals(List.of(), read(AlertTables::openProblems));
  }

  @Test
  void silentNotifierLosesItsMessage() {
    addTarget();
    append(problem("x"));
    assertEquals(1, poll(A).size());
    pass(40);
    assertEquals(List.of(), deliver(B, ""));
    pass(10);
    assertEquals(List.of("PROBLEM x"), deliver(B, ""));
  }

  @Test
  void failedDeliveryMovesToAnotherHostAndIsShown() {
    addTarget();
    append(problem("x"));
    assertEquals(1, deliver(A, "refused").size());
    assertEquals(List.of(), poll(B), "it pauses");
    pass(5);
    assertEquals(List.of(), poll(A), "the other has not tried yet");
    assertEquals(1, deliver(B, "refused").size());
    assertEquals(List.of(), read(board::reasons));
    pass(10);
    assertEquals(1, deliver(B, "refused").size());
    String warning = read(board::reasons).getFirst().message();
    assertTrue(
        warning.contains("chat.example.org")
            && warning.contains("refused")
            && !warning.contains("secret"),
        warning);
    var status = read(t -> board.status(t.target(1), t));
    assertEquals(List.of(1, 3), List.of(status.waiting(), status.failures()));
    pass(20);
    assertEquals(List.of("PROBLEM x"), deliver(A, ""));
    assertEquals(List.of(), read(board::reasons));
  }

  @Test
  void eachHostSendsOneTest() throws AshlarException {
    addTarget();
    assertEquals(ErrorCode.RETRY, assertThrows(AshlarException.class, () -> board.test(1)).code());
    poll(A);
    poll(B);
    board.test(1);
    deliver(A, "");
    assertEquals(List.of(), poll(A));
    deliver(B, "no sendmail");
    assertEquals(
        List.of(new AlertReply.Test("a", ""), new AlertReply.Test("b", "no sendmail")),
        read(t -> board.status(t.target(1), t)).tests());
  }

  @Test
  void floodKeepsTheOtherKindsAndActors() {
    append(problem("x"), Event.of(9, Event.Kind.USER, "neighbour", "did it"));
    Event[] batch = new Event[AlertCommand.AppendEvents.MAX_EVENTS];
    for (int i = 0; i < AlertTables.KEPT_EVENTS / batch.length + 2; i++) {
      String round = "did\nit " + i + ".";
      Arrays.setAll(batch, n -> Event.of(9, Event.Kind.USER, "tenant", round + n));
      append(batch);
    }
    List<Event> all = read(t -> t.events(0, Long.MAX_VALUE, Integer.MAX_VALUE));
    assertEquals(AlertTables.KEPT_EVENTS + 1, all.size());
    assertEquals(List.of(2_202L, 1L), List.of(all.getFirst().id(), all.getLast().id()));
    assertEquals("tenant did?it 21.99", all.getFirst().text());
    assertEquals(
        List.of(204L, 2L), read(t -> t.events(2, 205, 5)).stream().map(Event::id).toList());
  }

  @Test
  void routineEventsDisplaceOnlyEachOther() {
    append(Event.of(9, Event.Kind.USER, "job", "removed the volume vm1"));
    for (int i = 0; i <= AlertTables.KEPT_EVENTS; i++) {
      done(
          w.apply(
              new AlertCommand.AppendRoutineEvent(
                  Event.of(9, Event.Kind.USER, "job", "round " + i))));
    }
    assertEquals(List.of(1L), found(new EventFilter(0, 10, List.of(), "", false)));
    List<Long> all = found(EventFilter.ALL);
    assertEquals(AlertTables.KEPT_EVENTS + 1, all.size());
    assertEquals(List.of(3L, 1L), all.subList(all.size() - 2, all.size()));
  }

  private List<Long> found(EventFilter filter) {
    return read(t -> t.find(filter, Long.MAX_VALUE, Integer.MAX_VALUE)).stream()
        .map(entry -> entry.event().id())
        .toList();
  }

  @Test
  void historyIsFilteredByKindTextAndTime() {
    append(
        problem("x"),
        Event.of(2, Event.Kind.ADMIN, "Alice", "drained"),
        Event.of(3, Event.Kind.USER, "bob", "drained"));
    assertEquals(
        List.of(2L, 1L),
        found(new EventFilter(0, 9, EventFilter.parseKinds("problem,Admin"), "", false)));
    assertEquals(List.of(2L), found(new EventFilter(0, 9, List.of(), "alice DRAIN", false)));
    assertEquals(List.of(2L), found(new EventFilter(2, 3, List.of(), "", false)));
    assertThrows(IllegalArgumentException.class, () -> EventFilter.parseKinds("problem,"));
  }

  @Test
  void pingIsAssignedOncePerIntervalAndCarriesNoEvents() {
    done(w.apply(new AlertCommand.ConfigureTarget(PING)));
    append(problem("x"));
    pass(10);
    int pings = 0;
    for (int second = 0; second < 180; second++, pass(1)) {
      for (Notifier notifier : List.of(A, B)) {
        for (Delivery d : poll(notifier)) {
          assertEquals(List.of(), d.events());
          board.finished(
              notifier, "host", d.target(), new AlertRequest.Result(1, false, 0, ""), 77);
          pings++;
        }
      }
    }
    assertEquals(3, pings);
    var status = read(t -> board.status(t.target(1), t));
    assertEquals(List.of(0L, 77L), List.of((long) status.waiting(), status.deliveredMs()));
  }

  @Test
  void failedTestIsShownUntilEveryHostSucceeds() throws AshlarException {
    addTarget();
    poll(A);
    poll(B);
    board.test(1);
    deliver(A, "refused");
    deliver(B, "");
    var failure = new DeliveryFailure(1, 5, "a", true, "refused", false);
    assertEquals(List.of(failure), board.failures());
    board.test(1);
    deliver(A, "");
    deliver(B, "");
    assertEquals(List.of(failure.asOvercome()), board.failures());
  }

  /** With -Dashlar.recordOptions=FILE, this also records the log of feature level 7. */
  @Test
  void optionsAreReplacedAndSurviveDeliveries() throws IOException {
    addTarget();
    var options = new TargetOptions(TargetOptions.Format.MATTERMOST, "token", "", 0);
    done(
        w.apply(
            new AlertCommand.ConfigureTarget(
                new NotifyTarget(0, HOOK.kind(), HOOK.address(), options))));
    append(problem("x"));
    assertEquals(List.of("PROBLEM x"), deliver(A, ""));
    assertEquals(
        List.of(options),
        read(AlertTables::targets).stream().map(row -> row.target().settings()).toList());
    var sender = new TargetOptions(TargetOptions.Format.JSON, "", "ashlar", 0);
    done(
        w.apply(
            new AlertCommand.ConfigureTarget(
                new NotifyTarget(0, NotifyTarget.Kind.MAIL, "root", sender))));
    done(w.apply(new AlertCommand.ConfigureTarget(PING)));
    done(
        w.apply(
            new AlertCommand.AppendRoutineEvent(
                Event.of(9, Event.Kind.USER, "job", "took a snapshot"))));
    String file = System.getProperty("ashlar.recordOptions");
    if (file != null) {
      RecordedLog.write(Path.of(file), new MetadataState(), w.log);
    }
  }

  @Test
  void recordedLogOfOptionsAndRoutineEventsReplays() throws Exception {
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write()) {
      RecordedLog.replay("7-notifications", new MetadataState(), txn);
    }
  }

  @Test
  void repeatedActionKeepsItsPlace() {
    List<String> actions = List.of("enabled", "suspended", "enabled");
    actions.forEach(action -> append(Event.of(1, Event.Kind.USER, "a", action)));
    assertEquals(
        actions, read(t -> t.events(0, Long.MAX_VALUE, 9)).stream().map(Event::message).toList());
  }

  @Test
  void entryReadsTheHistoryOnceAtMost() {
    Event[] batch = new Event[AlertCommand.AppendEvents.MAX_EVENTS];
    for (int i = 0; i <= AlertTables.KEPT_EVENTS / batch.length; i++) {
      String round = "did it " + i + ".";
      Arrays.setAll(batch, n -> Event.of(9, Event.Kind.USER, "tenant", round + n));
      append(batch);
    }
    int[] rows = {0};
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write()) {
      InvocationHandler counting =
          (_, method, arguments) -> {
            if (method.getName().equals("scan")) {
              ReadTxn.Visitor visitor = (ReadTxn.Visitor) arguments[2];
              arguments[2] =
                  (ReadTxn.Visitor) (key, value) -> ++rows[0] > 0 && visitor.visit(key, value);
            }
            return method.invoke(txn, arguments);
          };
      WriteTxn counted =
          (WriteTxn)
              Proxy.newProxyInstance(
                  getClass().getClassLoader(), new Class<?>[] {WriteTxn.class}, counting);
      MetadataState state = new MetadataState();
      w.log.forEach(entry -> state.apply(counted, entry.command(), entry.timeNs()));
    }
    assertEquals(1, rows[0] / AlertTables.KEPT_EVENTS, "only the last entry drops events");
  }

  /** With -Dashlar.record=FILE, this also records the log for {@link #recordedLogReplays}. */
  @Test
  void targetsAndAcknowledgementsAreBounded() throws IOException {
    addTarget();
    addTarget();
    append(problem("x"), problem("y"), problem("x").recovery(2));
    assertEquals(3, deliver(A, "").size());
    Event action = Event.of(3, Event.Kind.ADMIN, "a", "did it");
    append(problem("y").withCount(1), action, action);
    for (int i = 1; i < AlertTables.MAX_TARGETS; i++) {
      done(
          w.apply(
              new AlertCommand.AddTarget(new NotifyTarget(0, NotifyTarget.Kind.MAIL, "u" + i))));
    }
    var extra = new AlertCommand.AddTarget(new NotifyTarget(0, NotifyTarget.Kind.COMMAND, "/p"));
    StateFixture.refused(ErrorCode.TOO_LARGE, w.apply(extra));
    done(w.apply(new AlertCommand.RemoveTarget(16)));
    StateFixture.refused(ErrorCode.NOT_FOUND, w.apply(new AlertCommand.RemoveTarget(16)));
    done(w.apply(extra));
    assertEquals(17, read(AlertTables::targets).getLast().target().id());

    for (int i = 0; i < AlertTables.MAX_ACKNOWLEDGEMENTS; i++) {
      done(
          w.apply(
              new AlertCommand.Acknowledge(new Acknowledgement("NO_REDUNDANCY", "/" + i), false)));
    }
    Acknowledgement more = new Acknowledgement("MASTERS_NOT_REDUNDANT", "");
    StateFixture.refused(ErrorCode.TOO_LARGE, w.apply(new AlertCommand.Acknowledge(more, false)));
    StateFixture.refused(ErrorCode.NOT_FOUND, w.apply(new AlertCommand.Acknowledge(more, true)));
    String file = System.getProperty("ashlar.record");
    if (file != null) {
      RecordedLog.write(Path.of(file), new MetadataState(), w.log);
    }
  }

  @Test
  void recordedLogReplays() throws Exception {
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write()) {
      RecordedLog.replay("6-events", new MetadataState(), txn);
    }
  }
}
