package dev.ashlar.master.state.posix;

import dev.ashlar.master.state.attribute.Acls;
import dev.ashlar.master.state.bucket.VersionedKey;
import dev.ashlar.master.state.file.Directories;
import dev.ashlar.master.state.lease.DelegationTable;
import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.log.PosixLogCommand;
import dev.ashlar.master.state.namespace.Namespace;
import dev.ashlar.master.state.quota.QuotaTable;
import dev.ashlar.master.state.snapshot.SnapshotFence;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixCommand.Hold;
import dev.ashlar.protocol.message.PosixReply;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Ranges of inode numbers whose inodes a client creates and changes in memory; see {@link
 * PosixCommand.Delegate}.
 *
 * <pre>
 * first              next                  end
 *   |-- delegated ----|-- reserved, unused --|
 * </pre>
 *
 * <p>Returning a delegation moves {@code first} up to {@code next}. The whole range ends with its
 * hold.
 */
public final class Delegations {

  /** The answer to a request that must wait for a recall. */
  public static final ErrorReply RECALLED =
      new ErrorReply(
          ErrorCode.RETRY,
          "A mount with --writeback has not yet committed its changes to this directory");

  /** The inode numbers in one delegation, which also bounds the inodes that a client caches. */
  private static final int RANGE = 65_536;

  // Limited, because renaming a directory reads the ancestors of all delegations.
  private static final int MAX_DELEGATIONS = 1_024;
  private static final int MAX_ANCESTORS = 128;

  private final Changes c;
  private final Holds holds;

  public Delegations(Changes c) {
    this.c = c;
    holds = new Holds(c);
  }

  /** Whether a delegation includes one of the directories of a name. */
  public static boolean coversAny(Tables t, CommitFiles.Name name) {
    return CommandTargets.of(t, targets -> targets.name(name)).directories().stream()
        .anyMatch(inode -> DelegationTable.covering(t, inode).isPresent());
  }

  private DelegationTable.@Nullable Row of(Hold hold) {
    return c.get(DelegationTable.Row.class, Table.DELEGATIONS.key(Holds.target(c, hold)));
  }

  private void store(DelegationTable.Row row) {
    c.put(Table.DELEGATIONS.key(row.end()), row);
  }

  /**
   * A directory that would inherit an ACL, a quota or versioning is not delegated, because clients
   * do not predict those.
   */
  PosixReply.Delegated delegate(long client, PosixCommand.Delegate m, Namespace namespace) {
    new LeaseGrace(c).requireResumed(m.hold().clientLease());
    long parent = m.directory().parent();
    DelegationTable.Row row =
        Holds.target(c, m.hold()) == 0 ? reserve(client, m.hold()) : of(m.hold());
    long[] ancestors = row == null ? new long[0] : withAncestorsOf(parent, row.ancestors());
    if (row == null
        || row.next() == row.end()
        || ancestors.length > MAX_ANCESTORS
        || Holds.isRecalled(c, m.hold())
        || Acls.find(c, parent, Acl.DEFAULT) != null
        || !QuotaTable.above(c, parent).isEmpty()
        || VersionedKey.covers(c, parent)
        || SnapshotFence.covers(c, parent)) {
      return new PosixReply.Delegated(namespace.mkdirForClient(m.directory()).attr(), 0, "");
    }
    Attr directory =
        c.asDelegated(
            row.next(),
            c.nowNs(),
            () -> new Directories(c, namespace.names()).mkdir(m.directory()).attr());
    store(row.advanced(row.next() + 1, row.sequence(), ancestors));
    return new PosixReply.Delegated(
        directory, row.end(), Inodes.policyFor(c, parent, "").toString());
  }

  private DelegationTable.@Nullable Row reserve(long client, Hold hold) {
    if (c.keys(Table.DELEGATIONS.key(), MAX_DELEGATIONS).size() == MAX_DELEGATIONS) {
      return null;
    }
    long first = c.counters().reserveInodes(RANGE + 1);
    DelegationTable.Row row =
        new DelegationTable.Row(hold, client, first, first, first + RANGE, 0, new long[0]);
    holds.registerDelegation(hold, row.end());
    store(row);
    return row;
  }

