package dev.ashlar.master.alert;

import static dev.ashlar.protocol.internal.health.HealthCode.BACKUP_OLD;
import static dev.ashlar.protocol.internal.health.HealthCode.CLUSTER_NEARLY_FULL;
import static dev.ashlar.protocol.internal.health.HealthCode.DATA_DEGRADED;
import static dev.ashlar.protocol.internal.health.HealthCode.DATA_LOST;
import static dev.ashlar.protocol.internal.health.HealthCode.DATA_NARROW;
import static dev.ashlar.protocol.internal.health.HealthCode.DATA_UNAVAILABLE;
import static dev.ashlar.protocol.internal.health.HealthCode.DISK_FAILED;
import static dev.ashlar.protocol.internal.health.HealthCode.DISK_NEARLY_FULL;
import static dev.ashlar.protocol.internal.health.HealthCode.HOST_LOSS_NOT_SURVIVED;
import static dev.ashlar.protocol.internal.health.HealthCode.MASTER_DOWN;
import static dev.ashlar.protocol.internal.health.HealthCode.REBUILD_STALLED;
import static dev.ashlar.protocol.internal.health.HealthCode.SERVER_DOWN;
import static dev.ashlar.protocol.internal.health.HealthCode.SERVER_IN_MAINTENANCE;
import static dev.ashlar.protocol.internal.health.HealthCode.WRITES_NARROW;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import dev.ashlar.master.health.Problem;
import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.health.Bulletin;
import dev.ashlar.protocol.internal.health.Cause;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.internal.health.HealthReason.Severity;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Plays courses of events through the tracker, and checks the messages that one target gets. */
final class OneCauseOneAlertTest {
  private static final Locations THREE_HOSTS =
      new Locations(
          Map.of("h1", "10.0.0.1", "h2", "10.0.0.2", "h3", "10.0.0.3"),
          Map.of("m1", "10.0.0.1", "m2", "10.0.0.2", "m3", "10.0.0.3"),
          Map.of("a", "h1", "b", "h1", "c", "h3", "ssd", "h1"),
          Set.of("ssd"));

  private final ProblemTracker tracker = new ProblemTracker(0);
  private final List<Problem> present = new ArrayList<>();
  private final List<Event> open = new ArrayList<>();
  private final List<Event> waiting = new ArrayList<>();
  private final List<Bulletin> messages = new ArrayList<>();
  private long nowMs = 1_000_000;

  private static Problem problem(HealthCode code, String subject) {
    return Problem.of(code, (code + " " + subject).strip(), "Repair " + code + ". Or else wait")
        .about(subject);
  }

  private void begin(HealthCode code, String subject) {
    present.add(problem(code, subject));
  }

  private void begin(HealthCode... codes) {
    Stream.of(codes).forEach(code -> begin(code, ""));
  }

  private void end(HealthCode... codes) {
    present.removeIf(problem -> List.of(codes).contains(problem.kind()));
  }

  private Situation situation() {
    return new Situation(
        List.copyOf(present), tracker.dormant(open, nowMs * 1_000_000), THREE_HOSTS, nowMs);
  }

  /** Health is evaluated every ten seconds. Returns the messages of this time. */
  private List<Bulletin> pass(int seconds) {
    messages.clear();
    for (int i = 0; i < seconds; i += 10) {
      nowMs += 10_000;
      for (Event event : tracker.observe(present, open, nowMs * 1_000_000, nowMs)) {
        open.removeIf(old -> Finding.Key.of(old).equals(Finding.Key.of(event)));
        if (event.kind() == Event.Kind.PROBLEM) {
          open.add(event);
        }
        waiting.add(event);
      }
      PendingNews news = PendingNews.forTarget("webhook 1", situation(), open, waiting);
      if (news.deservesMessage()) {
        messages.add(news.bulletin());
        waiting.clear();
      }
    }
    return List.copyOf(messages);
  }

  private Bulletin onlyMessageIn(int seconds) {
    List<Bulletin> all = pass(seconds);
    assertEquals(1, all.size(), all::toString);
    return all.getFirst();
  }

