package dev.ashlar.master.state.level1;

import dev.ashlar.master.state.content.ExtentCommands;
import dev.ashlar.master.state.content.FileCommits;
import dev.ashlar.master.state.content.FileNamer;
import dev.ashlar.master.state.posix.PosixCommands;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation.Kind;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommitFiles.File;
import dev.ashlar.protocol.message.CommitFiles.Leased;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.FilesCommitted;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixCommand;
import java.util.List;
import java.util.Objects;

/** Applies the commits of feature levels 2 and 3 as the {@link CommitFiles} that replaced them. */
record ExtentCommits(Changes c, FileCommits commits) {
  MasterReply commit(ExtentCommand.CommitExtents m) {
    ExtentCommands.requireExtents(c);
    Leased target = new Leased(m.inode(), m.epoch(), m.baseVersion(), m.release());
    File file = new File(target, m.edits(), m.size(), m.modifiedNs(), FileNamer.nameOf(m.link()));
    CommitFiles command =
        new CommitFiles(m.inode(), m.epoch(), m.parts(), m.chunks(), List.of(file), m.next());
    MasterReply reply = commits.commitFile(command, Kind.COMMIT_EXTENTS);
    return reply instanceof FilesCommitted done
        ? new ExtentReply.Committed(done.attr(), Objects.requireNonNull(done.usage()), done.next())
        : reply;
  }

  MasterReply commit(PosixCommand.CommitSmallFiles m) {
    PosixCommands.requireExtents(c);
    List<File> files = m.files().stream().map(file -> file(file, m.chunk().index())).toList();
    return commits.commitPack(
        new CommitFiles(m.inode(), m.epoch(), 0, List.of(m.chunk()), files, m.next()),
        Kind.SMALL_FILE);
  }

  /** Converts a small file. An empty one also gets an edit, so that it is refused as before. */
  private static File file(PosixCommand.SmallContent m, int slot) {
    return new File(
        new Leased(m.inode(), m.epoch(), ExtentCommand.LATEST, m.release()),
        List.of(new ExtentCommand.Edit(0, m.length(), slot, m.offset())),
        m.length(),
        m.modifiedNs(),
        null);
  }
}
