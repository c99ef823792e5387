package dev.ashlar.master.health;

import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.internal.job.Job;
import dev.ashlar.protocol.internal.job.JobRunner;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.MonitorRequest.CheckIn;
import dev.ashlar.protocol.message.MonitorRequest.ReportJob;
import dev.ashlar.protocol.message.WorkShare;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.stream.Stream;

/**
 * Tracks the status of background jobs during one term, on the leader, the maintenance processes
 * and the gateways. It also divides the work among the maintenance processes. Thread-safe.
 */
public final class JobBoard {
  private static final Duration GATEWAY_LIFETIME = Duration.ofMinutes(1);
  private static final Duration MAINTENANCE_ABSENCE = Duration.ofMinutes(1);

  /** The shares rotate, because a process may reach the leader but not the chunk servers. */
  private static final Duration SHARE_ROTATION = Duration.ofMinutes(5);

  private static final Duration MIN_HANDOVER_DELAY = Duration.ofMinutes(5);
  private static final Duration MAX_HANDOVER_DELAY = Duration.ofHours(1);

  private static final int MAX_SENDERS = 64;
  private static final int MAX_JOBS_PER_SENDER = 16;
  private static final int MAX_LIMITED_JOBS = 128;
  private static final int MAX_COUNTS = 8;
  private static final int MAX_NAME_LENGTH = 200;
  private static final int MAX_MESSAGE_LENGTH = 3_000;
  private static final String RESTORE_HARDWARE =
      "Bring back or replace the hosts and disks that health reports as absent or slow";

  /**
   * @param primary whether this process runs the jobs that run once per cluster
   */
  public record Share(boolean primary, int index, int count) {}

  private record Received(long atNs, List<ReportJob> jobs) {}

  private final String leader;
  private final World world;
  private final long startNs;
  private final Map<String, JobRunner> duties = new ConcurrentSkipListMap<>();
  private final SequencedMap<String, Received> workers = new LinkedHashMap<>();
  private final SequencedMap<String, Received> gateways = new LinkedHashMap<>();
  private final Map<String, Received> limited = new LinkedHashMap<>();
  private String primary;
  private boolean primaryFails;
  private long primaryStateSinceNs;
  private long handoverDelayNs = MIN_HANDOVER_DELAY.toNanos();

  /** The last report of a primary, which is shown while all processes are silent. */
  private List<ReportJob> primaryJobs = List.of();

  private final CleanerShares cleaners = new CleanerShares();
  private long checkedInNs;
  private boolean expectsWorkers;

  public JobBoard(String leader, World world) {
    this.leader = leader;
    primary = leader;
    this.world = world;
    startNs = world.nanoTime();
    checkedInNs = startNs;
  }

  /** Runs one round of a duty. For the duty thread. */
  public void runDuty(String name, Job duty) {
    var _ =
        duties.computeIfAbsent(name, _ -> new JobRunner(name, "leader " + leader, world)).run(duty);
  }

  public synchronized void report(ReportJob job) {
    ReportJob bounded = bounded(job);
    store(gateways, bounded.status().name() + " " + bounded.status().runner(), List.of(bounded));
  }

  /**
   * Lists a job of limited credentials. It can neither raise a warning, nor pose as another job or
   * displace one.
   */
  public synchronized void reportLimited(String credentials, JobStatus s) {
    String prefix = "client '" + credentials + "'";
    ReportJob job =
        bounded(
            new ReportJob(
                new JobStatus(
                    s.name(),
                    prefix + ": " + s.runner(),
                    s.running(),
                    s.failing(),
                    s.rounds(),
                    s.progress(),
                    s.lastSuccessMs(),
                    s.lastErrorMs(),
                    s.lastError()),
                List.of()));
    String sender = job.status().runner() + " " + job.status().name();
    expire();
    if (limited.containsKey(sender)
        || (limited.size() < MAX_LIMITED_JOBS
            && limited.keySet().stream().filter(other -> other.startsWith(prefix)).count()
                < MAX_JOBS_PER_SENDER)) {
      limited.put(sender, new Received(world.nanoTime(), List.of(job)));
    }
  }

  /** From now on health warns if no maintenance process checks in. */
  public synchronized void expectWorkers() {
    expectsWorkers = true;
  }

  /**
   * Records a process's heartbeat and returns its share. The primary starts as the leader's own
   * process, and stays until it falls silent or keeps failing, so a crash-looping one cannot take
   * the jobs back.
   */
  public synchronized Share checkIn(CheckIn worker) {
    String name = name(worker.master());
    checkedInNs = world.nanoTime();
    List<ReportJob> jobs =
        worker.jobs().stream().limit(MAX_JOBS_PER_SENDER).map(JobBoard::bounded).toList();
    store(workers, name, jobs);
    cleaners.checkIn(name, jobs, checkedInNs);
    expire();
    List<String> live = workers.keySet().stream().sorted().toList();
    boolean termIsNew = checkedInNs - startNs < CheckIn.TIMEOUT.toNanos();
    if (!termIsNew && !live.contains(primary)) {
      primary = live.getFirst();
    }
    if (name.equals(primary)) {
      primaryJobs = jobs.stream().map(job -> new ReportJob(job.status(), List.of())).toList();

      handOverIfFailing(jobs.stream().anyMatch(job -> !job.failures().isEmpty()), live);
    }
    long turn = (checkedInNs - startNs) / SHARE_ROTATION.toNanos();
    return new Share(
        name.equals(primary), Math.floorMod(live.indexOf(name) + turn, live.size()), live.size());
  }

  /** The volumes that the process of a master maintains. */
  public synchronized WorkShare volumesOf(String master) {
    return cleaners.of(name(master));
  }