  private List<String> summaries() {
    return situation().causes(open).stream().map(Cause::summary).toList();
  }

  @Test
  void absentHostIsOneEntryOneMessageAndOneRecovery() {
    begin(MASTER_DOWN, "m2");
    assertEquals(List.of(), pass(10));
    begin(SERVER_DOWN, "h2");
    begin(WRITES_NARROW, HOST_LOSS_NOT_SURVIVED);
    Cause cause = onlyMessageIn(60).begun().getFirst();
    assertEquals("Host h2 is not responding", cause.summary());
    assertEquals("Repair SERVER_DOWN", cause.nextStep());
    assertEquals(3, cause.consequences().size());

    begin(DATA_NARROW, REBUILD_STALLED);
    present.add(problem(DATA_DEGRADED, "").counting(1));
    assertEquals(List.of(), pass(3_600));
    assertEquals(List.of("Host h2 is not responding"), summaries());

    end(SERVER_DOWN, WRITES_NARROW, REBUILD_STALLED);
    assertEquals(List.of(), pass(10));
    end(MASTER_DOWN, DATA_DEGRADED, HOST_LOSS_NOT_SURVIVED, DATA_NARROW);
    assertEquals(
        new Bulletin(
            List.of(),
            List.of("Host h2 is not responding"),
            new Bulletin.Health(Severity.OK, List.of())),
        onlyMessageIn(600));
  }

  @Test
  void healingThatOutlastsItsCauseEndsWithAnAllClear() {
    begin(SERVER_DOWN, "h2");
    begin(DATA_DEGRADED, DATA_NARROW);
    var _ = onlyMessageIn(60);
    end(SERVER_DOWN);
    assertEquals(
        new Bulletin.Health(Severity.WARN, List.of("DATA_DEGRADED")), onlyMessageIn(600).health());
    end(DATA_DEGRADED, DATA_NARROW);
    assertEquals(Severity.OK, onlyMessageIn(600).health().verdict());
  }

  @Test
  void finishedRebuildDoesNotSoundLikeTheEndOfThreeDeadDisks() {
    Stream.of("a", "b", "c").forEach(disk -> begin(DISK_FAILED, disk));
    begin(DATA_DEGRADED);
    assertEquals("3 disks have failed (h1, h3)", onlyMessageIn(60).begun().getFirst().summary());
    end(DATA_DEGRADED);
    assertEquals(List.of(), pass(600));
    present.removeFirst();
    Bulletin replaced = onlyMessageIn(600);
    assertEquals(List.of("DISK_FAILED a"), replaced.resolved());
    assertEquals(
        new Bulletin.Health(Severity.WARN, List.of("2 disks have failed (h1, h3)")),
        replaced.health());
  }

  @Test
  void errorsFurtherDisksAndUnrelatedProblemsAreNeverHeldBack() {
    begin(SERVER_DOWN, "h2");
    var _ = onlyMessageIn(60);
    begin(DATA_UNAVAILABLE);
    assertEquals(
        "Server h2 is not responding. DATA_UNAVAILABLE",
        onlyMessageIn(60).begun().getFirst().headline());
    end(DATA_UNAVAILABLE);
    assertEquals(List.of("DATA_UNAVAILABLE"), onlyMessageIn(600).resolved());
    for (String disk : List.of("a", "b")) {
      begin(DISK_FAILED, disk);
      var _ = onlyMessageIn(600);
    }
    begin(DATA_LOST);
    assertEquals("Repair DATA_LOST", onlyMessageIn(60).begun().getFirst().nextStep());
    begin(BACKUP_OLD);
    assertEquals("BACKUP_OLD", onlyMessageIn(60).begun().getFirst().summary());
    begin(MASTER_DOWN, "m3");
    assertEquals("MASTER_DOWN m3", onlyMessageIn(60).begun().getFirst().summary());
  }

