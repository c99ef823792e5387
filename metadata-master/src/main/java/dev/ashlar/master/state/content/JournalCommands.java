package dev.ashlar.master.state.content;

import dev.ashlar.master.state.extent.Staging;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.lease.ChangeLog;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.lease.Journals.JournalRow;
import dev.ashlar.master.state.log.JournalLogCommand;
import dev.ashlar.master.state.quota.Quotas;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation.ContentChange;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.JournalReply;
import dev.ashlar.protocol.message.MasterReply;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Applies the commands on {@link Journals}. */
public final class JournalCommands {
  private final Changes c;
  private final LeaseTable leases;

  public JournalCommands(Changes c) {
    this.c = c;
    leases = new LeaseTable(c);
  }

  public MasterReply open(long client, JournalCommand.OpenJournal m) {
    leases.require(m.inode(), m.epoch(), client);
    Attr file = Inodes.file(c, m.inode()).attr();
    ExtentEdits.requireVersion(c, file, m.baseVersion());
    if (Journals.openOf(c, m.inode()) != null
        || c.bytes(Table.WRITER_VERSIONS.key(m.inode())) != null) {
      throw new Refusal(
          ErrorCode.CONFLICT, "inode " + m.inode() + ": commit before opening another journal");
    }
    boolean onSsds = Arrays.stream(m.disks()).mapToObj(c::disk).allMatch(d -> d != null && d.ssd());
    Policy policy = Inodes.policy(file.policy());
    if (m.disks().length > policy.m() + 1
        || m.disks().length < Journals.replicasNeeded(policy, onSsds)) {
      throw new Refusal(
          ErrorCode.CONFLICT,
          "inode " + m.inode() + ": its policy changed while a journal was being placed");
    }
    boolean ssd =
        onSsds && Quotas.haveSpace(c, Inodes.file(c, m.inode()), JournalFormat.MAX_SSD_BYTES);
    Inodes.dropContentXattrs(c, m.inode());
    long id = c.counters().nextChunk();
    c.put(
        Table.JOURNALS.key(id),
        new JournalRow(
            id, m.inode(), m.epoch(), m.group(), m.disks(), c.counters().nextInode(), ssd));
    c.put(Table.OPEN_JOURNALS.key(m.inode()), new Journals.OpenRow(id));
    List<BlockPlace> replicas =
        Arrays.stream(m.disks()).mapToObj(disk -> new BlockPlace("", disk, false)).toList();
    BlockToken unsigned =
        new BlockToken(
            id,
            JournalFormat.VERSION,
            BlockToken.WRITE,
            m.epoch(),
            JournalFormat.GROUP,
            0,
            0,
            new byte[0]);
    return new JournalReply.JournalOpened(
        new ChunkPlace(
            0,
            id,
            JournalFormat.VERSION,
            0,
            0,
            0,
            JournalFormat.GROUP,
            0,
            replicas,
            new int[0],
            unsigned),
        ssd);
  }

  public MasterReply apply(JournalLogCommand command) {
    switch (command) {
      case JournalLogCommand.StageFold m -> {
        JournalRow journal = requireOpen(m.journal());
        return new MasterReply.Allocated(
            new Staging(c)
                .stage(
                    journal.stagingInode(),
                    journal.epoch(),
                    ExtentCommand.Allocation.of(m.policy(), m.slot(), 1, true)
                        .withGroups(new long[] {m.group()})));
      }
      case JournalLogCommand.FinishFold m -> finish(requireOpen(m.journal()), m.content());
      case JournalLogCommand.ForgetJournal m -> {
        JournalRow journal = Journals.find(c, m.journal());
        if (journal != null && !Journals.isOpen(c, journal)) {
          c.delete(Table.JOURNALS.key(m.journal()));
        }
      }
    }
    return new MasterReply.Done();
  }

  private JournalRow requireOpen(long id) {
    JournalRow journal = Journals.find(c, id);
    if (journal == null || !Journals.isOpen(c, journal)) {
      throw new Refusal(ErrorCode.CONFLICT, "Journal " + Long.toHexString(id) + " has ended");
    }
    leases.requireIdle(journal.inode());
    return journal;
  }

  private void finish(JournalRow journal, JournalLogCommand.@Nullable FoldedContent content) {
    InodeRow file = c.inode(journal.inode());
    long writer = Journals.writer(c, journal);
    if (file != null && content != null) {
      if (writer != 0) {
        c.put(
            Table.WRITER_VERSIONS.key(journal.inode()),
            new Journals.WriterVersion(Journals.writtenVersion(c, file.attr())));
      }
      ContentChange change = ContentChanges.of(journal, content);
      if (StepwiseEdit.startIfLarge(c, file.attr(), change)) {
        return;
      }
      ExtentEdits.requireSize(file.attr(), content.size());
      Map<Integer, ChunkRow> chunks =
          new Commits(c).commit(journal.stagingInode(), journal.epoch(), content.chunks());
      ExtentEdits.requireEdits(content.edits(), chunks);
      ExtentEdits.apply(c, file, change, content.edits(), chunks);
      ChangeLog.recordContent(c, writer, journal.inode(), List.of());
    }
    Journals.end(c, journal);
    if (writer == 0) {
      new LeaseTable(c).passOn(journal.inode());
    }
  }
}
