package dev.ashlar.client;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.MasterReply;
import java.util.List;

/**
 * Creates and replaces the snapshot files of volumes, for the volume engine. Programs use {@code
 * Volumes} instead. Needs feature level 7. Thread-safe.
 */
public final class FrozenFiles {
  /** A file, and the name of its frozen copy. */
  public record Source(long inode, String name) {}

  private final ClientServices services;

  public FrozenFiles(AshlarFileSystem fs) {
    services = fs.services();
  }

  /**
   * Creates a frozen copy of each source, or of none; see {@link ExtentCommand.Freeze}.
   *
   * @return the new files, in the order of their sources
   */
  public List<Attr> freeze(long directory, List<Source> sources) throws AshlarException {
    services.level().require(FeatureLevel.VOLUME_STORES, "Freezing a file");
    ExtentCommand.Freeze command =
        new ExtentCommand.Freeze(
            directory,
            services.config().uid(),
            services.config().gid(),
            sources.stream().map(s -> new ExtentCommand.Freeze.File(s.inode, s.name)).toList());
    return services.masters().submit(command, MasterReply.Entries.class).entries().stream()
        .map(MasterReply.Entry::attr)
        .toList();
  }

  /**
   * Gives a snapshot the content of another file, which the caller then unlinks; see {@link
   * ExtentCommand.ReplaceSnapshot}.
   */
  public void replace(
      long inode, long expectedVersion, long sourceInode, String xattr, byte[] value)
      throws AshlarException {
    services.level().require(FeatureLevel.VOLUME_STORES, "Replacing a snapshot");
    var _ =
        services
            .masters()
            .change(
                new ExtentCommand.ReplaceSnapshot(
                    inode, expectedVersion, sourceInode, new CommitFiles.Xattr(xattr, value)));
  }
}