  @Test
  void failedDiskReportsTheLossOfTheLastRedundancyAndAStalledRebuild() {
    begin(DISK_FAILED, "a");
    begin(DATA_DEGRADED);
    var _ = onlyMessageIn(60);
    present.set(1, present.get(1).counting(1));
    var _ = onlyMessageIn(60);
    begin(REBUILD_STALLED);
    assertEquals("REBUILD_STALLED", onlyMessageIn(60).begun().getFirst().summary());
  }

  @Test
  void problemBelongsToTheLatestCauseThatCameBeforeIt() {
    begin(HOST_LOSS_NOT_SURVIVED);
    var _ = pass(600);
    begin(DISK_FAILED, "a");
    var _ = pass(600);
    begin(SERVER_DOWN, "h2");
    begin(WRITES_NARROW);
    var _ = pass(60);
    assertEquals(
        List.of("Server h2 is not responding", "DISK_FAILED a", "HOST_LOSS_NOT_SURVIVED"),
        summaries());
    assertEquals(
        List.of(problem(WRITES_NARROW, "").reason()),
        situation().causes(open).getFirst().consequences());
  }

  @Test
  void rebootInMaintenanceSendsNothingMore() {
    begin(SERVER_IN_MAINTENANCE, "h2");
    var _ = onlyMessageIn(60);
    begin(SERVER_DOWN, "h2");
    begin(MASTER_DOWN, "m2");
    begin(WRITES_NARROW);
    assertEquals(List.of(), pass(300));
    end(SERVER_DOWN, MASTER_DOWN, WRITES_NARROW);
    assertEquals(List.of(), pass(300));
  }

  @Test
  void hostThatDoesNotReturnFromMaintenanceIsANewProblem() {
    begin(SERVER_IN_MAINTENANCE, "h2");
    var _ = onlyMessageIn(60);
    begin(SERVER_DOWN, "h2");
    begin(MASTER_DOWN, "m2");
    assertEquals(List.of(), pass(3_600));
    end(SERVER_IN_MAINTENANCE);
    Bulletin message = onlyMessageIn(600);
    assertEquals(
        List.of("Host h2 is not responding"),
        message.begun().stream().map(Cause::summary).toList());
    assertEquals("Repair SERVER_DOWN", message.begun().getFirst().nextStep());
  }

  @Test
  void masterThatDoesNotReturnWithItsHostIsANewProblem() {
    begin(SERVER_DOWN, "h2");
    begin(MASTER_DOWN, "m2");
    var _ = onlyMessageIn(60);
    end(SERVER_DOWN);
    assertEquals(
        List.of("MASTER_DOWN m2"),
        onlyMessageIn(600).begun().stream().map(Cause::summary).toList());
  }

  @Test
  void masterThatFailsLongAfterItsChunkServerIsNews() {
    begin(SERVER_DOWN, "h2");
    var _ = onlyMessageIn(3_600);
    begin(MASTER_DOWN, "m2");
    assertEquals("Host h2 is not responding", onlyMessageIn(600).begun().getFirst().summary());
  }

  @Test
  void lossOfHostToleranceLongAfterADiskHasFailedIsNews() {
    begin(DISK_FAILED, "a");
    var _ = onlyMessageIn(7_200);
    begin(HOST_LOSS_NOT_SURVIVED);
    assertEquals(
        List.of(problem(HOST_LOSS_NOT_SURVIVED, "").reason()),
        onlyMessageIn(600).begun().getFirst().consequences());
  }

  @Test
  void serverThatFlapsStaysListedUntilItsRecoveryIsSent() {
    begin(BACKUP_OLD);
    for (int i = 0; i < 2; i++) {
      begin(SERVER_DOWN, "h2");
      var _ = onlyMessageIn(60);
      end(SERVER_DOWN);
      var _ = onlyMessageIn(200);
    }
    begin(SERVER_DOWN, "h2");
    var _ = onlyMessageIn(60);
    end(SERVER_DOWN, BACKUP_OLD);
    assertEquals(
        List.of("Not seen at present, but not yet resolved: Server h2 is not responding"),
        onlyMessageIn(200).health().open());
    // The problem is still open, so its return sends nothing. An all-clear would be the last word.
    begin(SERVER_DOWN, "h2");
    assertEquals(List.of(), pass(3_600));
  }

