package dev.ashlar.master.health;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.health.JobBoard.Share;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.job.Job;
import dev.ashlar.protocol.internal.job.JobRunner;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.MonitorRequest.CheckIn;
import dev.ashlar.protocol.message.MonitorRequest.ReportJob;
import dev.ashlar.protocol.message.WorkShare;
import java.lang.reflect.Proxy;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** How the leader assigns maintenance jobs to workers, and tracks their failures. */
class JobBoardTest {
  private long seconds = 1;
  private String primary = "m2";

  /** The board uses only the clocks. */
  private final World world =
      (World)
          Proxy.newProxyInstance(
              World.class.getClassLoader(),
              new Class<?>[] {World.class},
              (_, method, _) ->
                  seconds * (method.getName().equals("wallMs") ? 1_000 : 1_000_000_000));

  private final JobBoard board = new JobBoard("m2", world);

  private Share checkIn(String master, ReportJob... jobs) {
    return board.checkIn(new CheckIn(master, List.of(jobs)));
  }

  private List<String> codes() {
    return board.reasons().stream().map(Problem::code).toList();
  }

  private static ReportJob failing(String name) {
    return new ReportJob(
        new JobStatus(name, "r", false, true, 1, List.of(), 0, 1, "bad"), List.of("bad"));
  }

  @Test
  void failuresAreToldApartByTheirItem() {
    checkIn("m2", new ReportJob(failing("job").status(), List.of("/a: error 1", "/b: error 2")));
    assertEquals(List.of("/a", "/b"), board.reasons().stream().map(Problem::subject).toList());
  }

  @ParameterizedTest
  @CsvSource({
    "UNAVAILABLE, Bring back or replace the hosts",
    "DATA_AWAY, Bring back or replace the hosts",
    "NO_SPACE, Add a disk",
    "DATA_LOST, Bring back any disk",
    "INVALID, Correct the cause"
  })
  void remedyFollowsTheCauseAndSparesTheData(ErrorCode code, String step) {
    JobRunner runner = new JobRunner("volume-cleaning", "m2", world);
    for (int round = 0; round < 2; round++, seconds += 180) {
      var _ =
          runner.run(() -> {
            throw new AshlarException(code, "cause");
          });
    }
    checkIn("m2", runner.report());
    String remedy = board.reasons().getFirst().remedy();
    assertTrue(remedy.startsWith(step), remedy);
    assertFalse(remedy.matches("(?i).*(remove|delete).*"), remedy);
  }

  @Test
  void primaryChangesWhenItFallsSilent() {
    assertEquals(new Share(false, 0, 1), checkIn("m1"));
    assertEquals(new Share(true, 1, 2), checkIn("m2"));
    assertEquals(new Share(false, 2, 3), checkIn("m3"));
    seconds += 6;
    assertEquals(new Share(true, 0, 1), checkIn("m1"));
    assertEquals(new Share(false, 1, 2), checkIn("m3"));
    assertEquals(new Share(false, 1, 3), checkIn("m2"));
    assertEquals(new Share(true, 0, 3), checkIn("m1"));
  }

  /** Returns the new primaries by the minute in which they took over. */
  private Map<Integer, String> handovers(int minutes, String... broken) {
    Map<Integer, String> handovers = new HashMap<>();
    for (int second = 0; second < 60 * minutes; second++, seconds++) {
      for (String master : List.of("m1", "m2", "m3")) {
        boolean fails = master.equals(primary) && List.of(broken).contains(master);
        Share share = fails ? checkIn(master, failing("backup")) : checkIn(master);
        if (share.primary() && !master.equals(primary)) {
          primary = master;
          handovers.put(second / 60, master);
        }
      }
    }
    return handovers;
  }

  @Test
  void primaryChangesWhenItsJobsKeepFailing() {
    assertEquals(Map.of(), handovers(4, "m2"));
    assertEquals(Map.of(), handovers(1));
    assertEquals(Map.of(5, "m3"), handovers(60, "m2"));
  }

  @Test
  void handoversBackOffWhileJobsFailEverywhere() {
    assertEquals(Map.of(5, "m3", 15, "m1", 35, "m2", 75, "m3"), handovers(80, "m1", "m2", "m3"));
    assertEquals(Map.of(), handovers(81));
    assertEquals(Map.of(5, "m1"), handovers(6, "m3"));
  }

  @Test
  void handoverDelayIsAtMostAnHour() {
    assertEquals(Set.of(5, 15, 35, 75, 135, 195), handovers(200, "m1", "m2", "m3").keySet());
  }

  @Test
  void soleWorkerStaysPrimaryUntilAnotherChecksIn() {
    for (; seconds < 3_600; seconds++) {
      assertTrue(checkIn("m2", failing("backup")).primary());
    }
    assertEquals(Map.of(0, "m1"), handovers(1, "m2"));
  }

  @Test
  void sharesRotateAmongTheWorkers() {
    seconds += 300;
    checkIn("m2");
    assertEquals(new Share(false, 1, 2), checkIn("m1"));
    assertEquals(new Share(true, 0, 2), checkIn("m2"));
  }

