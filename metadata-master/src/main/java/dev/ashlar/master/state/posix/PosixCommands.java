package dev.ashlar.master.state.posix;

import dev.ashlar.master.state.attribute.Acls;
import dev.ashlar.master.state.content.WriterCommands;
import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.lease.LockTable;
import dev.ashlar.master.state.namespace.Namespace;
import dev.ashlar.master.state.quota.PendingCharges;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;

/** Applies the commands of mounts: client leases, open files, locks and delegations. */
public final class PosixCommands {
  private static final long MAX_RDEV = 0xffff_ffffL;
  private static final int MAX_DROPPED_HOLDS = 4_096;

  private final Changes c;
  private final WriterCommands writers;
  private final Holds holds;
  private final Namespace namespace;

  public PosixCommands(Changes c, WriterCommands writers, Namespace namespace) {
    this.c = c;
    this.namespace = namespace;
    this.writers = writers;
    this.holds = new Holds(c);
  }

  public MasterReply apply(long client, PosixCommand command) {
    return switch (command) {
      case PosixCommand.OpenClientLease _ ->
          new PosixReply.Granted(ClientLeases.open(c, client), null);
      case PosixCommand.OpenClientLeaseWithGrace m ->
          new PosixReply.Granted(new LeaseGrace(c).open(client, m.graceSeconds()), null);
      case PosixCommand.ResumeClientLease m -> {
        ClientLeases.require(c, m.clientLease(), client);
        yield new LeaseGrace(c).resume(m.clientLease());
      }
      case PosixCommand.UrgeRecall m -> {
        ClientLeases.require(c, m.hold().clientLease(), client);
        holds.urgeRecall(m.hold(), m.inode());
        yield new MasterReply.Done();
      }
      case PosixCommand.Delegate m -> {
        ClientLeases.require(c, m.hold().clientLease(), client);
        yield new Delegations(c).delegate(client, m, namespace);
      }
      case PosixCommand.ReturnDelegation m -> {
        ClientLeases.require(c, m.hold().clientLease(), client);
        new Delegations(c).giveBack(m.hold());
        yield new MasterReply.Done();
      }
      case PosixCommand.CloseClientLease m -> {
        ClientLeases.require(c, m.clientLease(), client);
        ClientLeases.close(c, m.clientLease(), client);
        yield new MasterReply.Done();
      }
      case PosixCommand.MakeSpecial m -> makeSpecial(m);
      case PosixCommand.CreateHeld m -> {
        dropHolds(client, m.hold().clientLease(), m.dropped());
        long inode = writers.mknod(m.file()).attr().inode();
        yield new HoldCommands(c).hold(client, m.hold(), inode, PosixCommand.LeaseWish.IF_FREE, 0);
      }
      case PosixCommand.CreateUnnamed m -> {
        dropHolds(client, m.hold().clientLease(), m.dropped());
        long inode = writers.makeUnnamed(m.file());
        new PendingCharges(c).chargeTo(m.file().parent(), inode);
        Acls.inherit(c, m.file().parent(), inode);
        holds.register(client, m.hold(), inode);
        yield new HoldCommands(c).hold(client, m.hold(), inode, PosixCommand.LeaseWish.IF_FREE, 0);
      }
      case PosixCommand.RenameWithWhiteout m -> renameWithWhiteout(m);
      case PosixCommand.HoldFile m -> {
        dropHolds(client, m.hold().clientLease(), m.dropped());
        yield new HoldCommands(c).hold(client, m.hold(), m.inode(), m.wish(), m.retiredEpoch());
      }
      case PosixCommand.DropHolds m -> {
        dropHolds(client, m.clientLease(), m.ids());
        yield new MasterReply.Done();
      }
      case PosixCommand.SetLocks m -> {
        ClientLeases.require(c, m.clientLease(), client);
        yield LockTable.set(c, client, m);
      }
      case PosixCommand.CommitSmallFiles _ ->
          throw new IllegalArgumentException("Old commits are applied elsewhere");
    };
  }

  /** Drops the given holds, after checking the client lease. */
  private void dropHolds(long client, long clientLease, long[] ids) {
    ClientLeases.require(c, clientLease, client);
    if (ids.length > c.limit(MAX_DROPPED_HOLDS)) {
      throw new Refusal(
          ErrorCode.TOO_LARGE, "One command can drop at most " + MAX_DROPPED_HOLDS + " holds");
    }
    for (long id : ids) {
      new HoldCommands(c).drop(new PosixCommand.Hold(clientLease, id));
    }
  }

  private MasterReply renameWithWhiteout(PosixCommand.RenameWithWhiteout m) {
    Command.Rename rename = m.rename();
    if (rename.exchange()) {
      throw new Refusal(ErrorCode.INVALID, "A rename cannot both exchange and leave a whiteout");
    }
    MasterReply reply = namespace.rename(rename);
    if (c.entry(rename.parent(), rename.name())
        == null) { // otherwise both names are links to one file
      int mode = NodeType.CHARACTER_DEVICE.modeBits();
      var _ =
          makeSpecial(
              new PosixCommand.MakeSpecial(
                  new Command.Mknod(rename.parent(), rename.name(), mode, m.uid(), m.gid(), ""),
                  0));
    }
    return reply;
  }

  private MasterReply makeSpecial(PosixCommand.MakeSpecial m) {
    NodeType type = NodeType.ofMode(m.node().mode());
    if (!type.isSpecial()) {
      throw new Refusal(
          ErrorCode.INVALID, "A special file must be a FIFO, a socket or a device, not a " + type);
    }
    long rdev = type.isDevice() ? m.rdev() : 0;
    if (rdev < 0 || rdev > MAX_RDEV) {
      throw new Refusal(
          ErrorCode.INVALID, "A device number must be 0 to " + MAX_RDEV + ", not " + rdev);
    }
    Attr a = writers.mknod(m.node()).attr();
    Attr special =
        new Attr(
            a.inode(),
            a.type(),
            type.modeBits() | a.mode(),
            a.uid(),
            a.gid(),
            a.links(),
            0,
            rdev,
            a.accessedNs(),
            a.modifiedNs(),
            a.changedNs(),
            a.policy());
    c.putAttr(Inodes.existing(c, a.inode()), special);
    return new MasterReply.AttrReply(special);
  }
}
