package dev.ashlar.client.internal.level1;

import dev.ashlar.client.internal.session.ClusterLevel;
import dev.ashlar.client.internal.session.CommitSender;
import dev.ashlar.client.internal.session.MasterClient;
import dev.ashlar.client.internal.session.Names;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.FilesCommitted;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import java.util.ArrayList;
import java.util.List;

/** Sends {@link CommitFiles}, translating it into older commands at feature levels 2 and 3. */
record OldCommits(MasterClient masters, ClusterLevel level) implements CommitSender {
  @Override
  public FilesCommitted send(CommitFiles commit, boolean untilDecided) throws AshlarException {
    for (CommitFiles.File file : commit.files()) {
      if (file.name() != null) {
        requireSupported(level, file.name());
      }
    }
    if (level.recentlyAtLeast(FeatureLevel.FILE_COMMITS)) {
      return submit(commit, FilesCommitted.class, untilDecided);
    }
    if (commit.isPack()) {
      PosixReply.SmallFilesCommitted reply =
          submit(smallFiles(commit), PosixReply.SmallFilesCommitted.class, untilDecided);
      return new FilesCommitted(reply.outcomes(), null, reply.next());
    }
    ExtentReply.Committed reply =
        submit(extents(commit), ExtentReply.Committed.class, untilDecided);
    return FilesCommitted.of(reply.attr(), reply.usage(), reply.next());
  }

  private <T extends MasterReply> T submit(Command command, Class<T> reply, boolean untilDecided)
      throws AshlarException {
    return untilDecided
        ? masters.submitUntilDecided(command, reply)
        : masters.submit(command, reply);
  }

  private Command extents(CommitFiles commit) throws AshlarException {
    CommitFiles.File file = commit.files().getFirst();
    CommitFiles.Leased target = (CommitFiles.Leased) file.target();
    CommitFiles.Name name = file.name();
    return new ExtentCommand.CommitExtents(
        commit.inode(),
        commit.epoch(),
        target.baseVersion(),
        commit.parts(),
        commit.chunks(),
        file.edits(),
        file.size(),
        file.modifiedNs(),
        name == null ? Command.Link.NONE : linkOf(level, name),
        target.release(),
        commit.next());
  }

  /** The files are leased and not empty. {@link FixedChunkWrites} writes packs of new files. */
  private static Command smallFiles(CommitFiles commit) {
    List<PosixCommand.SmallContent> files = new ArrayList<>();
    for (CommitFiles.File file : commit.files()) {
      CommitFiles.Leased target = (CommitFiles.Leased) file.target();
      long offset = file.edits().getFirst().chunkOffset();
      files.add(
          new PosixCommand.SmallContent(
              target.inode(),
              target.epoch(),
              offset,
              file.size(),
              file.modifiedNs(),
              target.release()));
    }
    return new PosixCommand.CommitSmallFiles(
        commit.inode(), commit.epoch(), commit.chunks().getFirst(), files, commit.next());
  }

  /** Fails if a name needs a higher level than the cluster has. */
  static void requireSupported(ClusterLevel level, CommitFiles.Name name) throws AshlarException {
    if (!Names.isPlain(name)) {
      level.require(
          FeatureLevel.FILE_COMMITS,
          "A commit with parent directories, extended attributes or a condition");
    }
  }

  static Command.Link linkOf(ClusterLevel level, CommitFiles.Name name) throws AshlarException {
    requireSupported(level, name);
    if (!Names.isPlain(name)) {
      throw new AshlarException(
          ErrorCode.CONFLICT,
          "The cluster was upgraded while "
              + Names.describe(name)
              + " was written: write it again");
    }
    return new Command.Link(
        name.parent(), name.name(), name.condition().equals(CommitFiles.Condition.ANY));
  }
}
