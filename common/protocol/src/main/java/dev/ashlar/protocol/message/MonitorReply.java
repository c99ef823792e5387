package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.internal.capacity.Absorption;
import dev.ashlar.protocol.internal.capacity.CapacityForecast;
import dev.ashlar.protocol.internal.capacity.HistoryPoint;
import dev.ashlar.protocol.internal.disk.DiskDetails;
import dev.ashlar.protocol.internal.health.Cause;
import dev.ashlar.protocol.internal.health.PolicyMargin;
import dev.ashlar.protocol.internal.process.ClientProcess;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Replies to a {@link MonitorRequest}. Rates are in bytes per second. */
public sealed interface MonitorReply extends MasterReply.Monitor {
  /**
   * @param servers the chunk servers that have reported their machine to this leader
   * @param history of the whole cluster, oldest first
   */
  @Tag(2450)
  record Activity(List<ServerActivity> servers, List<Sample> history) implements MonitorReply {}

  record ServerActivity(String server, String machine, long readRate, long writeRate) {}

  record Sample(long ageMs, long readRate, long writeRate, long rebuildRate) {}

  /**
   * For Ashlar's own commands.
   *
   * @param nowMs the cluster's time
   * @param points oldest first, without the intervals in which no master led
   */
  @Tag(6401)
  record History(long nowMs, List<HistoryPoint> points) implements MonitorReply {}

  /** For Ashlar's own commands. It has one forecast for each device class that has disks. */
  @Tag(6403)
  record Forecasts(List<CapacityForecast> forecasts) implements MonitorReply {}

  /** A time by which data may expire, in ms since 1970. It can be late, but is not ahead. */
  @Tag(4192)
  record TrustedTime(long ms) implements MonitorReply {}

  /**
   * The work of one maintenance process.
   *
   * @param primary whether it runs the jobs that run once per cluster
   * @param share its index among the {@code shares} processes that divide the other jobs
   * @param narrowChunks the chunks with a narrow code that await re-encoding
   * @param reencodeInReserve whether that may use the disks' reserve
   * @param compactionRequests changes when a client has begun to wait for compaction
   * @param volumes null if the primary maintains them all
   */
  @Tag(4199)
  record Assignment(
      boolean primary,
      int share,
      int shares,
      long narrowChunks,
      boolean reencodeInReserve,
      boolean hasSchedules,
      long compactionRequests,
      @Nullable WorkShare volumes)
      implements MonitorReply {}

  /** For Ashlar's own commands. */
  @Tag(6101)
  record Absorptions(List<Absorption> losses) implements MonitorReply {}

  /**
   * The cluster's health.
   *
   * @param cluster the name that an admin has given it; empty if it has none
   * @param causes the reasons of the report, grouped; the most severe first
   */
  @Tag(7301)
  record Diagnosis(String cluster, HealthReport report, List<Cause> causes)
      implements MonitorReply {}

  /** The redundancy of each policy that has data. */
  @Tag(7304)
  record PolicyMargins(List<PolicyMargin> policies) implements MonitorReply {}

  /**
   * The background work that is left besides rebuilds. For Ashlar's own commands.
   *
   * @param narrowChunks those to be re-encoded
   * @param reencodingWaits whether re-encoding would take the clients' share of the free space
   * @param blocksToMove for drains and rebalancing, as far as they are planned
   * @param movedBlocks those that this leader has moved so far
   */
  @Tag(6103)
  record Backlog(long narrowChunks, boolean reencodingWaits, long blocksToMove, long movedBlocks)
      implements MonitorReply {
    public static final Backlog NONE = new Backlog(0, false, 0, 0);
  }

  /** The client addresses of the members. */
  @Tag(5701)
  record MasterAddresses(List<String> addresses) implements MonitorReply {}

  /**
   * Where the answering master is.
   *
   * @param others the client addresses at which it knows the other members
   */
  @Tag(5703)
  record PeerAddresses(
      String group, String name, String raftAddress, String clientAddress, List<String> others)
      implements MonitorReply {}

  /**
   * A master's connections with the chunk servers and the other masters.
   *
   * @param fit whether its disk and its store would let it lead
   */
  @Tag(6953)
  record Links(String master, String address, boolean fit, List<Link> all)
      implements MonitorReply {}

  /**
   * A master's connections with one other process.
   *
   * @param answered false also if the process is too busy, or still starts
   * @param outgoingError why the master cannot reach the process; empty if it can
   * @param incomingError why the process cannot connect to the master; empty if it can or if
   *     unknown
   */
  record Link(
      boolean isMaster,
      String name,
      String address,
      boolean answered,
      String outgoingError,
      String incomingError) {
    public boolean works() {
      return outgoingError.isEmpty() && incomingError.isEmpty();
    }
  }

  @Tag(4202)
  record Jobs(List<JobStatus> jobs) implements MonitorReply {}

  /**
   * The disks that are labelled as SSDs.
   *
   * @param space under the policy that has the most data on them, or else under a mirror
   */
  @Tag(4251)
  record Ssds(long[] disks, MasterReply.Space space) implements MonitorReply {
    public static final Ssds NONE = new Ssds(new long[0], new MasterReply.Space(0, 0, 0, 0, 0, ""));

    public boolean isEmpty() {
      return disks.length == 0;
    }

    public boolean contains(long disk) {
      return Arrays.stream(disks).anyMatch(id -> id == disk);
    }

    /** The same for an id in hexadecimal, as in the {@link Inventory}. */
    public boolean contains(String disk) {
      return !disk.isEmpty() && contains(Long.parseUnsignedLong(disk, 16));
    }
  }

  /** For Ashlar's own commands; the entries may change with any release. */
  @Tag(5101)
  record Disks(List<DiskDetails> disks) implements MonitorReply {}

  /** For Ashlar's own commands. Servers that have not reported to this leader are left out. */
  @Tag(5104)
  record Processes(List<ServerRelease> servers, List<ClientProcess> clients)
      implements MonitorReply {
    public static final Processes NONE = new Processes(List.of(), List.of());

    /** The release of a master or a chunk server; null if it is unknown. */
    public @Nullable String release(boolean master, String name) {
      return servers.stream()
          .filter(server -> server.master == master && server.name.equals(name))
          .map(ServerRelease::release)
          .findAny()
          .orElse(null);
    }
  }

  record ServerRelease(boolean master, String name, String release) {}

  /** Replies about events and notifications. */
  sealed interface Alert extends MonitorReply permits AlertReply {}
}
