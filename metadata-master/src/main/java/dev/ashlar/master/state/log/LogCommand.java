package dev.ashlar.master.state.log;

import dev.ashlar.master.state.cluster.Roster;
import dev.ashlar.master.state.cluster.TimeSeriesTable;
import dev.ashlar.master.state.table.DiskLedgerRow;
import dev.ashlar.master.state.table.DiskSite;
import dev.ashlar.master.state.table.Lifecycle.DiskModeRow;
import dev.ashlar.master.state.table.Lifecycle.ServerModeRow;
import dev.ashlar.master.state.table.PeakCapacity;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.internal.capacity.HistoryPoint;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.KnownHost;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.util.List;

/**
 * A command in the Raft log: either a client's or the leader's own. The leader's commands are
 * checked against the current state, so a stale or repeated one has no effect. They are answered by
 * Done or an ErrorReply.
 */
public sealed interface LogCommand {
  /**
   * A client's command, with the fields that the leader chooses filled in. See {@link
   * dev.ashlar.protocol.message.MasterRequest.Submit}.
   *
   * @param noSpace if not empty, the reason to reject the command with NO_SPACE, unless it was
   *     applied before. Free space differs between masters, so the leader decides for all
   */
  @Tag(1)
  record ClientCommand(long client, long seq, long ackedBelow, Command command, String noSpace)
      implements LogCommand {}

  /**
   * Creates the root directory and sets the cluster id. Only the first such command has an effect.
   *
   * @param cluster a random non-zero id
   */
  @Tag(2)
  record InitCluster(long cluster, String policy, int keyId, byte[] secret) implements LogCommand {}

  /** Commands about file content and its format. */
  sealed interface Content extends LogCommand permits ContentLogCommand {}

  /** Commands about client leases. */
  sealed interface Posix extends LogCommand permits PosixLogCommand {}

  /** Commands about metadata backups. */
  sealed interface Backup extends LogCommand permits BackupLogCommand {}

  /** Commands about fsync journals. */
  sealed interface Journal extends LogCommand permits JournalLogCommand {}

  /**
   * Registers a chunk server that is new, has restarted, or has changed its address or domain.
   *
   * @param domain its failure domain; if empty, its own name
   * @param startedMs the start time of its process by its own clock, 0 if unknown; it lets a new
   *     leader recognize stale heartbeats from an earlier process
   */
  @Tag(3)
  record RegisterServer(String server, String address, String domain, long startedMs)
      implements LogCommand {}

  /**
   * Registers a disk that is new, has moved to another server, or has changed its domain, path or
   * capacity.
   *
   * @param domain its failure domain; if empty, the server's
   * @param ssd its device class, which only the first registration sets
   */
  @Tag(4)
  record RegisterDisk(
      long disk, String server, String path, String domain, long capacityBytes, boolean ssd)
      implements LogCommand {}

  /** Persists the state of a disk for future leaders. The blocks of a FAILED disk count as lost. */
  @Tag(5)
  record SetDiskState(long disk, DiskState state) implements LogCommand {}

  /** Records an operator's decision about servers and disks. */
  @Tag(1100)
  record SetModes(List<ServerModeRow> servers, List<DiskModeRow> disks) implements LogCommand {}

  /** A {@link SetModes} that is refused if another host has taken the name. */
  @Tag(8600)
  record SetHostModes(KnownHost host, SetModes modes) implements LogCommand {}

  /** Ends a server's maintenance, unless its deadline is no longer {@code untilMs}. */
  @Tag(1101)
  record EndMaintenance(String server, long untilMs) implements LogCommand {}

  /** Records the capacity that the cluster has when no hardware is missing. */
  @Tag(6100)
  record SetPeakCapacity(PeakCapacity peak) implements LogCommand {}

  /** Replaces the record of a disk path. */
  @Tag(1300)
  record SetDiskSite(DiskSite site) implements LogCommand {}

  /** Replaces rows of the disk ledger, and deletes all records of removed disks. */
  @Tag(5100)
  record UpdateLedger(List<DiskLedgerRow> rows, long[] removed) implements LogCommand {}

  /** Creates a placement group with the next free id. */
  @Tag(6)
  record CreateGroup(String policy, long[] disks) implements LogCommand {}

