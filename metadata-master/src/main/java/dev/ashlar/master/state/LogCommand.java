package dev.ashlar.master.state;

import dev.ashlar.master.placement.Lifecycle.DiskModeRow;
import dev.ashlar.master.placement.Lifecycle.ServerModeRow;
import dev.ashlar.master.state.table.DiskSite;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import dev.ashlar.protocol.message.Tag;
import java.util.List;

/**
 * What a Raft entry may hold: a client's command, or one of the leader's own. Those of the leader
 * are written so that a stale or repeated one does nothing: each is checked against the present
 * state, and answered by Done or an ErrorReply.
 */
public sealed interface LogCommand {
  /**
   * See {@link dev.ashlar.protocol.message.MasterRequest.Submit}. "Leader fills" fields of the
   * command are filled.
   *
   * @param noSpace not empty: why this is to be refused with NO_SPACE, unless it was done before.
   *     Each master has room of its own, so only the leader's says
   */
  @Tag(1)
  record ClientCommand(long client, long seq, long ackedBelow, Command command, String noSpace)
      implements LogCommand {
    public ClientCommand(long client, long seq, long ackedBelow, Command command) {
      this(client, seq, ackedBelow, command, "");
    }
  }

  /**
   * Makes the root directory and names the cluster; the first one wins, further ones do nothing.
   *
   * @param cluster random, not 0
   */
  @Tag(2)
  record InitCluster(long cluster, String policy, int keyId, byte[] secret) implements LogCommand {}

  /** Commands about file content and its format. */
  sealed interface Content extends LogCommand permits ContentLogCommand {}

  /** Commands about fsync journals. */
  sealed interface Journal extends LogCommand permits JournalLogCommand {}

  /**
   * A chunk server is new or was started again, or its address or domain changed.
   *
   * @param domain empty: its own name is its failure domain
   * @param startedMs when its process started by its own clock, so that also a new leader knows
   *     late heartbeats of an earlier one; 0 if not told
   */
  @Tag(3)
  record RegisterServer(String server, String address, String domain, long startedMs)
      implements LogCommand {
    public RegisterServer(String server, String address, String domain) {
      this(server, address, domain, 0);
    }
  }

  /**
   * A disk is new, moved to another server, or changed domain, path or capacity.
   *
   * @param domain empty: the server's
   */
  @Tag(4)
  record RegisterDisk(long disk, String server, String path, String domain, long capacityBytes)
      implements LogCommand {}

  /**
   * The lasting verdict on a disk, so that a new leader knows. FAILED: nothing on it can be counted
   * on.
   */
  @Tag(5)
  record SetDiskState(long disk, DiskState state) implements LogCommand {}

  /** Records an operator's decision about servers and disks. */
  @Tag(1100)
  record SetModes(List<ServerModeRow> servers, List<DiskModeRow> disks) implements LogCommand {}

  /** Ends a server's maintenance, unless its deadline is no longer {@code untilMs}. */
  @Tag(1101)
  record EndMaintenance(String server, long untilMs) implements LogCommand {}

  /** Replaces what is remembered of a disk path. */
  @Tag(1300)
  record SetDiskSite(DiskSite site) implements LogCommand {}

  /** A new placement group; its id is the next free one. */
  @Tag(6)
  record CreateGroup(String policy, long[] disks) implements LogCommand {}

  /**
   * Starts or continues the computation of a group's digests with so many chunk rows. Answered by
   * CORRUPT if it ended and corrected the stored digests.
   */
  @Tag(2200)
  record ComputeDigests(long group, int rows) implements LogCommand {}

  /**
   * Starts to fill {@code disk} in place of member {@code index}; new blocks go to it. Ignored
   * unless the group is at {@code epoch}. Naming the disk that already is the replacement resumes
   * it after the member came back and went again, or changes {@code move}.
   *
   * @param move true if the member's presence does not cancel this: it stands in the wrong domain,
   *     has no room, or failed before
   */
  @Tag(7)
  record StartReplacement(long group, long epoch, int index, long disk, boolean move)
      implements LogCommand {}

  /**
   * The old member is back. Ends the replacement if the member has every block of the group; else
   * new blocks go to the member again, what only the replacement has stays readable there, and the
   * same command ends it once nothing is missing on the member.
   */
  @Tag(8)
  record CancelReplacement(long group, long epoch, int index) implements LogCommand {}

  /** The replacement itself is lost: forgets it and what was on it. */
  @Tag(9)
  record DropReplacement(long group, long epoch, int index) implements LogCommand {}

  /** Makes the replacement the member. Ignored unless it has every block of the group. */
  @Tag(10)
  record FinishReplacement(long group, long epoch, int index) implements LogCommand {}

  /**
   * Blocks proven (roots match) and durable. Those that are no longer current, or whose disk is
   * neither member nor replacement, are ignored.
   */
  @Tag(11)
  record BlocksRebuilt(List<DiskBlock> blocks) implements LogCommand {}

  /** Blocks found absent or unreadable on a disk. Those that are no longer current are ignored. */
  @Tag(12)
  record BlocksMissing(List<DiskBlock> blocks) implements LogCommand {}

  /**
   * These were carried out on every server that could; servers that were away are cleaned by their
   * block reports.
   */
  @Tag(13)
  record DeletionsDone(List<DeletionKey> keys) implements LogCommand {}

  /**
   * Ends leases: what was staged under them is dropped, and files that have no name yet. Unknown
   * epochs are ignored.
   */
  @Tag(14)
  record CloseLeases(long[] epochs) implements LogCommand {}

  /** Forgets clients: their leases are closed, their retry results dropped. */
  @Tag(15)
  record ExpireSessions(long[] clients) implements LogCommand {}

  /**
   * A new key to sign tokens with; the newest {@link #KEPT_KEYS} stay valid.
   *
   * @param id above every earlier one
   */
  @Tag(16)
  record AddTokenKey(int id, byte[] secret) implements LogCommand {}

  /** Commands that involve identities. */
  sealed interface Access extends LogCommand permits AccessCommand {}

  /** Policy of files whose directories name none. */
  @Tag(17)
  record SetPolicy(String policy) implements LogCommand {}

  /** Commands on the history of the metadata. */
  sealed interface History extends LogCommand permits HistoryCommand {}

  /** Carries nothing but time. */
  @Tag(18)
  record Tick() implements LogCommand {}

  /**
   * A master of the cluster: new, or its addresses changed. See {@link Roster}.
   *
   * @param incarnation random number of its directory, not 0
   */
  @Tag(19)
  record RegisterMaster(String name, long incarnation, String raftAddress, String clientAddress)
      implements LogCommand {}

  /** A master left for good; its name is never used again. */
  @Tag(20)
  record RetireMaster(String name) implements LogCommand {}

  /** Drops the next chunks of a file that was deleted with more than one command may drop. */
  @Tag(21)
  record DropOrphan(long inode) implements LogCommand {}

  int KEPT_KEYS = 3;

  /** A block on a disk. */
  record DiskBlock(long group, BlockKey block, long disk) {}

  /** A version of a chunk that nobody names any more. */
  record DeletionKey(long group, long chunk, long version) {}
}
