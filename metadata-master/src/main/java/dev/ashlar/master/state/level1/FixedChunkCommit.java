package dev.ashlar.master.state.level1;

import dev.ashlar.master.state.content.Commits;
import dev.ashlar.master.state.content.Commits.Accepted;
import dev.ashlar.master.state.content.ContentChanges;
import dev.ashlar.master.state.content.FileContents;
import dev.ashlar.master.state.content.FileNamer;
import dev.ashlar.master.state.content.LeaseTable;
import dev.ashlar.master.state.content.Staging;
import dev.ashlar.master.state.content.StepwiseEdit;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.tree.Quotas;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles.Name;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.AttrReply;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.NullMarked;

/** Applies {@link Command.Commit}, which publishes chunks at fixed indexes of one file. */
@NullMarked
record FixedChunkCommit(
    Changes c, LeaseTable leases, FileContents contents, Commits commits, FileNamer namer) {
  MasterReply apply(long client, Command.Commit m) {
    leases.require(m.inode(), m.epoch(), client);
    InodeRow file = Inodes.file(c, m.inode());
    Policy policy = LeaseTable.writerPolicy(c, file.attr());
    FileContents.requireValidSize(m.size(), policy);
    Name name = FileNamer.nameOf(m.link());
    if (Quotas.any(c)) {
      namer.check(file, name, m.release());
      namer.checkQuota(file, name, () -> ContentChanges.of(m, policy).last().edits(), m.size());
    }
    if (c.has(FeatureLevel.ENTRY_BUDGET)
        && StepwiseEdit.startIfLarge(c, file.attr(), ContentChanges.of(m, policy))) {
      namer.check(file, name, m.release());
      return new MasterReply.Done();
    }
    List<Accepted> accepted = check(m, policy);
    namer.check(file, name, m.release());

    for (Accepted a : accepted) {
      Staging.removeStaged(c, m.inode(), a.index(), a.staged());
      ContentFormat.of(c, contents).publish(file.attr(), a);
    }
    contents.resize(file, m.size(), m.modifiedNs());
    return new AttrReply(namer.finish(m.inode(), name, m.release()));
  }

  private List<Accepted> check(Command.Commit m, Policy policy) {
    List<Accepted> accepted = new ArrayList<>();
    Set<Integer> seen = new HashSet<>();
    for (CommittedChunk chunk : m.chunks()) {
      if (!seen.add(chunk.index())) {
        throw new Refusal(
            ErrorCode.INVALID, "Chunk " + chunk.index() + " is named twice in one commit");
      }
      accepted.add(commits.check(m.inode(), m.epoch(), m.size(), policy, chunk));
    }
    return accepted;
  }
}
