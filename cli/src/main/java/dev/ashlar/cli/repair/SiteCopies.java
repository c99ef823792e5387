package dev.ashlar.cli.repair;

import dev.ashlar.cli.fsck.GoodCopy;
import dev.ashlar.cli.fsck.VolumeLossLocator;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.TreeReply;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Good copies in another cluster: the live file or volume there, and then its snapshots from the
 * newest on. Not thread-safe.
 */
public final class SiteCopies implements GoodCopies {
  private final AshlarFileSystem site;
  private final VolumeLossLocator volumes = new VolumeLossLocator();
  private final String here;
  private final String there;
  private final List<TreeReply.Snapshot> snapshots;

  /**
   * @param here a directory or a volume of the damaged cluster; "/" stands for all of them
   * @param there its name in the other cluster
   */
  public SiteCopies(AshlarFileSystem site, String here, String there) throws AshlarException {
    this.site = site;
    this.here = here;
    this.there = there;
    snapshots = site.snapshots().list(0).reversed();
  }

  @Override
  public List<Opener> ofFile(String path) {
    String rest = GoodCopies.below(here, path);
    if (rest == null) {
      return ofOldVersion(path);
    }
    String live = Paths.normalize(there + rest);
    List<Opener> copies = new ArrayList<>(List.of(() -> open(live)));
    for (TreeReply.Snapshot snapshot : snapshots) {
      String inside = GoodCopies.below(snapshot.path(), live);
      if (inside != null) {
        String root = snapshot.path() + "/" + SnapshotIds.DIRECTORY + "/" + snapshot.name();
        copies.add(() -> open(Paths.normalize(root + inside)));
      }
    }
    return copies;
  }

  /** The old versions of a key are not below its path. */
  private List<Opener> ofOldVersion(String path) {
    String rest = GoodCopies.below(here, OldVersions.livePath(path));
    if (rest == null) {
      return List.of();
    }
    List<String> directories = OldVersions.directories(Paths.normalize(there + rest));
    return List.of(() -> {
      for (String directory : directories) {
        GoodCopy copy = open(directory + "/" + Paths.name(path));
        if (copy != null) {
          return copy;
        }
      }
      return null;
    });
  }

  @Override
  public List<Opener> ofVolume(String name) throws AshlarException {
    String volume = name.split("@", 2)[0];
    if (!(here.equals("/") || here.equals(volume))) {
      return List.of();
    }
    String copy = here.equals("/") ? volume : there;
    String namesake = copy + name.substring(volume.length());
    return volumes.history(site, copy).stream()
        .sorted(Comparator.comparing(state -> !state.equals(namesake)))
        .<Opener>map(state -> () -> volumes.open(site, state))
        .toList();
  }

  private @Nullable GoodCopy open(String path) throws AshlarException {
    FileReader reader =
        Calls.orNull(
            () -> site.reader(path),
            ErrorCode.NOT_FOUND,
            ErrorCode.NOT_DIRECTORY,
            ErrorCode.IS_DIRECTORY);
    return reader == null ? null : of(reader);
  }

  static GoodCopy of(FileReader reader) {
    return new GoodCopy() {
      @Override
      public long size() {
        return reader.size();
      }

      @Override
      public Optional<String> version() {
        return Optional.of(Long.toString(reader.attr().modifiedNs()));
      }

      @Override
      public void read(long offset, ByteBuffer target) throws AshlarException {
        var _ = reader.read(offset, target);
      }

      @Override
      public void close() throws AshlarException {
        reader.close();
      }
    };
  }
}
