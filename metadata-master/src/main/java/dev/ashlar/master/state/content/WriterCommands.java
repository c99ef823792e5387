package dev.ashlar.master.state.content;

import dev.ashlar.master.state.extent.Staging;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.file.FileContents;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.protection.ProtectionGuard;
import dev.ashlar.master.state.quota.PendingCharges;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation.ContentChange;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.AttrReply;
import dev.ashlar.protocol.message.MasterReply.Done;
import dev.ashlar.protocol.message.MasterReply.Opened;
import dev.ashlar.protocol.message.Message;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/**
 * Applies the commands that create files, grant and release leases, and truncate. Each method
 * validates everything before it changes anything.
 */
public final class WriterCommands {
  private final Changes c;
  private final LeaseTable leases;
  private final FileContents contents;
  private final DirectoryEntries names;
  private final Staging staging;

  public WriterCommands(Changes c, DirectoryEntries names) {
    this.c = c;
    leases = new LeaseTable(c);
    contents = new FileContents(c);
    this.names = names;
    staging = new Staging(c);
  }

  public Message create(long client, Command.Create m) {
    Inodes.directory(c, m.parent());
    Inodes.validName(c, m.name());
    EntryRow existing = c.entry(m.parent(), m.name());
    if (existing == null) {
      Command.Mknod file =
          new Command.Mknod(m.parent(), m.name(), m.mode(), m.uid(), m.gid(), m.policy());
      long inode = make(file);
      new WriteAdmission(c).admitWriter(inode);
      return opened(inode, client, List.of());
    }
    if (m.exclusive() || existing.type() == FileType.SYMLINK) {
      throw exists(m.parent(), m.name());
    }
    return acquire(client, existing.inode());
  }

  public AttrReply mknod(Command.Mknod m) {
    Inodes.directory(c, m.parent());
    Inodes.validName(c, m.name());
    if (c.entry(m.parent(), m.name()) != null) {
      throw exists(m.parent(), m.name());
    }
    return new AttrReply(Inodes.existing(c, make(m)).attr());
  }

  private Refusal exists(long parent, String name) {
    return new Refusal(ErrorCode.EXISTS, Inodes.path(c, parent, name) + ": already exists");
  }

  private long make(Command.Mknod m) {
    ProtectionGuard.requireChangeable(c, m.parent(), m.name());
    long inode = makeUnnamed(m);
    names.add(m.parent(), m.name(), inode);
    return inode;
  }

  /** Creates a file for a directory without entering it there. The caller names or holds it. */
  public long makeUnnamed(Command.Mknod m) {
    InodeRow parent = Inodes.directory(c, m.parent());
    Policy policy = Inodes.policyFor(c, m.parent(), m.policy());
    long inode = c.counters().nextInode();
    c.putInode(file(inode, m.mode(), m.uid(), Attrs.group(parent.attr(), m.gid()), policy));
    return inode;
  }

  public Opened stage(long client, Command.Stage m) {
    int gid = m.gid();
    if (m.policyParent() != 0) {
      gid = Attrs.group(Inodes.directory(c, m.policyParent()).attr(), gid);
    }
    Policy policy = Inodes.policyFor(c, m.policyParent(), m.policy());
    if (m.chunks() != 0) {
      staging.check(policy, 0, m.chunks(), m.groups(), _ -> true);
    }
    long inode = c.counters().nextInode();
    c.putInode(file(inode, m.mode(), m.uid(), gid, policy));
    new PendingCharges(c).stageIn(m.policyParent(), inode);
    long epoch = leases.open(inode, client);
    List<ChunkPlace> places =
        m.chunks() == 0 ? List.of() : staging.stage(inode, epoch, 0, m.groups());
    return new Opened(Inodes.existing(c, inode).attr(), epoch, places);
  }

  private InodeRow file(long inode, int mode, int uid, int gid, Policy policy) {
    return new InodeRow(
        Attrs.fresh(inode, FileType.FILE, mode, uid, gid, 0, 0, policy.toString(), c.nowNs()),
        0,
        "",
        "");
  }

  public Message acquire(long client, long inode) {
    ErrorReply retry = new Thawing(c).forTransfer(Inodes.writableFile(c, inode));
    if (retry != null) {
      return retry;
    }
    new WriteAdmission(c).requireFree(inode);
    return opened(inode, client, List.of());
  }

  private Opened opened(long inode, long client, List<ChunkPlace> places) {
    long epoch = leases.open(inode, client);
    return new Opened(Inodes.existing(c, inode).attr(), epoch, places);
  }

  public MasterReply release(long client, Command.ReleaseLease m) {
    leases.requireHolder(m.inode(), m.epoch(), client);
    leases.requireIdle(m.inode());
    contents.releaseLease(m.inode());
    return new Done();
  }

  public MasterReply breakLease(Command.BreakLease m) {
    Inodes.file(c, m.inode());
    if (!m.attribute().isEmpty()) {
      if (m.attribute().getBytes(StandardCharsets.UTF_8).length > Keys.MAX_NAME_BYTES
          || !Arrays.equals(c.bytes(Inodes.xattrKey(m.inode(), m.attribute())), m.expected())) {
        throw new Refusal(
            ErrorCode.CONFLICT, Inodes.path(c, m.inode()) + ": its writer has changed");
      }
    }
    if (c.lease(m.inode()) != null) {
      contents.releaseLease(m.inode());
    }
    return new Done();
  }

  public MasterReply truncate(long client, Command.Truncate m) {
    if (m.epoch() != 0) {
      leases.require(m.inode(), m.epoch(), client);
    }
    InodeRow file = Inodes.writableFile(c, m.inode());
    FileContents.requireValidSize(m.size(), Inodes.policy(file.attr().policy()));
    if (m.epoch() == 0) {
      new WriteAdmission(c).requireFree(m.inode());
    }
    ContentChange change = ContentChanges.of(m);
    if (StepwiseEdit.startIfLarge(c, file.attr(), change)) {
      return new Done();
    }
    ExtentEdits.apply(c, file, change, List.of(), Map.of());
    return new AttrReply(Inodes.existing(c, m.inode()).attr());
  }
}
