package dev.ashlar.master.state.catalog;

import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeSnapshotRow;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Gives files the paths by which users know their data: a file of a store stands for the volumes
 * and snapshots that can have blocks in it. Valid for one transaction.
 */
public record VolumePaths(Tables t) {
  /** A larger family is reported with its oldest members. */
  private static final int MAX_MEMBERS = 4_096;

  /** One of the paths of a file. */
  public String example(long inode) {
    return of(inode).findFirst().orElse("(unused blocks of volumes)");
  }

  /** The paths of a file. It has none if it belongs to a store, and nothing builds on it. */
  public Stream<String> of(long inode) {
    VolumeTable volumes = new VolumeTable(t);
    StoreTable stores = new StoreTable(t);
    StoreFileRow file = stores.file(inode);
    if (file == null) {
      VolumeRow volume = volumes.ofFile(inode);
      return Stream.of(
          volume != null ? path(volume, volumes.snapshot(inode)) : Inodes.path(t, inode));
    }
    if (file.kind() == StoreFileRow.Kind.LOG) {
      return Optional.ofNullable(volumes.find(file.volume())).stream()
          .map(volume -> path(volume, null));
    }
    return LongStream.of(stores.members(file.store(), MAX_MEMBERS))
        .mapToObj(volumes::find)
        .filter(Objects::nonNull)
        .flatMap(volume -> users(volume, file));
  }

  private Stream<String> users(VolumeRow volume, StoreFileRow file) {
    return Stream.concat(
        Stream.of(path(volume, null)).filter(_ -> uses(volume.content(), file)),
        new VolumeTable(t)
            .snapshots(volume.id(), 0, MAX_MEMBERS).stream()
                .filter(snapshot -> uses(snapshot.content(), file))
                .map(snapshot -> path(volume, snapshot)));
  }

  private static boolean uses(LogState log, StoreFileRow file) {
    return log.newest().store() == file.store()
        && (log.baseUnknown()
            || (file.kind() == StoreFileRow.Kind.INDEX
                ? log.newest().epoch() != 0
                : IntStream.of(log.lanes()).anyMatch(lane -> lane == file.number())));
  }

  private static String path(VolumeRow volume, @Nullable VolumeSnapshotRow snapshot) {
    String name = volume.name() + (snapshot == null ? "" : "@" + snapshot.name());
    return switch (volume.state()) {
      case LIVE -> VolumeFiles.DIRECTORY + "/" + name;
      case DRAFT -> "(unfinished volume " + name + ")";
      case REMOVED, DELETING -> "(removed volume " + name + ")";
    };
  }
}