  /** Lets a problem come and go until its next recovery is held back for 1,600 s. */
  private void flap(HealthCode code, String subject) {
    for (int i = 0; i < 4; i++) {
      var _ = pass(600);
      begin(code, subject);
      var _ = onlyMessageIn(60);
      end(code);
    }
  }

  private List<String> begunIn(int seconds) {
    return onlyMessageIn(seconds).begun().stream().map(Cause::summary).toList();
  }

  @Test
  void serverThatHasReturnedExplainsNoNewWarningWhileItsRecoveryIsHeldBack() {
    flap(SERVER_DOWN, "h2");
    assertEquals(List.of(), pass(300));
    begin(HOST_LOSS_NOT_SURVIVED);
    assertEquals(List.of("HOST_LOSS_NOT_SURVIVED"), begunIn(60));
    begin(MASTER_DOWN, "m2");
    assertEquals(List.of("MASTER_DOWN m2"), begunIn(60));
  }

  @Test
  void maintenanceThatHasEndedHidesNoAbsenceWhileItsRecoveryIsHeldBack() {
    flap(SERVER_IN_MAINTENANCE, "h2");
    begin(SERVER_DOWN, "h2");
    assertEquals(List.of("Server h2 is not responding"), begunIn(180));
  }

  @Test
  void consequenceThatEndsSoonAfterAFlappingServerSendsNothing() {
    for (int i = 0; i < 4; i++) {
      var _ = pass(600);
      begin(SERVER_DOWN, "h2");
      var _ = onlyMessageIn(60);
      begin(DATA_DEGRADED);
      assertEquals(List.of(), pass(60));
      end(SERVER_DOWN);
      var _ = pass(60);
      end(DATA_DEGRADED);
    }
    assertEquals(List.of(), pass(1_200));
  }

  @Test
  void shortageOfSpaceDuringAnAbsenceIsNewsOnlyOnceItIsSevere() {
    begin(SERVER_DOWN, "h2");
    var _ = onlyMessageIn(600);
    begin(HealthCode.VOLUMES_OVERCOMMITTED, CLUSTER_NEARLY_FULL);
    assertEquals(List.of(), pass(600));
    assertEquals(List.of("Server h2 is not responding"), summaries());
    present.add(present.removeLast().counting(1));
    assertEquals(List.of("CLUSTER_NEARLY_FULL"), begunIn(60));
    begin(HealthCode.CLUSTER_FULL);
    assertEquals(
        "Server h2 is not responding. CLUSTER_FULL",
        onlyMessageIn(60).begun().getFirst().headline());
  }

  @Test
  void shortageOfSpaceThatOutlastsAnAbsenceIsSentWithItsNextStep() {
    begin(SERVER_DOWN, "h2");
    var _ = onlyMessageIn(600);
    begin(DISK_NEARLY_FULL, "a");
    assertEquals(List.of(), pass(600));
    end(SERVER_DOWN);
    assertEquals(
        List.of("Repair DISK_NEARLY_FULL"),
        onlyMessageIn(600).begun().stream().map(Cause::nextStep).toList());
  }

  @Test
  void fullDiskIsNewsDuringAnAbsence() {
    begin(SERVER_DOWN, "h2");
    var _ = onlyMessageIn(600);
    begin(HealthCode.DISK_FULL, "a");
    assertEquals(List.of("DISK_FULL a"), begunIn(60));
  }

  @Test
  void shortageOfSpaceThatCameBeforeAnAbsenceStaysItsOwnEntry() {
    begin(CLUSTER_NEARLY_FULL);
    var _ = onlyMessageIn(600);
    begin(SERVER_DOWN, "h2");
    var _ = onlyMessageIn(60);
    List<String> both = List.of("Server h2 is not responding", "CLUSTER_NEARLY_FULL");
    assertEquals(both, summaries());
    assertEquals(List.of(), pass(600));
    present.set(0, present.getFirst().counting(1));
    assertEquals(List.of("CLUSTER_NEARLY_FULL"), begunIn(60));
    assertEquals(both, summaries());
    present.set(0, present.getFirst().counting(0)); // it has fallen just below 90 %
    assertEquals(both, summaries());
  }

