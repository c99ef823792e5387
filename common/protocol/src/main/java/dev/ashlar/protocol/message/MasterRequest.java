package dev.ashlar.protocol.message;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.codec.OptionalTail;
import dev.ashlar.protocol.codec.RetiredTags;
import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.internal.disk.DiskCondition;
import dev.ashlar.protocol.internal.disk.Drive;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Requests to a master, from clients and chunk servers. Queries are linearizable unless stated
 * otherwise.
 */
@RetiredTags({108, 111, 112, 118, 119, 121, 3111, 3120, 4194, 5110})
public sealed interface MasterRequest extends Message {
  /**
   * Submits a command for exactly-once execution: (client, seq) identifies it across retries,
   * failovers and restarts.
   *
   * @param client the random id of the client's session
   * @param seq counts from 1; {@link Command.OpenSession} comes first and alone
   * @param ackedBelow the client has received the replies to all lower numbers, so their results
   *     can be discarded
   * @param acceptsNarrow whether the client can follow an offer of a narrower code
   * @param routine whether a snapshot schedule or a replication round sends the command. If it only
   *     concerns snapshots, the history records it as routine
   */
  @Tag(100)
  record Submit(
      long client,
      long seq,
      long ackedBelow,
      Command command,
      boolean acceptsNarrow,
      @OptionalTail boolean routine,
      @Nullable S3Origin s3)
      implements MasterRequest {
    public Submit(long client, long seq, long ackedBelow, Command command) {
      this(client, seq, ackedBelow, command, false, false, null);
    }

    public Submit acceptingNarrow() {
      return new Submit(client, seq, ackedBelow, command, true, routine, s3);
    }

    public Submit asRoutine() {
      return new Submit(client, seq, ackedBelow, command, acceptsNarrow, true, s3);
    }

    public Submit forS3(S3Origin origin) {
      return new Submit(client, seq, ackedBelow, command, acceptsNarrow, routine, origin);
    }
  }

  /**
   * The S3 request for which a gateway sends a command. The leader only records the names, in the
   * audit log and the history.
   *
   * @param key the name of the access key
   */
  record S3Origin(String key, String bucket) {}

  /**
   * Walks an absolute path, following symbolic links on the way (and at the end if {@code
   * followLast}). Answered by {@link MasterReply.Resolved}.
   */
  @Tag(101)
  @Needs(Privilege.READ_FILES)
  record Resolve(String path, boolean followLast) implements MasterRequest {}

  /** Answered by AttrReply. */
  @Tag(102)
  @Needs(Privilege.READ_FILES)
  record Lookup(long parent, String name) implements MasterRequest {}

  /** Answered by AttrReply. */
  @Tag(103)
  @Needs(Privilege.READ_FILES)
  record GetAttr(long inode) implements MasterRequest {}

  /**
   * Entries in byte order of their names, after {@code after} (empty for the start), at most {@code
   * limit} (up to 10,000). Answered by {@link MasterReply.Entries}.
   */
  @Tag(104)
  @Needs(Privilege.READ_FILES)
  record ReadDir(long inode, String after, int limit) implements MasterRequest {}

  /** Answered by {@link MasterReply.Text}. */
  @Tag(105)
  @Needs(Privilege.READ_FILES)
  record ReadLink(long inode) implements MasterRequest {}

  /** Answered by {@link MasterReply.Bytes}. */
  @Tag(106)
  @Needs(Privilege.READ_FILES)
  record GetXattr(long inode, String name) implements MasterRequest {}

  /** Answered by {@link MasterReply.Names}. */
  @Tag(107)
  @Needs(Privilege.READ_FILES)
  record ListXattrs(long inode) implements MasterRequest {}

  /**
   * Answered by {@link MasterReply.Space}: for a policy on SSDs if the request names one, and
   * otherwise for the cluster's policy.
   *
   * @param policy may be empty
   * @param inode if not 0, a file or directory whose policy takes the place of {@code policy}
   */
  @Tag(109)
  @Needs(Privilege.READ_FILES)
  record StatFs(String policy, long inode) implements MasterRequest {
    public StatFs() {
      this("", 0);
    }
  }

  /** Answered by {@link MasterReply.InventoryReply}. */
  @Tag(1100)
  @Needs(Privilege.READ_ALL)
  record GetInventory() implements MasterRequest {}

  /**
   * Answered by {@link MasterReply.StatusReply}; any master answers for itself, only the leader for
   * the cluster.
   */
  @Tag(110)
  @Needs(Privilege.ANY)
  record GetStatus() implements MasterRequest {}

  /** Answered by {@link MasterReply.HealthReply}. */
  @Tag(1200)
  @Needs(Privilege.READ_FILES)
  record GetHealth() implements MasterRequest {}

  /**
   * The files that are unreadable without these disks. Answered by {@link MasterReply.RiskReply}.
   */
  @Tag(1201)
  @Needs(Privilege.READ_ALL)
  record GetRisk(long[] disks, RiskPage.Cursor from) implements MasterRequest {}

