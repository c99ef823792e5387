package dev.ashlar.master.state.cluster;

import dev.ashlar.master.state.catalog.VolumePaths;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The directories in which an admin has accepted files without redundancy, with {@code ashlar
 * acknowledge NO_REDUNDANCY}. Valid for one transaction.
 */
public record AcknowledgedTrees(Tables t, List<String> paths) {
  /** The part of a path that leads into a snapshot. */
  public static final Pattern SNAPSHOT =
      Pattern.compile("/" + Pattern.quote(SnapshotIds.DIRECTORY) + "/[^/]+");

  private static final int EXAMINED_LINKS = 64;

  public static AcknowledgedTrees of(Tables t) {
    return new AcknowledgedTrees(
        t,
        new AlertTables(t)
            .acknowledgements().stream()
                .filter(each -> each.code().equals(Acknowledgement.NO_REDUNDANCY))
                .map(Acknowledgement::path)
                .toList());
  }

  /** A path of the file that lies outside these trees. */
  public Optional<String> exposedPath(long inode) {
    return Stream.concat(
            new VolumePaths(t).of(inode),
            t.keys(Table.LINKS.key(inode), EXAMINED_LINKS).stream()
                .map(link -> Inodes.path(t, Keys.number(link, 1), Keys.name(link, 2))))
        .filter(this::isExposed)
        .findFirst();
  }

  /**
   * A file without a path is being written or deleted. A tree includes its states in snapshots, and
   * a volume its snapshots.
   */
  private boolean isExposed(String path) {
    String live =
        path.startsWith(VolumeFiles.DIRECTORY + "/")
            ? VolumeFiles.volumeOf(path)
            : SNAPSHOT.matcher(path).replaceFirst("");
    return (path.startsWith("/") || path.startsWith("..."))
        && paths.stream()
            .map(tree -> tree.equals("/") ? "" : tree + "/")
            .noneMatch(
                prefix -> (path + "/").startsWith(prefix) || (live + "/").startsWith(prefix));
  }
}
