package dev.ashlar.replication.previous;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Paths;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.ChangeSink;
import dev.ashlar.client.transfer.ChangeSource;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.VolumeLabel;
import java.io.IOException;
import java.util.List;

/**
 * Keeps converted volumes out of the volumes' directory of a site that is still at the level of
 * 0.7.0, which could not read them. In any other directory, they are only files.
 *
 * @param path the directory that receives a transfer
 */
public record LabelCheck(AshlarFileSystem copy, String path) {
  private static final int PAGE_ENTRIES = 200;

  private boolean applies() throws AshlarException {
    return List.of("/", VolumeFiles.DIRECTORY).contains(Paths.normalize(path))
        && PreviousRelease.lacksVolumeRows(copy);
  }

  /**
   * Fails before a transfer that would deliver such volumes.
   *
   * @param tree the top of the snapshot that is to be sent
   */
  public void requireReadable(AshlarFileSystem source, long tree) throws AshlarException {
    Attr volumes =
        applies() && !PreviousRelease.lacksVolumeRows(source)
            ? Subtrees.find(
                source, tree, Paths.normalize(path).equals("/") ? VolumeFiles.DIRECTORY : "/")
            : null;
    if (volumes != null && volumes.isDirectory()) {
      MasterReply.Entries page;
      String after = "";
      do {
        page = source.readdir(volumes.inode(), after, PAGE_ENTRIES);
        for (MasterReply.Entry entry : page.entries()) {
          if (source.listxattrs(entry.attr().inode()).contains(VolumeLabel.ATTRIBUTE)) {
            throw refusal();
          }
          after = entry.name();
        }
      } while (page.more());
    }
  }

  /** A stream does not tell where it is from, so the result fails at the first label. */
  public ChangeSource checked(ChangeSource stream) throws AshlarException {
    return applies() ? new CheckedStream(stream) : stream;
  }

  private static AshlarException refusal() {
    return new AshlarException(
        ErrorCode.UNSUPPORTED_VERSION,
        "The receiving cluster is at feature level "
            + FeatureLevel.PREVIOUS
            + ", and could not read the volumes in "
            + VolumeFiles.DIRECTORY
            + " of an upgraded one: run 'ashlar upgrade' there first");
  }

  private record CheckedStream(ChangeSource stream) implements ChangeSource {
    @Override
    public Change.Header header() {
      return stream.header();
    }

    @Override
    public void transferTo(ChangeSink sink) throws IOException {
      stream.transferTo(change -> {
        Change.Metadata metadata =
            switch (change) {
              case Change.Create m -> m.metadata();
              case Change.Update m -> m.metadata();
              default -> null;
            };
        if (metadata != null
            && metadata.xattrs().stream()
                .anyMatch(xattr -> xattr.name().equals(VolumeLabel.ATTRIBUTE))) {
          throw refusal();
        }
        sink.accept(change);
      });
    }

    @Override
    public void preview(ChangeSink sink) throws IOException {
      stream.preview(sink);
    }
  }
}