  /**
   * A reader found this block unreadable. The master has it checked and rebuilt. Answered by Done.
   */
  @Tag(113)
  @Needs(Privilege.ANY)
  record ReportBad(BlockKey block, long disk, String reason) implements MasterRequest {}

  /**
   * A token for all chunks, for fsck. A client's token can only inspect them. Answered by {@link
   * MasterReply.TokenReply}.
   */
  @Tag(114)
  @Needs(Privilege.READ_ALL)
  record GetToken() implements MasterRequest {}

  /** Requests about revoked identities. */
  sealed interface Security extends MasterRequest permits SecurityRequest {}

  /** Requests about chunks that have lost bytes. */
  sealed interface Loss extends MasterRequest permits LossRequest {}

  /** Requests about scrubbing. */
  sealed interface Scrub extends MasterRequest permits ScrubRequest {}

  /** Requests that serve the web console. */
  sealed interface Monitor extends MasterRequest permits MonitorRequest {}

  /** Queries of clients that cache names and attributes. */
  sealed interface Node extends MasterRequest permits NodeRequest {}

  /** Queries about snapshots, usage and quotas. */
  sealed interface Tree extends MasterRequest permits TreeRequest {}

  /** Queries about volumes. */
  sealed interface Volumes extends MasterRequest permits VolumeRequest {}

  /** Queries of S3 gateways. */
  sealed interface ObjectQuery extends MasterRequest permits ObjectRequest {}

  /** Long polls and stale reads. */
  sealed interface Posix extends MasterRequest permits PosixRequest, StaleRequest {}

  /** An admin's changes of the servers, disks and masters. */
  sealed interface Admin extends MasterRequest permits AdminRequest {}

  /**
   * Sent by a master to another before it joins or forms a cluster, and so cannot vote. Answered by
   * any master at any time, with {@link MasterReply.Introduced}.
   *
   * @param incarnation random number of the caller's directory, not 0
   */
  @Tag(116)
  @Needs(Privilege.MASTER)
  record Introduce(String name, long incarnation) implements MasterRequest {}

  /**
   * Classifies up to 1,000 blocks of one disk, for fsck. Changes nothing. Answered by {@link
   * MasterReply.Explained}.
   *
   * @param blocks as {@link ChunkRequest.ListBlocks} gave them
   */
  @Tag(117)
  @Needs(Privilege.READ_ALL)
  record ExplainBlocks(long disk, List<BlockEntry> blocks) implements MasterRequest {}

  /**
   * Sent by a master with a new directory to join the cluster. Only the leader answers, with {@link
   * MasterReply.Introduced}, because a starting or lagging master may not know that the name was
   * used before.
   *
   * @param incarnation random number of the caller's directory, not 0
   */
  @Tag(120)
  @Needs(Privilege.MASTER)
  record Join(String name, long incarnation) implements MasterRequest {}

  /** Requests about file content and its format. */
  sealed interface Content extends MasterRequest permits ExtentRequest, FeatureRequest {}

  /** Requests that concern fsync journals. */
  sealed interface Journal extends MasterRequest permits JournalRequest, CommittedRequest {}

  /**
   * Sent by a chunk server about once a second, and immediately when a task ends or a disk changes.
   * Answered by {@link MasterReply.Orders}.
   *
   * @param beat the sequence number within this process, from 1; a heartbeat is built only after
   *     the reply to the previous one was handled or abandoned. 0 from servers that do not count
   * @param tasks the tasks that are queued, running, or finished but unacknowledged
   * @param startedMs when this process started by its wall clock, ms since 1970; 0 if not reported
   * @param featureLevel the highest feature level that the server supports
   * @param host the machine that it runs on, empty if not reported
   * @param blank paths that it will format unless the reply holds them back
   * @param probed results of earlier {@link MasterReply.Orders#probes}
   * @param clockMs the server's wall clock, in ms since 1970; 0 if not reported
   * @param encrypted whether it refuses disks that are not encrypted
   */
  @Tag(150)
  @Needs(Privilege.CHUNK_SERVER)
  record Heartbeat(
      String server,
      String address,
      String domain,
      long boot,
      List<DiskReport> disks,
      List<TaskResult> results,
      List<BadBlock> bad,
      int freeSlots,
      long beat,
      long[] tasks,
      long startedMs,
      int featureLevel,
      String host,
      List<BlankDisk> blank,
      List<Probe.Result> probed,
      long clockMs,
      boolean encrypted,
      String release)
      implements MasterRequest {

    public Heartbeat withDisks(List<DiskReport> reports) {
      return new Heartbeat(
          server,
          address,
          domain,
          boot,
          reports,
          results,
          bad,
          freeSlots,
          beat,
          tasks,
          startedMs,
          featureLevel,
          host,
          blank,
          probed,
          clockMs,
          encrypted,
          release);
    }
  }

  /** Requests about backup and restore. */
  sealed interface Recovery extends MasterRequest permits RecoveryRequest {}

