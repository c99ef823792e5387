package dev.ashlar.volume.files;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommandChannel;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterReply;
import java.util.List;

/** Creates and replaces the snapshot files of volumes. Thread-safe. */
public record FrozenFiles(AshlarFileSystem fs) {
  /** A file, and the name of its frozen copy. */
  public record Source(long inode, String name) {}

  /**
   * Creates a frozen copy of each source, or of none; see {@link ExtentCommand.Freeze}.
   *
   * @return the new files, in the order of their sources
   */
  public List<Attr> freeze(long directory, List<Source> sources) throws AshlarException {
    CommandChannel channel = fs.internal().commandChannel();
    ExtentCommand.Freeze command =
        new ExtentCommand.Freeze(
            directory,
            channel.uid(),
            channel.gid(),
            sources.stream().map(s -> new ExtentCommand.Freeze.File(s.inode, s.name)).toList());
    return channel.submit(command, MasterReply.Entries.class).entries().stream()
        .map(MasterReply.Entry::attr)
        .toList();
  }

  /**
   * Gives a snapshot the content of another file, which the caller then unlinks; see {@link
   * ExtentCommand.ReplaceSnapshot}.
   */
  public void replace(ExtentRequest.Pin snapshot, Inode source, String xattr, byte[] value)
      throws AshlarException {
    var _ =
        fs.internal()
            .commandChannel()
            .submit(
                new ExtentCommand.ReplaceSnapshot(
                    snapshot.inode(),
                    snapshot.version(),
                    source.number(),
                    new CommitFiles.Xattr(xattr, value)),
                MasterReply.AttrReply.class);
  }
}
