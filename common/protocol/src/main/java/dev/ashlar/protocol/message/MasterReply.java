package dev.ashlar.protocol.message;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.internal.disk.SlowDisk;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Replies from a master. */
public sealed interface MasterReply extends Message {
  @Tag(300)
  record Done() implements MasterReply {}

  @Tag(301)
  record AttrReply(Attr attr) implements MasterReply {}

  /** A file open for change: {@code epoch} is the fencing token of the lease. */
  @Tag(302)
  record Opened(Attr attr, long epoch, List<ChunkPlace> chunks) implements MasterReply {}

  @Tag(303)
  record Allocated(List<ChunkPlace> chunks) implements MasterReply {}

  /** A resolved path, with its parent directory and last component (0 and empty for the root). */
  @Tag(304)
  record Resolved(Attr attr, long parent, String name) implements MasterReply {}

  @Tag(305)
  record Entries(List<Entry> entries, boolean more) implements MasterReply {}

  record Entry(String name, Attr attr) {}

  @Tag(306)
  record Text(String text) implements MasterReply {}

  @Tag(307)
  record Bytes(byte[] bytes) implements MasterReply {}

  @Tag(308)
  record Names(List<String> names) implements MasterReply {}

  @Tag(1150)
  record InventoryReply(Inventory inventory) implements MasterReply {}

  /** Raw capacity, and usable capacity under the cluster's policy. */
  @Tag(310)
  record Space(
      long rawBytes,
      long rawFreeBytes,
      long usableBytes,
      long usableFreeBytes,
      long files,
      String policy)
      implements MasterReply {}

  @Tag(311)
  record StatusReply(ClusterStatus status) implements MasterReply {}

  @Tag(1250)
  record HealthReply(HealthReport report) implements MasterReply {}

  @Tag(1251)
  record RiskReply(RiskPage page) implements MasterReply {}

  /**
   * Leases and pins are renewed.
   *
   * @param lost epochs of the caller that are closed
   * @param lapsed its client leases that must be resumed; see {@link
   *     PosixCommand.ResumeClientLease}
   * @param ailing the disks to read last
   */
  @Tag(313)
  record Alive(long[] lost, long[] lapsed, long[] ailing) implements MasterReply {}

  @Tag(314)
  record TokenReply(BlockToken token) implements MasterReply {}

  /** Replies about revoked identities. */
  sealed interface Security extends MasterReply permits SecurityReply {}

  /** Answers about scrubbing. */
  sealed interface Scrub extends MasterReply permits ScrubReply {}

  /** Answers about chunks that have lost bytes. */
  sealed interface Loss extends MasterReply permits LossReply {}

  /** Replies for the web console. */
  sealed interface Monitor extends MasterReply permits MonitorReply {}

  /** Replies to clients that cache names and attributes. */
  sealed interface Node extends MasterReply permits NodeReply {}

  /** Replies about snapshots, usage and quotas. */
  sealed interface Tree extends MasterReply permits TreeReply {}

  /** Replies about volumes. */
  sealed interface Volumes extends MasterReply permits VolumeReply {}

  /** Replies to S3 gateways. */
  sealed interface ObjectAnswer extends MasterReply permits ObjectReply {}

  /** Replies about shared files, locks and changes. */
  sealed interface Posix extends MasterReply permits PosixReply {}

  /**
   * @param incarnation random number of the answering master's directory
   * @param formed whether that directory belongs to a cluster already
   * @param raftGroup id of the masters' Raft group, empty unless formed
   * @param callerKnownAs incarnation under which the caller's name is or was a member of that
   *     cluster, 0 if it never was
   * @param founders the first masters, as far as the answering one knows them
   * @param featureLevel the highest level that the master supports
   * @param restoredFrom identifies the backup that a new directory holds; empty if it holds none
   * @param encrypted whether it refuses a directory that is not encrypted
   * @param diskFull whether its file system is nearly full
   * @param slowDisk null unless the disk of its log is slow
   * @param storeFull why its metadata store must not grow; empty if it may
   */
  @Tag(315)
  record Introduced(
      String name,
      long incarnation,
      boolean formed,
      String raftGroup,
      long callerKnownAs,
      List<KnownMaster> founders,
      String restoredFrom,
      int featureLevel,
      long clockMs,
      boolean encrypted,
      boolean diskFull,
      @Nullable SlowDisk slowDisk,
      String release,
      String storeFull)
      implements MasterReply {}

  /** Replies about backup and restore. */
  sealed interface Recovery extends MasterReply permits RecoveryReply {}

  /** A master and the random number of its directory. */
  record KnownMaster(String name, long incarnation) {}

  /** One for each block asked about, in order. */
  @Tag(316)
  record Explained(List<BlockFate> fates) implements MasterReply {}

  /** Why a block may be on a disk. The order is the wire format: append only. */
  enum BlockFate {
    /**
     * A file's committed version needs it there, or it is a second copy while its disk is being
     * replaced or its chunk has no redundancy.
     */
    NEEDED,
    /** Part of a write or a rebuild under way. */
    STAGED,
    /** Its deletion is decided but not done yet. */
    DELETING,
    /** Unreferenced: the next block report removes it. */
    GARBAGE
  }

  /**
   * @param outcomes one for each file of a {@link Command.CommitPack}, in order
   * @param next the newly staged file, if one was requested
   */
  @Tag(317)
  record Packed(List<PackedOutcome> outcomes, @Nullable Opened next) implements MasterReply {}

  /** The file, or why it was not made. */
  record PackedOutcome(@Nullable Attr attr, @Nullable ErrorReply refusal) {}

  /** Replies about file content and its format. */
  sealed interface Content extends MasterReply permits ExtentReply, FeatureReply {}

