package dev.ashlar.master.state;

import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.snapshot.SnapshotFence;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.TreeCommand;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/** Takes snapshots of several directories and volumes in one log entry, and so at one moment. */
public record SnapshotSets(Changes c, Function<Command, Message> execute) {
  public Message create(TreeCommand.CreateSnapshotSet m) {
    if (m.directories().size() > SiteJob.MAX_DIRECTORIES
        || m.volumes().size() > SiteJob.MAX_MEMBERS / ExtentCommand.Freeze.MAX_FILES) {
      throw new Refusal(ErrorCode.TOO_LARGE, "Too many directories or volumes for one snapshot");
    }
    List<Long> fences = new ArrayList<>();
    boolean waits = false;
    for (TreeCommand.CreateSnapshot each : m.directories()) {
      Inodes.directory(c, each.directory());
      SnapshotFence.Obstacles obstacles = SnapshotFence.obstacles(c, each.directory());
      fences.add(obstacles.fenced());
      waits |= !obstacles.journals().isEmpty();
    }
    for (ExtentCommand.Freeze each : m.volumes()) {
      for (long log : each.sources()) {
        fences.add(log);
        waits |= Journals.openOf(c, log) != null;
      }
    }
    if (waits) {
      // All are fenced, or a new journal could open for each one that ends.
      fences.forEach(inode -> SnapshotFence.raise(c, inode));
      return new ErrorReply( // not a refusal, which would undo the fences
          ErrorCode.RETRY, "The snapshot waits for journals; see 'ashlar journal list'");
    }
    // A directory's snapshot contains none of the rows that the same entry still buffers.
    for (Command part : Stream.concat(m.directories().stream(), m.volumes().stream()).toList()) {
      if (execute.apply(part) instanceof ErrorReply failure) {
        throw new Refusal(failure.code(), failure.detail());
      }
    }
    return new MasterReply.Done();
  }
}
