package dev.ashlar.master.query;

import dev.ashlar.master.state.lease.ChangeReader;
import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.lease.LockTable;
import dev.ashlar.master.state.posix.ClientLeases;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.PosixRequest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** Evaluates long polls against the current state. Errors are thrown as refusals. */
public final class PosixQueries {
  private static final int MAX_RECALLS = 4_096;

  /**
   * @param reply the answer as of now
   * @param news whether the answer ends the wait
   * @param next the request to evaluate otherwise, after the next change
   */
  public record Evaluation(MasterReply reply, boolean news, PosixRequest next) {}

  private PosixQueries() {}

  public static Evaluation evaluate(Tables t, ChangeReader changes, PosixRequest request) {
    return switch (request) {
      case PosixRequest.AwaitRecalls m -> recalls(t, m);
      case PosixRequest.AwaitLease m -> lease(t, m);
      case PosixRequest.TestLock m -> {
        MasterReply blocked = LockTable.conflict(t, m.clientLease(), m.key(), List.of(m.range()));
        yield new Evaluation(
            blocked == null ? new MasterReply.Done() : blocked, blocked == null, m);
      }
      case PosixRequest.ReadChanges m -> {
        PosixReply.ChangePage page = changes.read(t, m);
        yield new Evaluation(
            page, page.gap() || page.more() || !page.changes().isEmpty(), m.from(page.next()));
      }
    };
  }

  /** The client leases that have a recalled write lease. */
  public static List<Long> recalled(Tables t) {
    List<Long> clientLeases = new ArrayList<>();
    byte[] all = Table.RECALLS.key();
    for (List<byte[]> next = t.keys(all, 1);
        !next.isEmpty();
        next = t.keysFrom(all, Table.RECALLS.key(clientLeases.getLast() + 1), 1)) {
      clientLeases.add(Keys.number(next.getFirst(), 0));
    }
    return clientLeases;
  }

  private static Evaluation recalls(Tables t, PosixRequest.AwaitRecalls m) {
    if (t.leaseOwner(m.clientLease()) == null) {
      throw ClientLeases.ended(m.clientLease());
    }
    Set<Long> known = Arrays.stream(m.known()).boxed().collect(Collectors.toSet());
    byte[] prefix = Table.RECALLS.key(m.clientLease());
    List<PosixReply.Recall> recalls =
        t.rows(PosixReply.Recall.class, prefix, prefix, MAX_RECALLS).stream()
            .filter(recall -> !known.contains(recall.epoch()))
            .toList();
    return new Evaluation(new PosixReply.Recalls(recalls), !recalls.isEmpty(), m);
  }

  private static Evaluation lease(Tables t, PosixRequest.AwaitLease m) {
    Holds.HoldRow hold = Holds.find(t, m.inode(), m.hold());
    if (hold == null) {
      throw ClientLeases.ended(m.hold().clientLease());
    }
    return new Evaluation(
        new MasterReply.Opened(Inodes.existing(t, m.inode()).attr(), hold.epoch(), List.of()),
        hold.ticket() == 0,
        m);
  }
}
