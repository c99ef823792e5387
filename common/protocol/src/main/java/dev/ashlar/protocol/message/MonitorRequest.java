package dev.ashlar.protocol.message;

import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.internal.capacity.HistoryPeriod;
import dev.ashlar.protocol.internal.process.ClientProcess;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Requests that report or query traffic and background jobs, for health and the web console. */
public sealed interface MonitorRequest extends MasterRequest.Monitor {
  /**
   * A chunk server's client traffic in bytes per second over the last {@code intervalMs}. Idle
   * servers send none. Answered by {@link MasterReply.Done}.
   *
   * @param reads the reads that were answered in that time
   * @param readMicros the sum of their times
   */
  @Tag(2400)
  @Needs(Privilege.CHUNK_SERVER)
  record ReportTraffic(
      String server,
      long readRate,
      long writeRate,
      long intervalMs,
      long reads,
      long readMicros,
      long writes,
      long writeMicros)
      implements MonitorRequest {}

  /** Answered by {@link MonitorReply.History}. */
  @Tag(6400)
  @Needs(Privilege.READ_ALL)
  record GetHistory(HistoryPeriod period) implements MonitorRequest {}

  /** Answered by {@link MonitorReply.Forecasts}. */
  @Tag(6402)
  @Needs(Privilege.READ_ALL)
  record GetForecasts() implements MonitorRequest {}

  /** Answered by {@link MonitorReply.Activity}. */
  @Tag(2401)
  @Needs(Privilege.READ_ALL)
  record GetActivity() implements MonitorRequest {}

  /**
   * The URL of this master's console. Any master answers, with a {@link MasterReply.Text} that is
   * empty if it serves no console.
   *
   * @param login whether a secure cluster should return a one-time login link for the caller
   */
  @Tag(2402)
  @Needs(Privilege.ADMIN)
  record GetConsole(boolean login) implements MonitorRequest {}

  /**
   * The progress of this master's long task, such as a copy of its store. Any master answers, even
   * while it starts, with a {@link MasterReply.Text} that is empty if there is no such task.
   */
  @Tag(2490)
  @Needs(Privilege.OBSERVE)
  record GetProgress() implements MonitorRequest {}

  /**
   * Replaces the state of a job that runs in a gateway. The leader keeps it for a minute. Answered
   * by {@link MasterReply.Done}.
   *
   * @param failures the messages for health
   * @param codes the error code of each failure, or empty if they are unknown
   */
  @Tag(4190)
  @Needs(Privilege.WRITE_FILES)
  record ReportJob(JobStatus status, List<String> failures, List<ErrorCode> codes)
      implements MonitorRequest {
    public static final int MAX_FAILURES = 100;

    /** A report whose failures have no known codes. */
    public ReportJob(JobStatus status, List<String> failures) {
      this(status, failures, List.of());
    }
  }

  /**
   * The heartbeat of a master's maintenance process. Answered by {@link MonitorReply.Assignment}.
   */
  @Tag(4198)
  @Needs(Privilege.MASTER)
  record CheckIn(String master, List<ReportJob> jobs) implements MonitorRequest {
    /** An assignment ends this long after the check-in. */
    public static final Duration TIMEOUT = Duration.ofSeconds(5);
  }

  /**
   * The totals of all volumes, whose sizes are not in the metadata. Answered by {@link
   * MasterReply.Done}.
   *
   * @param backlogs at most {@link #MAX_BACKLOGS}, the longest delays first
   * @param share the volumes that it counts; null for all
   * @param garbagePermille the part of the capacity that their garbage takes
   */
  @Tag(4200)
  @Needs(Privilege.MASTER)
  record ReportVolumes(
      HealthReport.Provisioning totals,
      long unallocatedSsdBytes,
      List<VolumeBacklog> backlogs,
      @Nullable WorkShare share,
      int garbagePermille)
      implements MonitorRequest {
    public static final int MAX_BACKLOGS = 100;
  }

  /**
   * The work that the volume cleaner has left for one volume.
   *
   * @param ssd whether the volume is on SSDs
   * @param reclaiming whether its writes wait for the job if the cluster is full
   * @param slowedMs for how long its writes have been slowed, or 0
   * @param unabsorbedSnapshots its snapshots that wait for the job
   * @param unabsorbedMs for how long it has had such snapshots without a break
   */
  record VolumeBacklog(
      String volume,
      boolean ssd,
      boolean reclaiming,
      long slowedMs,
      int unabsorbedSnapshots,
      long unabsorbedMs) {}