  @Test
  void silentWorkerIsReportedAsDownInsteadOfFailing() {
    board.expectWorkers();
    checkIn("m2", failing("backup"));
    assertEquals(List.of("JOB_FAILING"), codes());
    seconds += 6;
    assertEquals(List.of(), codes());
    assertEquals("backup", board.statuses().getFirst().name());
    seconds += 60;
    assertEquals(List.of("MAINTENANCE_DOWN"), codes());
    checkIn("m1");
    assertEquals(List.of(), codes());
  }

  private static ReportJob running(String name, long rounds) {
    return new ReportJob(
        new JobStatus(name, "r", true, false, rounds, List.of(), 1, 0, ""), List.of());
  }

  /** Lets m1 and the primary m2 check in every second. */
  private void checkInFor(int duration, ReportJob job) {
    for (int i = 0; i < duration; i++, seconds++) {
      checkIn("m1");
      checkIn("m2", job);
    }
  }

  @Test
  void volumeCleanerThatHangsInALiveProcessIsReportedAndMoves() {
    checkInFor(115, running("volume-cleaner", 7));
    assertEquals(List.of(), codes());
    checkInFor(10, running("volume-cleaner", 7));
    assertEquals(List.of("JOB_STALLED"), codes());
    checkInFor(1, running("volume-cleaner", 8));
    assertEquals(List.of(), codes());

    assertEquals(new WorkShare(1, 2), board.volumesOf("m2"));

    checkInFor(125, running("volume-cleaner", 8));
    assertTrue(board.reasons().getFirst().remedy().endsWith("restart master m2"));
    assertEquals(WorkShare.ALL, board.volumesOf("m1"));
    assertEquals(new WorkShare(-1, 1), board.volumesOf("m2"));
  }

  @Test
  void volumesStayWithTheirProcessUnlessItCannotReachTheServers() {
    checkInFor(400, running("compactor", 1));
    assertEquals(new WorkShare(1, 2), board.volumesOf("m2"));

    checkInFor(
        1,
        new ReportJob(
            running("volume-cleaner", 1).status(),
            List.of("no server answers"),
            List.of(ErrorCode.UNAVAILABLE)));
    checkInFor(890, running("compactor", 1));
    assertEquals(WorkShare.ALL, board.volumesOf("m1"));

    checkInFor(20, running("compactor", 1));
    assertEquals(new WorkShare(1, 2), board.volumesOf("m2"));
  }

  @Test
  void pausedProcessAndLongRoundOfAnotherJobAreNoStall() {
    checkIn("m2", running("volume-cleaner", 7));
    seconds += 600;
    checkIn("m2", running("volume-cleaner", 7));
    assertEquals(List.of(), codes());
    checkInFor(200, running("compactor", 1));
    assertEquals(List.of(), codes());
  }

  @Test
  void dutyKeepsItsLastErrorAfterItRecovers() {
    board.runDuty(
        "healing",
        () -> {
          throw new IllegalStateException("planted");
        });
    assertTrue(board.statuses().getFirst().failing());
    assertEquals(List.of("JOB_FAILING"), codes());
    seconds = 5;
    List<JobStatus.Count> progress = List.of(new JobStatus.Count("blocks_left", 3));
    board.runDuty("healing", Job.measured(() -> {}, () -> progress));
    assertEquals(
        List.of(
            new JobStatus(
                "healing",
                "leader m2",
                false,
                false,
                2,
                progress,
                5_000,
                1_000,
                "The healing job fails: unexpected error: java.lang.IllegalStateException: planted")),
        board.statuses());
    assertEquals(List.of(), codes());
  }

  @Test
  void temporaryErrorReachesHealthOnlyIfItLasts() {
    Job slow =
        () -> {
          throw new AshlarException(ErrorCode.TIMEOUT, "slow");
        };
    board.runDuty("leases", slow);
    assertEquals(List.of(), codes());
    seconds += 121;
    board.runDuty("leases", slow);
    assertEquals(List.of("JOB_FAILING"), codes());
  }

  @Test
  void reportsOfGatewaysAreBoundedAndPrintable() {
    for (int i = 0; i < 100; i++) {
      board.report(failing(i + "\n" + "x".repeat(10_000)));
    }
    assertEquals(64, board.statuses().size());
    String name = board.statuses().getFirst().name();
    assertEquals(200, name.length());
    assertFalse(name.contains("\n"));
  }

  @Test
  void limitedCredentialsListTheirJobsWithinABoundAndRaiseNoWarning() {
    board.report(new ReportJob(failing("gateway").status(), List.of()));
    for (int i = 0; i < 200; i++) {
      board.reportLimited("noisy", failing("job" + i).status());
    }
    board.reportLimited("quiet", failing("gateway").status());
    assertEquals(
        List.of("client 'quiet': r", "r"),
        board.statuses().stream()
            .filter(s -> s.name().equals("gateway"))
            .map(JobStatus::runner)
            .toList());
    assertEquals(18, board.statuses().size());
    assertEquals(List.of(), codes());
    seconds += 61;
    assertEquals(List.of(), board.statuses());
  }
}