  @Test
  void messageMarksTheTextOfAProblemThatHealthNoLongerFinds() {
    begin(DISK_FAILED, "a");
    begin(DATA_DEGRADED);
    var _ = onlyMessageIn(60);
    begin(DISK_FAILED, "b");
    var _ = pass(10);
    end(DATA_DEGRADED);
    assertEquals(
        List.of("Earlier, but not at present: DATA_DEGRADED"),
        onlyMessageIn(10).begun().getFirst().consequences().stream()
            .map(HealthReason::message)
            .toList());
  }

  @Test
  void messageThatArrivesDoesNotSayThatItsTargetIsUnreachable() {
    begin(HealthCode.NOTIFY_FAILING, "webhook 1");
    begin(HealthCode.NOTIFY_FAILING, "webhook 2");
    Bulletin message = onlyMessageIn(20);
    assertEquals(
        List.of("NOTIFY_FAILING webhook 2"), message.begun().stream().map(Cause::summary).toList());
    assertEquals(List.of("NOTIFY_FAILING webhook 1"), message.resolved());
    assertEquals(List.of("NOTIFY_FAILING webhook 2"), message.health().open());
    present.removeFirst();
    assertEquals(List.of(), pass(600));
  }

  @Test
  void serversOfFailedDisksAreNamedOnlyIfAllAreKnown() {
    Stream.of("a", "removed").forEach(disk -> begin(DISK_FAILED, disk));
    var _ = onlyMessageIn(60);
    end(DISK_FAILED);
    assertEquals(List.of("2 disks have failed"), onlyMessageIn(600).resolved());
  }

  @Test
  void failingDriveIsNotCalledMerelySlow() {
    begin(HealthCode.DISK_SLOW, "a");
    var _ = onlyMessageIn(60);
    begin(HealthCode.SMART_FAILING, "a");
    assertEquals("Repair SMART_FAILING", onlyMessageIn(60).begun().getFirst().nextStep());
  }

  @Test
  void manyVolumesOfOneLostSiteAreOneEntry() {
    Stream.of("vm1", "vm2", "vm3").forEach(volume -> begin(HealthCode.COPY_OVERDUE, volume));
    assertEquals(3, onlyMessageIn(60).begun().getFirst().problems().size());
    assertEquals(List.of("Several replicated copies are overdue"), summaries());
  }

  @Test
  void fullHardDisksDoNotExplainAFullSsd() {
    begin(CLUSTER_NEARLY_FULL);
    begin(DISK_NEARLY_FULL, "a");
    begin(DISK_NEARLY_FULL, "ssd");
    assertEquals(List.of("CLUSTER_NEARLY_FULL", "DISK_NEARLY_FULL ssd"), summaries());
  }

  @Test
  void everyProblemIsShownOnceAndNoneStaysUnreportedOnItsOwn() {
    Random random = new Random(97);
    List<HealthCode> codes = List.of(HealthCode.values());
    List<String> subjects = List.of("", "h1", "h2", "m2", "a", "ssd");
    for (int step = 0; step < 300; step++) {
      Problem next =
          problem(
              codes.get(random.nextInt(codes.size())),
              subjects.get(random.nextInt(subjects.size())));
      if (present.size() > random.nextInt(12)) {
        present.remove(random.nextInt(present.size()));
      } else if (!present.contains(next)) {
        present.add(next);
      }
      var _ = pass(300);
      List<Cause> causes = situation().causes(open);
      assertEquals(
          present.stream().map(Problem::message).sorted().toList(),
          causes.stream()
              .flatMap(c -> Stream.concat(c.problems().stream(), c.consequences().stream()))
              .map(HealthReason::message)
              .sorted()
              .toList());
      for (Event held : waiting) {
        assertNotEquals(Severity.ERROR, held.severity(), held::toString);
        assertFalse(open.isEmpty(), held::toString);
      }
    }
  }
}