  /** Replies about fsync journals. */
  sealed interface Journal extends MasterReply permits JournalReply {}

  /**
   * The reply to a heartbeat: configuration and tasks for a chunk server.
   *
   * @param cluster the cluster's id; a disk of another cluster is refused
   * @param keys the current token signing keys
   * @param wanted disks whose {@link MasterRequest.BlockDigests} the master wants now
   * @param masters client addresses of all masters, which may have changed since the server started
   * @param clockMs the leader's wall clock, by which tokens expire, in ms since 1970; 0 if unknown
   * @param stamp opaque, to be stored on every disk whose history was reported; empty for no change
   * @param held blank paths of the heartbeat that must not be formatted
   * @param scrubRequest grows each time an operator starts a scrub
   * @param probes other chunk servers whose advertised address is to be tested
   * @param featureLevel that of the cluster
   * @param hung the server's disks that hang, whose writers are to be sent elsewhere
   * @param rebuilding whether blocks are being rebuilt or moved on any server, so that scrubs yield
   */
  @Tag(350)
  record Orders(
      long cluster,
      List<TokenKey> keys,
      List<Task> tasks,
      long[] wanted,
      List<String> masters,
      long clockMs,
      byte[] stamp,
      List<DiskHold> held,
      long scrubRequest,
      List<Probe> probes,
      int featureLevel,
      long[] hung,
      boolean rebuilding)
      implements MasterReply {

    public Orders(
        long cluster,
        List<TokenKey> keys,
        List<Task> tasks,
        long[] wanted,
        List<String> masters,
        long clockMs) {
      this(
          cluster,
          keys,
          tasks,
          wanted,
          masters,
          clockMs,
          new byte[0],
          List.of(),
          0,
          List.of(),
          0,
          new long[0],
          false);
    }

    public Orders withRebuilding(boolean any) {
      return new Orders(
          cluster,
          keys,
          tasks,
          wanted,
          masters,
          clockMs,
          stamp,
          held,
          scrubRequest,
          probes,
          featureLevel,
          hung,
          any);
    }

    public Orders withHung(long[] disks) {
      return new Orders(
          cluster,
          keys,
          tasks,
          wanted,
          masters,
          clockMs,
          stamp,
          held,
          scrubRequest,
          probes,
          featureLevel,
          disks,
          rebuilding);
    }

    public Orders withFeatureLevel(int level) {
      return new Orders(
          cluster,
          keys,
          tasks,
          wanted,
          masters,
          clockMs,
          stamp,
          held,
          scrubRequest,
          probes,
          level,
          hung,
          rebuilding);
    }

    public Orders withStamp(byte[] next) {
      return new Orders(
          cluster,
          keys,
          tasks,
          wanted,
          masters,
          clockMs,
          next,
          held,
          scrubRequest,
          probes,
          featureLevel,
          hung,
          rebuilding);
    }

    public Orders withProbes(List<Probe> peers) {
      return new Orders(
          cluster,
          keys,
          tasks,
          wanted,
          masters,
          clockMs,
          stamp,
          held,
          scrubRequest,
          peers,
          featureLevel,
          hung,
          rebuilding);
    }

    public Orders withHeld(List<DiskHold> holds) {
      return new Orders(
          cluster,
          keys,
          tasks,
          wanted,
          masters,
          clockMs,
          stamp,
          holds,
          scrubRequest,
          probes,
          featureLevel,
          hung,
          rebuilding);
    }

    public Orders withScrubRequest(long request) {
      return new Orders(
          cluster,
          keys,
          tasks,
          wanted,
          masters,
          clockMs,
          stamp,
          held,
          request,
          probes,
          featureLevel,
          hung,
          rebuilding);
    }
  }

  record TokenKey(int id, byte[] secret) {}

  /**
   * The groups whose digest differs and that need a {@link MasterRequest.BlockReport}.
   *
   * @param number identifies this request; each group may be reported once under it
   */
  @Tag(351)
  record ReportWanted(long[] groups, long number) implements MasterReply {}

  /** The unreferenced blocks of a report, which the chunk server should delete. */
  @Tag(352)
  record Verdict(List<BlockKey> delete) implements MasterReply {}

  /** Work for a chunk server. */
  sealed interface Task {
    long id();

    /**
     * Rebuild {@code block} on {@code disk} from the other blocks of its chunk.
     *
     * @param storedLength the number of encoded bytes of the chunk
     * @param sources one per block of the policy, {@link BlockPlace#NOWHERE} for a missing one
     * @param roots the committed CRC root of every block, which the sources and the result must
     *     match
     * @param salvage whether the chunk cannot be decoded. The server then follows a {@link
     *     LossRequest.PlanSalvage}, and reports its result with {@link LossRequest.Salvaged}
     */
    @Tag(1)
    record Rebuild(
        long id,
        BlockKey block,
        long group,
        long disk,
        String policy,
        long storedLength,
        List<BlockPlace> sources,
        int[] roots,
        BlockToken token,
        boolean salvage)
        implements Task {
      public Rebuild(
          long id,
          BlockKey block,
          long group,
          long disk,
          String policy,
          long storedLength,
          List<BlockPlace> sources,
          int[] roots,
          BlockToken token) {
        this(id, block, group, disk, policy, storedLength, sources, roots, token, false);
      }
    }

    /** Drop these blocks from {@code disk}; those that are not there count as dropped. */
    @Tag(2)
    record Delete(long id, long disk, List<BlockKey> blocks) implements Task {}

    /**
     * Reread these blocks from the device and report bad ones. Succeeds only if all are present and
     * intact.
     */
    @Tag(3)
    record Verify(long id, long disk, List<BlockKey> blocks) implements Task {}
  }
}
