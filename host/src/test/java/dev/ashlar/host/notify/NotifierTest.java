package dev.ashlar.host.notify;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.notify.NotifyTarget;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.AlertRequest.PollDeliveries;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The notifier of master b, with a leader that the test switches off. */
final class NotifierTest {
  private static final NotifyTarget MAIL = new NotifyTarget(1, NotifyTarget.Kind.MAIL, "root");
  private static final NotifyTarget COMMAND = new NotifyTarget(2, NotifyTarget.Kind.COMMAND, "/p");
  private static final AlertReply.Notifiers ROSTER =
      new AlertReply.Notifiers(
          7,
          Stream.of("a", "b", "c")
              .map(name -> new AlertReply.Notifier(true, name, name + ":1"))
              .toList(),
          List.of(MAIL, COMMAND));

  private final List<PollDeliveries> polls = new ArrayList<>();
  private final List<String> sent = new ArrayList<>();
  private final List<AlertReply.Delivery> assigned = new ArrayList<>();
  private Set<String> running = Set.of("b", "c");
  private Set<NotifyTarget> failing = Set.of();
  private AlertReply.Told toldByA = AlertReply.Told.NOBODY;
  private boolean leader = true;
  private long nowMs = 1_000;
  private Notifier.Memory file = Notifier.Memory.EMPTY;
  private Notifier notifier = start();

  private Notifier start() {
    World world =
        (World)
            Proxy.newProxyInstance(
                World.class.getClassLoader(),
                new Class<?>[] {World.class},
                (_, method, _) -> method.getName().equals("wallMs") ? nowMs : nowMs * 1_000_000);
    Notifier.Peers peers =
        new Notifier.Peers() {
          @Override
          public AlertReply.Dispatch poll(PollDeliveries request, List<String> known)
              throws AshlarException {
            if (!leader) {
              throw new AshlarException(ErrorCode.UNAVAILABLE, "off");
            }
            polls.add(request);
            var reply = new AlertReply.Deliveries(List.copyOf(assigned), ROSTER);
            assigned.clear();
            return new AlertReply.Dispatch(reply, "office", List.of());
          }

          @Override
          public boolean isRunning(AlertReply.Notifier other) {
            return running.contains(other.name());
          }

          @Override
          public AlertReply.Told told(AlertReply.Notifier other, long sinceMs) {
            return other.name().equals("a") ? toldByA : AlertReply.Told.NOBODY;
          }

          @Override
          public CompletableFuture<String> send(NotifyTarget target, Notice notice) {
            if (!failing.contains(target)) {
              sent.add(target.id() + " " + notice.events().stream().map(Event::code).toList());
            }
            return CompletableFuture.completedFuture(failing.contains(target) ? "refused" : "");
          }
        };
    return new Notifier(true, "b", "host", peers, world, file, memory -> file = memory);
  }

  private void run(int seconds) {
    for (long endMs = nowMs + 1_000L * seconds; nowMs < endMs; ) {
      nowMs += Math.max(1, notifier.round().toMillis());
    }
  }

  @Test
  void resultWaitsForTheNextLeader() {
    assigned.add(new AlertReply.Delivery(MAIL, false, List.of(), 9));
    var _ = notifier.round();
    leader = false;
    run(20);
    leader = true;
    run(10);
    assertEquals(List.of("1 []"), sent, "an election is no outage");
    assertEquals(
        List.of(new AlertRequest.Result(1, false, 9, "")),
        polls.stream().flatMap(poll -> poll.results().stream()).toList());
  }

  @Test
  void outageIsSentOnceToEachTargetAcrossRestarts() {
    run(1);
    leader = false;
    failing = Set.of(COMMAND);
    run(120);
    assertEquals(List.of("1 [NO_LEADER]"), sent);
    failing = Set.of();
    notifier = start();
    run(120);
    assertEquals(List.of("1 [NO_LEADER]", "2 [NO_LEADER]"), sent);
    notifier = start();
    leader = true;
    run(10);
    assertEquals(1, polls.stream().filter(poll -> poll.outageSinceMs() != 0).count());
  }

  @Test
  void laterNotifierSendsAnOutageOnlyToTheTargetsThatNoneHasReached() {
    run(1);
    leader = false;
    running = Set.of("a", "b");
    run(120);
    running = Set.of("b");
    run(120);
    assertEquals(List.of(), sent, "a has probably sent it");
    running = Set.of("a", "b");
    toldByA = new AlertReply.Told(new long[] {MAIL.id()});
    run(120);
    toldByA = AlertReply.Told.NOBODY;
    run(600);
    assertEquals(List.of("2 [NO_LEADER]"), sent);
    assertArrayEquals(new long[] {1, 2}, notifier.told(0).targets());
    assertArrayEquals(new long[0], notifier.told(nowMs).targets(), "a later outage");
  }

  @Test
  void serverThatStartsDuringAnOutageWaitsForTheOthers() {
    run(1);
    leader = false;
    notifier = start();
    run(120);
    assertEquals(List.of(), sent);
    run(60);
    assertEquals(2, sent.size());
  }

  @Test
  void failingTargetDoesNotDelayTheRecovery() {
    run(1);
    leader = false;
    failing = Set.of(COMMAND);
    while (sent.isEmpty()) {
      assertEquals(PollDeliveries.INTERVAL, notifier.round());
      nowMs += 1_000;
    }
  }
}