  /** The jobs may fail everywhere, so the delay doubles until a primary stays healthy that long. */
  private void handOverIfFailing(boolean fails, List<String> live) {
    if (fails != primaryFails) {
      primaryFails = fails;
      primaryStateSinceNs = checkedInNs;
    } else if (checkedInNs - primaryStateSinceNs > handoverDelayNs && live.size() > 1) {
      primary = fails ? live.get((live.indexOf(primary) + 1) % live.size()) : primary;
      handoverDelayNs =
          fails
              ? Math.min(2 * handoverDelayNs, MAX_HANDOVER_DELAY.toNanos())
              : MIN_HANDOVER_DELAY.toNanos();
      primaryStateSinceNs = checkedInNs;
    }
  }

  /** The jobs of other processes first, then the duties. */
  public List<JobStatus> statuses() {
    return reports().map(ReportJob::status).toList();
  }

  public List<Problem> reasons() {
    return reasons(false);
  }

  /**
   * @param lossRecorded whether the masters have recorded lost bytes. A job that cannot read them
   *     is then no problem of its own, or accepting the loss would not end the warnings
   */
  public List<Problem> reasons(boolean lossRecorded) {
    Map<String, ErrorCode> failures = new LinkedHashMap<>();
    for (ReportJob job : reports().toList()) {
      for (int i = 0; i < job.failures().size(); i++) {
        failures.putIfAbsent(
            job.failures().get(i),
            i < job.codes().size() ? job.codes().get(i) : ErrorCode.INTERNAL);
      }
    }
    failures.values().removeIf(code -> lossRecorded && code == ErrorCode.DATA_LOST);
    List<Problem> problems = new ArrayList<>(absence());
    problems.addAll(stall());
    failures.forEach((message, code) ->
        problems.add(
            Problem.of(HealthCode.JOB_FAILING, message, remedy(code)).about(item(message))));
    return problems;
  }

  /** Whether a reason is a job that fails only because hosts or disks do not answer. */
  public static boolean waitsForHardware(HealthReason reason) {
    return HealthCode.JOB_FAILING.matches(reason) && reason.remedy().startsWith(RESTORE_HARDWARE);
  }

  /** The item is usually live data, so no remedy suggests removing it. */
  private static String remedy(ErrorCode code) {
    String step =
        switch (code) {
          case UNAVAILABLE, DATA_AWAY, TIMEOUT -> RESTORE_HARDWARE;
          case NO_SPACE -> "Add a disk, or raise the quota if the message names one";
          case DATA_LOST ->
              "Bring back any disk that has left the cluster, then run 'ashlar fsck' to see what is damaged";
          default -> "Correct the cause that the message names";
        };
    return step + ". The job retries by itself";
  }

  /** Jobs report a failure as one text, in which the job and its item precede the error. */
  private static String item(String failure) {
    return failure.split(": ", 2)[0];
  }

  private synchronized List<Problem> stall() {
    expire();
    return cleaners.stalls();
  }

  private synchronized List<Problem> absence() {
    return expectsWorkers && world.nanoTime() - checkedInNs > MAINTENANCE_ABSENCE.toNanos()
        ? List.of(
            Problem.of(
                HealthCode.MAINTENANCE_DOWN,
                "No master's maintenance process runs, so schedules, compaction and the cleaning of volumes with snapshots have stopped",
                "Look for the cause in the log of master " + leader))
        : List.of();
  }

  private Stream<ReportJob> reports() {
    return Stream.concat(received().stream(), duties.values().stream().map(JobRunner::report));
  }

  private synchronized List<ReportJob> received() {
    expire();
    Stream<Received> processes =
        workers.isEmpty() ? Stream.of(new Received(0, primaryJobs)) : workers.values().stream();
    return Stream.concat(
            processes, Stream.concat(gateways.values().stream(), limited.values().stream()))
        .flatMap(received -> received.jobs.stream())
        .sorted(
            Comparator.comparing((ReportJob job) -> job.status().name())
                .thenComparing(job -> job.status().runner()))
        .toList();
  }

  private void store(SequencedMap<String, Received> senders, String sender, List<ReportJob> jobs) {
    senders.putLast(sender, new Received(world.nanoTime(), jobs));
    if (senders.size() > MAX_SENDERS) {
      senders.pollFirstEntry();
    }
  }

  private void expire() {
    long nowNs = world.nanoTime();
    workers.values().removeIf(r -> nowNs - r.atNs > CheckIn.TIMEOUT.toNanos());
    cleaners.retain(workers.keySet());
    gateways.values().removeIf(r -> nowNs - r.atNs > GATEWAY_LIFETIME.toNanos());
    limited.values().removeIf(r -> nowNs - r.atNs > GATEWAY_LIFETIME.toNanos());
  }

  /** Truncates and sanitizes a report, because any client can send one. */
  private static ReportJob bounded(ReportJob job) {
    JobStatus s = job.status();
    List<JobStatus.Count> progress =
        s.progress().stream()
            .limit(MAX_COUNTS)
            .map(c -> new JobStatus.Count(name(c.name()), c.value()))
            .toList();
    return new ReportJob(
        new JobStatus(
            name(s.name()),
            name(s.runner()),
            s.running(),
            s.failing(),
            s.rounds(),
            progress,
            s.lastSuccessMs(),
            s.lastErrorMs(),
            message(s.lastError())),
        job.failures().stream().limit(ReportJob.MAX_FAILURES).map(JobBoard::message).toList(),
        job.codes().stream().limit(ReportJob.MAX_FAILURES).toList());
  }

  private static String name(String text) {
    return SafeText.of(text, MAX_NAME_LENGTH);
  }

  private static String message(String text) {
    return SafeText.of(text, MAX_MESSAGE_LENGTH);
  }
}
