package dev.ashlar.master.state.content;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.ashlar.master.state.bucket.ObjectLocks;
import dev.ashlar.master.state.extent.ExtentEditor;
import dev.ashlar.master.state.extent.Staging;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.protection.ProtectionGuard;
import dev.ashlar.master.state.protection.StoreGuard;
import dev.ashlar.master.state.quota.PendingCharges;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.ExtentRows.PendingEdits;
import dev.ashlar.master.state.table.ExtentRows.WriterPolicy;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.names.OutgrownPolicies;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.AllocateChunks;
import dev.ashlar.protocol.message.ExtentCommand.CloneRange;
import dev.ashlar.protocol.message.ExtentCommand.CommitExtents;
import dev.ashlar.protocol.message.ExtentCommand.Relocate;
import dev.ashlar.protocol.message.ExtentCommand.SetFilePolicy;
import dev.ashlar.protocol.message.ExtentCommand.StageEdits;
import dev.ashlar.protocol.message.ExtentReply.Relocated;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ObjectCommand;
import java.util.Map;

/** Validates and applies {@link ExtentCommand}s. */
public final class ExtentCommands {
  private final Changes c;
  private final LeaseTable leases;
  private final Staging staging;
  private final Commits commits;

  public ExtentCommands(Changes c) {
    this.c = c;
    leases = new LeaseTable(c);
    staging = new Staging(c);
    commits = new Commits(c);
  }

  public MasterReply apply(long client, ExtentCommand command) {
    return switch (command) {
      case ExtentCommand.KeepPart m -> new Parts(c).keep(client, m);
      case ExtentCommand.ResumePart m -> new Parts(c).resume(client, m);
      case AllocateChunks m -> allocate(client, m);
      case StageEdits m -> stageEdits(client, m);
      case CloneRange m -> new Cloning(c, m).apply(client);
      case Relocate m -> relocate(client, m);
      case SetFilePolicy m -> setPolicy(m, c.nowNs());
      case ExtentCommand.Transition m ->
          setPolicy(m.change(), 0); // the ctime is its age for the lifecycle
      case CommitExtents _,
          ExtentCommand.Freeze _,
          ExtentCommand.ReplaceSnapshot _,
          ExtentCommand.UnlinkStoreFiles _ ->
          throw new IllegalArgumentException("This command is applied elsewhere");
    };
  }

  private MasterReply allocate(long client, AllocateChunks m) {
    leases.requireHeld(m.inode(), m.epoch(), client);
    ExtentEdits.requireCount(
        m.discardSlots().length, c.limit(ExtentCommand.MAX_CHUNKS), "discarded chunks");
    for (int slot : m.discardSlots()) {
      staging.discard(m.inode(), slot);
    }
    // Near a quota, each chunk needs a request of its own, which renews the reservation.
    boolean near = new PendingCharges(c).reserve(m);
    return new MasterReply.Allocated(
        staging.stage(m.inode(), m.epoch(), near ? first(m.allocation()) : m.allocation()));
  }

  private static ExtentCommand.Allocation first(ExtentCommand.Allocation a) {
    return a.count() > 1 && a.groups().length == a.count()
        ? ExtentCommand.Allocation.of(a.policy(), a.firstSlot(), 1, a.useReserve())
            .withGroups(new long[] {a.groups()[0]})
        : a;
  }

  private MasterReply stageEdits(long client, StageEdits m) {
    leases.require(m.inode(), m.epoch(), client);
    ExtentEdits.requireCount(m.part(), ExtentEdits.MAX_PARTS - 1, "earlier parts of a commit");
    ExtentEdits.requireCommandSize(m.chunks(), m.edits());
    c.put(Table.PENDING_EDITS.key(m.inode(), m.part()), new PendingEdits(m.chunks(), m.edits()));
    return new MasterReply.Done();
  }

  private MasterReply relocate(long client, Relocate m) {
    leases.require(m.inode(), m.epoch(), client);
    ExtentEdits.requireCommandSize(m.chunks(), m.moves());
    Map<Integer, ChunkRow> chunks = commits.commit(m.inode(), m.epoch(), m.chunks());
    m.moves()
        .forEach(move ->
            ExtentEdits.requireInside(
                ExtentEdits.lengths(chunks), move.slot(), move.toOffset(), move.length()));
    return new Relocated(Relocation.apply(c, chunks, m.moves()));
  }

  /**
   * The version rises because the readers of release 0.1.0 decoded a whole version with a single
   * policy.
   */
  private MasterReply setPolicy(SetFilePolicy m, long nowNs) {
    InodeRow file = Inodes.file(c, m.inode());
    Attr old = file.attr();
    String policy = Inodes.requestedPolicy(c, m.policy()).toString();
    if (old.nodeType().isSpecial() || !noteChoice(m, old) || policy.equals(old.policy())) {
      return new MasterReply.AttrReply(old);
    }
    leases.requireIdle(m.inode());
    if (Inodes.policy(policy).m() < Inodes.policy(old.policy()).m()) {
      ProtectionGuard.requireLowerParityAllowed(c, m.inode());
      ObjectLocks.requireUnlocked(c, m.inode());
      new StoreGuard(c).requireWritable(m.inode());
    }
    if (c.lease(m.inode()) != null) {
      c.put(
          Table.WRITER_POLICIES.key(m.inode()),
          new WriterPolicy(LeaseTable.writerPolicy(c, old).toString()));
    }
    ExtentEditor.keepContent(c, m.inode());
    byte[] contentVersion = Inodes.xattrKey(m.inode(), ObjectCommand.CONTENT_VERSION);
    if (c.bytes(contentVersion) == null) {
      c.put(contentVersion, Long.toString(old.version()).getBytes(US_ASCII));
    }
    Attr attr = Inodes.policy(old, policy, nowNs);
    attr = Attrs.content(attr, old.size(), old.version() + 1, old.modifiedNs(), attr.changedNs());
    c.putAttr(file, attr);
    return new MasterReply.AttrReply(attr);
  }

  /** Records a choice. Returns false for a change of the default that does not concern the file. */
  private boolean noteChoice(SetFilePolicy m, Attr file) {
    if (!c.has(FeatureLevel.CHOSEN_POLICIES)) {
      return true;
    }
    byte[] chosen = Inodes.xattrKey(m.inode(), OutgrownPolicies.CHOSEN_XATTR);
    if (!m.outgrown().isEmpty()) {
      return file.policy().equals(m.outgrown())
          && c.bytes(chosen) == null
          && m.policy().equals(c.cluster().policy());
    }
    c.put(chosen, new byte[] {1});
    return true;
  }
}