  private long[] withAncestorsOf(long directory, long[] known) {
    LongStream upwards =
        LongStream.iterate(
            directory, inode -> inode != 0, inode -> Inodes.directory(c, inode).parent());
    return LongStream.concat(Arrays.stream(known), upwards.limit(MAX_ANCESTORS + 1))
        .distinct()
        .toArray();
  }

  void giveBack(Hold hold) {
    DelegationTable.Row row = of(hold);
    if (row != null) {
      store(
          new DelegationTable.Row(
              hold, row.client(), row.next(), row.next(), row.end(), row.sequence(), new long[0]));
      holds.endRecall(hold);
    }
  }

  /**
   * Recalls the delegations that a command would disturb. Returns null if there are none.
   *
   * @param permitted if not, lapsed delegations are left alone, because revoking them loses data
   */
  public @Nullable ErrorReply clearWay(
      long client, Consumer<CommandTargets> declared, boolean permitted) {
    if (!DelegationTable.any(c)) {
      return null;
    }
    CommandTargets targets = CommandTargets.of(c, declared);
    // Even the holder's ordinary commands need a recall, or its cache of names would go stale.
    Stream<DelegationTable.Row> byName =
        targets.directories().stream()
            .flatMap(inode -> DelegationTable.covering(c, inode).stream());
    Stream<DelegationTable.Row> byInode =
        targets.inodes().stream()
            .flatMap(inode -> DelegationTable.covering(c, inode).stream())
            .filter(row -> row.client() != client);

    List<Long> ends =
        Stream.of(byName, byInode, DelegationTable.below(c, targets.subtrees()))
            .flatMap(rows -> rows)
            .filter(row -> permitted || !DelegationTable.isLapsed(c, row))
            .map(DelegationTable.Row::end)
            .distinct()
            .toList();
    ends.forEach(this::recall);
    return ends.isEmpty() ? null : RECALLED;
  }

  public void recall(long end) {
    DelegationTable.Row row = c.get(DelegationTable.Row.class, Table.DELEGATIONS.key(end));
    if (row == null || row.first() == row.next()) {
      return;
    }
    if (DelegationTable.isLapsed(c, row)) {
      revoke(row);
    } else if (!Holds.isRecalled(c, row.hold())) {
      holds.recall(row.hold(), c.counters().nextEpoch());
    }
  }

  public void revokeIfStuck(PosixLogCommand.RevokeDelegation m) {
    DelegationTable.Row row = c.get(DelegationTable.Row.class, Table.DELEGATIONS.key(m.end()));
    if (row != null && row.sequence() == m.sequence() && Holds.isRecalled(c, row.hold())) {
      revoke(row);
    }
  }

  private void revoke(DelegationTable.Row row) {
    new HoldCommands(c).drop(row.hold());
    new LeaseGrace(c).recordRevoked(row.hold().clientLease(), row.end());
  }

  /** Checks and applies one operation. A refusal changes nothing. */
  public void apply(
      long client,
      CommitFiles.Delegated operation,
      long timeNs,
      Consumer<CommandTargets> declared,
      Runnable effect) {
    DelegationTable.Row row = of(operation.hold());
    if (row == null || row.client() != client) {
      throw new Refusal(ErrorCode.LEASE_LOST, "The delegation has ended");
    }
    if (operation.sequence() != row.sequence() + 1) {
      throw new Refusal(
          ErrorCode.CONFLICT, "An earlier operation of the delegation was not applied");
    }
    Command command = operation.command();
    boolean creates =
        switch (command) {
          case Command.Mkdir _, Command.Mknod _, Command.Symlink _, PosixCommand.MakeSpecial _ ->
              true;
          case Command.HardLink _,
              Command.Unlink _,
              Command.Rmdir _,
              Command.Rename _,
              Command.SetAttr _ ->
              false;
          case null -> false;
          default ->
              throw new Refusal(
                  ErrorCode.INVALID, command.getClass().getSimpleName() + " cannot be delegated");
        };
    if (!CommandTargets.of(c, declared).all().stream().allMatch(row::covers)
        || (creates && (operation.inode() != row.next() || row.next() == row.end()))) {
      throw new Refusal(ErrorCode.INVALID, "The operation is outside its delegation");
    }
    var _ =
        c.asDelegated(
            creates ? row.next() : 0,
            timeNs,
            () -> {
              effect.run();
              return true;
            });
    store(
        row.advanced(creates ? row.next() + 1 : row.next(), operation.sequence(), row.ancestors()));
  }
}