  /** Digest of all blocks of each group on a disk. Answered by {@link MasterReply.ReportWanted}. */
  @Tag(151)
  @Needs(Privilege.CHUNK_SERVER)
  record BlockDigests(String server, long disk, List<GroupDigest> groups)
      implements MasterRequest {}

  /**
   * All blocks of one group on a disk whose chunks lie in a range of ids. The ranges of a group
   * follow each other without a gap from 0 to the end. Answered by {@link MasterReply.Verdict}.
   *
   * @param number from the {@link MasterReply.ReportWanted} that asked for it
   * @param from first chunk id of the range
   * @param to end of the range, not in it; 0 if it has none
   */
  @Tag(152)
  @Needs(Privilege.CHUNK_SERVER)
  record BlockReport(
      String server,
      long disk,
      long group,
      List<BlockEntry> blocks,
      long number,
      long from,
      long to)
      implements MasterRequest {}

  /** The order is the wire format: append only. */
  enum DiskState {
    /** In service. */
    UP,
    /** Had an I/O error, or its directory is gone. Its blocks count as lost. */
    FAILED,
    /** Out of space, but in service for reads and deletions. */
    FULL,
    /** Recovering, which may take hours, or hanging. Its blocks are unavailable, but not lost. */
    OPENING
  }

  /**
   * One disk of a server.
   *
   * @param disk id kept in the disk's own directory
   * @param path its directory on the server, for display
   * @param usedBytes Ashlar's own log and index, without other users of the file system
   * @param history null unless the disk is open
   * @param fileSystem null if unknown
   * @param scrub null if unknown
   * @param ssd whether it is labelled as an SSD
   * @param condition null unless the disk is open
   * @param drives those below it; empty if unknown
   */
  record DiskReport(
      long disk,
      String path,
      DiskState state,
      long capacityBytes,
      long usedBytes,
      long freeBytes,
      long blocks,
      String error,
      @Nullable DiskHistory history,
      @Nullable FileSystemReport fileSystem,
      @Nullable ScrubReport scrub,
      boolean ssd,
      @Nullable DiskCondition condition,
      List<Drive> drives) {
    /** Without drives. */
    public DiskReport(
        long disk,
        String path,
        DiskState state,
        long capacityBytes,
        long usedBytes,
        long freeBytes,
        long blocks,
        String error,
        @Nullable DiskHistory history,
        @Nullable FileSystemReport fileSystem,
        @Nullable ScrubReport scrub,
        boolean ssd,
        @Nullable DiskCondition condition) {
      this(
          disk,
          path,
          state,
          capacityBytes,
          usedBytes,
          freeBytes,
          blocks,
          error,
          history,
          fileSystem,
          scrub,
          ssd,
          condition,
          List.of());
    }

    public DiskReport withDrives(List<Drive> found) {
      return new DiskReport(
          disk,
          path,
          state,
          capacityBytes,
          usedBytes,
          freeBytes,
          blocks,
          error,
          history,
          fileSystem,
          scrub,
          ssd,
          condition,
          found);
    }

    /** The condition, or {@link DiskCondition#UNKNOWN}. */
    public DiskCondition measured() {
      return condition == null ? DiskCondition.UNKNOWN : condition;
    }

    /** Without the details of an open disk. */
    public DiskReport(
        long disk,
        String path,
        DiskState state,
        long capacityBytes,
        long usedBytes,
        long freeBytes,
        long blocks,
        String error) {
      this(
          disk,
          path,
          state,
          capacityBytes,
          usedBytes,
          freeBytes,
          blocks,
          error,
          null,
          null,
          null,
          false,
          null);
    }
  }

  /**
   * The latest cluster state that a disk has seen, by which masters detect that their metadata is
   * older.
   *
   * @param cluster the cluster that the disk is bound to, 0 if none
   * @param highestChunk at least the highest chunk id on the disk, 0 if there is none
   * @param stamp the latest {@link MasterReply.Orders#stamp}, empty if there is none
   */
  record DiskHistory(long cluster, long highestChunk, byte[] stamp) {}

  /**
   * @param unreadable whether the disk returned an error for it, and not wrong data or none
   * @param wrongSlices how many of its slices fail their checksums; 0 unless all could be read
   */
  record BadBlock(BlockKey block, long disk, String reason, boolean unreadable, int wrongSlices) {
    public BadBlock(BlockKey block, long disk, String reason) {
      this(block, disk, reason, false, 0);
    }
  }

  /**
   * All sealed blocks of a group on a disk.
   *
   * @param digest sum over the blocks of {@link dev.ashlar.protocol.Checksums#digest}
   */
  record GroupDigest(long group, long blocks, long digest) {}

  /**
   * A block on a disk.
   *
   * @param root CRC root, see {@link dev.ashlar.protocol.Checksums#root}
   * @param sealed true once synced as a whole
   */
  record BlockEntry(
      BlockKey block, long group, long length, int root, long epoch, boolean sealed) {}

  /**
   * The result of a task.
   *
   * @param outcome empty on success, else the error
   */
  record TaskResult(long task, String outcome, long bytes) {}
}
