package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;

import dev.ashlar.master.query.QueryFootprint;
import dev.ashlar.master.query.QueryTargets;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.log.PosixLogCommand;
import dev.ashlar.master.state.posix.Delegations;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Delegations and grace periods in the state machine. */
final class DelegationsTest {
  private static final long HOLDER = 11;
  private static final long OTHER = 12;

  private final StateFixture w = new StateFixture(new MemoryStore(), "rs-2-1").withGroup();
  private long seq;
  private PosixCommand.Hold hold;
  private long parent;
  private long root;

  @BeforeEach
  void delegate() {

    send(HOLDER, new Command.OpenSession("holder"));
    send(OTHER, new Command.OpenSession("other"));
    hold =
        new PosixCommand.Hold(
            ((PosixReply.Granted) send(HOLDER, new PosixCommand.OpenClientLeaseWithGrace(60)))
                .token(),
            1);
    parent = w.mkdir(Attr.ROOT, "parent");
    root =
        ((PosixReply.Delegated)
                send(
                    HOLDER,
                    new PosixCommand.Delegate(hold, new Command.Mkdir(parent, "root", 0755, 0, 0))))
            .directory()
            .inode();
  }

  @AfterEach
  void expiryLeavesNothingBehind() {
    w.apply(new LogCommand.ExpireSessions(new long[] {HOLDER}));
    for (Keys.Table table :
        List.of(
            Keys.Table.DELEGATIONS,
            Keys.Table.CLIENT_HOLDS,
            Keys.Table.RECALLS,
            Keys.Table.GRACES,
            Keys.Table.REVOKED)) {
      assertEquals(0, w.rows(table.key()), table.name());
    }
    w.close();
  }

  private Message send(long client, Command command) {
    return w.apply(new LogCommand.ClientCommand(client, ++seq, seq, command, ""));
  }

  /** The error of each operation, or "ok". */
  private List<String> commit(long client, CommitFiles.Delegated... operations) {
    List<CommitFiles.File> files =
        Stream.of(operations)
            .map(operation -> CommitFiles.File.packed(operation, 0, 0, 0, w.nowNs, null))
            .toList();
    return ((ExtentReply.FilesCommitted)
            send(client, new CommitFiles(0, 0, 0, List.of(), files, ExtentCommand.Allocation.NONE)))
        .outcomes().stream()
            .map(outcome -> outcome.refusal() == null ? "ok" : outcome.refusal().code().name())
            .toList();
  }

  private CommitFiles.Delegated mknod(long sequence, long inode, long directory, String name) {
    return new CommitFiles.Delegated(
        hold, sequence, inode, new Command.Mknod(directory, name, 0644, 0, 0, ""));
  }

  @Test
  void aRefusedOperationStopsAllLaterOnes() {
    assertEquals(
        List.of("ok", "EXISTS", "CONFLICT"),
        commit(
            HOLDER,
            mknod(1, root + 1, root, "a"),
            mknod(2, root + 2, root, "a"),
            mknod(3, root + 2, root, "b")));
    assertEquals(root + 1, w.query(q -> q.lookup(root, "a")).inode());
    assertEquals(1, w.query(q -> q.attr(root)).size());
  }

  @Test
  void anOperationCannotLeaveItsDelegation() {
    assertEquals(
        List.of("INVALID", "INVALID", "INVALID", "INVALID"),
        commit(
            HOLDER,
            mknod(1, root + 1, parent, "a"),
            mknod(1, parent, root, "a"),
            new CommitFiles.Delegated(hold, 1, parent, null),
            new CommitFiles.Delegated(hold, 1, 0, new Command.CloseSession())));
    assertEquals(List.of("LEASE_LOST"), commit(OTHER, mknod(1, root + 1, root, "a")));
  }

  @Test
  void requestsOfOthersWaitUntilItIsReturned() {
    List<Command> commands =
        List.of(
            new Command.Mknod(root, "a", 0644, 0, 0, ""),
            new Command.SetAttr(root, 0, 0, 0, 0, 0, 0),
            new Command.Rmdir(parent, "root"),
            new Command.Rename(Attr.ROOT, "parent", Attr.ROOT, "moved", false, false));
    commands.forEach(command -> assertEquals(Delegations.RECALLED, send(OTHER, command)));
    assertEquals(1, w.rows(Keys.Table.RECALLS.key()));
    for (MasterRequest query :
        List.of(
            new MasterRequest.Resolve("/parent/root/new", true),
            new MasterRequest.ReadDir(parent, "", 9),
            new MasterRequest.Lookup(root, "new"))) {
      assertEquals(
          1,
          w.tables(t -> QueryTargets.delegations(t, OTHER, QueryFootprint.of(query).delegations()))
              .size());
      assertEquals(
          List.of(),
          w.tables(
              t -> QueryTargets.delegations(t, HOLDER, QueryFootprint.of(query).delegations())));
    }
    StateFixture.done(send(HOLDER, new PosixCommand.ReturnDelegation(hold)));
    assertEquals(0, w.rows(Keys.Table.RECALLS.key()));
    assertInstanceOf(MasterReply.AttrReply.class, send(OTHER, commands.getFirst()));
    assertEquals(List.of("INVALID"), commit(HOLDER, mknod(1, root + 1, root, "late")));
  }

  @Test
  void aLapsedDelegationLastsUntilAnotherClientNeedsIt() {
    w.apply(new PosixLogCommand.Lapse(hold.clientLease()));
    assertEquals(List.of("ok"), commit(HOLDER, mknod(1, root + 1, root, "a")));
    Command unlink = new Command.Unlink(root, "a");
    assertEquals(Delegations.RECALLED, send(OTHER, unlink));
    StateFixture.done(send(OTHER, unlink));
    assertEquals(List.of("LEASE_LOST"), commit(HOLDER, mknod(2, root + 2, root, "b")));
    assertEquals(
        1,
        ((PosixReply.Resumed) send(HOLDER, new PosixCommand.ResumeClientLease(hold.clientLease())))
            .revoked()
            .length);
  }
}