  /**
   * Starts or continues the computation of a group's digests with up to {@code rows} chunk rows.
   * Answered by CORRUPT if it finished and corrected the stored digests.
   */
  @Tag(2200)
  record ComputeDigests(long group, int rows) implements LogCommand {}

  /**
   * Starts replacing member {@code index} with {@code disk}, which receives the slot's new blocks.
   * Ignored unless the group is at {@code epoch}. Naming the current replacement resumes it after
   * the member returned and left again, or changes {@code move}.
   *
   * @param move true if the replacement continues even while the member is available, because the
   *     member is in the wrong domain, is full or has failed before
   */
  @Tag(7)
  record StartReplacement(long group, long epoch, int index, long disk, boolean move)
      implements LogCommand {}

  /**
   * Cancels a replacement because the member is back. If the member has every block of the group,
   * the replacement ends. Otherwise new blocks go to the member, blocks on the replacement stay
   * readable, and repeating the command ends it once the member is complete.
   */
  @Tag(8)
  record CancelReplacement(long group, long epoch, int index) implements LogCommand {}

  /** Abandons a replacement disk and the blocks on it. */
  @Tag(9)
  record DropReplacement(long group, long epoch, int index) implements LogCommand {}

  /** Makes the replacement the member. Ignored unless it has every block of the group. */
  @Tag(10)
  record FinishReplacement(long group, long epoch, int index) implements LogCommand {}

  /**
   * Records blocks that are durable and match their roots. Outdated blocks, and those on a disk
   * that is neither member nor replacement, are ignored.
   */
  @Tag(11)
  record BlocksRebuilt(List<DiskBlock> blocks) implements LogCommand {}

  /** Records blocks that are absent or unreadable on a disk. Outdated blocks are ignored. */
  @Tag(12)
  record BlocksMissing(List<DiskBlock> blocks) implements LogCommand {}

  /**
   * Removes deletions that every live server has carried out. Other servers are cleaned up through
   * their block reports.
   */
  @Tag(13)
  record DeletionsDone(List<DeletionKey> keys) implements LogCommand {}

  /** Closes leases, and drops their staged chunks and unnamed files. Unknown epochs are ignored. */
  @Tag(14)
  record CloseLeases(long[] epochs) implements LogCommand {}

  /** Ends client sessions, closing their leases and dropping their stored replies. */
  @Tag(15)
  record ExpireSessions(long[] clients) implements LogCommand {}

  /**
   * Adds a token signing key. The newest {@link #KEPT_KEYS} keys stay valid.
   *
   * @param id greater than every earlier id
   */
  @Tag(16)
  record AddTokenKey(int id, byte[] secret) implements LogCommand {}

  /** Commands that involve identities. */
  sealed interface Access extends LogCommand permits AccessCommand {}

  /** Sets the default policy, for files whose directories have none. */
  @Tag(17)
  record SetPolicy(String policy) implements LogCommand {}

  /** Commands on the history of the metadata. */
  sealed interface History extends LogCommand permits HistoryCommand {}

  /** Commands on the errors and the SMART warnings of disks. */
  sealed interface DiskRecords extends LogCommand permits DiskRecordCommand {}

  /** Commands on events and notifications. */
  sealed interface Alert extends LogCommand permits AlertCommand {}

  /** Adds intervals of five minutes to the {@link TimeSeriesTable}, oldest first. */
  @Tag(6400)
  record AppendTimeSeries(List<HistoryPoint> points) implements LogCommand {
    public static final int MAX_POINTS = 12;
  }

  /** Only advances the time. */
  @Tag(18)
  record Tick() implements LogCommand {}

  /**
   * Registers a new master or updates its addresses. See {@link Roster}.
   *
   * @param incarnation the random non-zero id of its directory
   */
  @Tag(19)
  record RegisterMaster(String name, long incarnation, String raftAddress, String clientAddress)
      implements LogCommand {}

  /** Retires a removed master, whose name can never be used again. */
  @Tag(20)
  record RetireMaster(String name) implements LogCommand {}

  /** Drops the next chunks of a deleted level-1 file that was too large for one command. */
  @Tag(21)
  record DropOrphan(long inode) implements LogCommand {}

  int KEPT_KEYS = 3;

  /** A block on a disk. */
  record DiskBlock(long group, BlockKey block, long disk) {}

  /** Identifies an unreferenced chunk version in the deletion queue. */
  record DeletionKey(long group, long chunk, long version) {}
}