  /** Answered by {@link MonitorReply.Jobs}. */
  @Tag(4201)
  @Needs(Privilege.READ_ALL)
  record ListJobs() implements MonitorRequest {}

  /** Answered by {@link MonitorReply.TrustedTime}. */
  @Tag(4191)
  @Needs(Privilege.READ_FILES)
  record GetTrustedTime() implements MonitorRequest {}

  /** Answered by {@link MonitorReply.Ssds}. */
  @Tag(4250)
  @Needs(Privilege.READ_FILES)
  record GetSsds() implements MonitorRequest {}

  /** Answered by {@link MonitorReply.Disks}. */
  @Tag(5100)
  @Needs(Privilege.READ_ALL)
  record GetDiskDetails() implements MonitorRequest {}

  /**
   * Answered by {@link MonitorReply.Absorptions}.
   *
   * @param disks those that are assumed to fail together; none to ask about each disk and each host
   */
  @Tag(6100)
  @Needs(Privilege.READ_FILES)
  record GetAbsorptions(long[] disks) implements MonitorRequest {}

  /** Answered by {@link MonitorReply.Backlog}. */
  @Tag(6102)
  @Needs(Privilege.READ_FILES)
  record GetBacklog() implements MonitorRequest {}

  /** Asks for health, grouped by cause. Answered by {@link MonitorReply.Diagnosis}. */
  @Tag(7300)
  @Needs(Privilege.READ_FILES)
  record GetDiagnosis() implements MonitorRequest {}

  /** Answered by {@link MonitorReply.PolicyMargins}. */
  @Tag(7303)
  @Needs(Privilege.READ_FILES)
  record GetPolicyMargins() implements MonitorRequest {}

  /**
   * Says that a gateway or a mount is running. The leader keeps that for three intervals. Answered
   * by {@link MonitorReply.MasterAddresses}.
   */
  @Tag(5102)
  @Needs(Privilege.READ_FILES)
  record ReportClient(ClientProcess process) implements MonitorRequest {}

  /** Answered by {@link MonitorReply.Processes}. */
  @Tag(5103)
  @Needs(Privilege.READ_ALL)
  record ListProcesses() implements MonitorRequest {}

  /** Requests about events and notifications. */
  sealed interface Alert extends MonitorRequest permits AlertRequest {}

  /** Answered by {@link MonitorReply.MasterAddresses}. */
  @Tag(5700)
  @Needs(Privilege.ANY)
  record GetMasterAddresses() implements MonitorRequest {}

  /**
   * Tells another master where the sender is. Any master answers, with {@link
   * MonitorReply.PeerAddresses}.
   *
   * @param group the id of the sender's Raft group
   * @param missing the members that the sender would not find after a restart
   */
  @Tag(5702)
  @Needs(Privilege.MASTER)
  record AnnounceMaster(String group, String name, String clientAddress, List<String> missing)
      implements MonitorRequest {}

  /**
   * Asks another master to open a new connection to the sender. Any master answers, with a {@link
   * MasterReply.Text} that says why the connection failed, or is empty.
   */
  @Tag(6951)
  @Needs(Privilege.MASTER)
  record CallBack(String master, String address) implements MonitorRequest {}

  /** Any master answers, with {@link MonitorReply.Links}. */
  @Tag(6952)
  @Needs(Privilege.MASTER)
  record SurveyLinks() implements MonitorRequest {}

  /**
   * Makes the sender a member, in place of the master that had its address. Answered by {@link
   * MasterReply.Text}.
   *
   * @param masters if no member had the address, the sender is added while there are fewer than
   *     this
   */
  @Tag(5790)
  @Needs(Privilege.MASTER)
  record RejoinMaster(String name, String raftAddress, String clientAddress, int masters)
      implements MonitorRequest {}

  /**
   * Asks whether a chunk server must hold back the eviction of the others. Answered by a {@link
   * MasterReply.Text} with the reason, which is empty if it need not.
   */
  @Tag(5791)
  @Needs(Privilege.CHUNK_SERVER)
  record GetEvictionObstacle(String server) implements MonitorRequest {}
}
