package dev.ashlar.volume.conversion;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeLabel;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeSnapshotRow;
import dev.ashlar.volume.files.VolumeDirectory;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The labels of the files that a transfer or a restore has put into the directory. Their ids are
 * those of the cluster that wrote them.
 *
 * @param byInode by the inodes that the files have here
 */
record Labels(Strays strays, Map<Long, VolumeLabel> byInode) {
  static Labels read(VolumeDirectory directory, Strays strays, List<Attr> storeFiles)
      throws AshlarException {
    Map<Long, VolumeLabel> all = new HashMap<>();
    for (Attr file : Stream.concat(strays.allLogs().stream(), storeFiles.stream()).toList()) {
      Calls.attempt(
          () -> directory.label(file.inode()).ifPresent(label -> all.put(file.inode(), label)),
          ErrorCode.NOT_FOUND,
          ErrorCode.CORRUPT);
    }
    return new Labels(strays, all);
  }

  @Nullable VolumeRow volume(Attr log) {
    return byInode.get(log.inode()) instanceof VolumeLabel label ? label.volume() : null;
  }

  /** The file with its present inode, if its name fits its label. */
  Optional<StoreFileRow> storeFile(MasterReply.Entry entry) {
    return Optional.ofNullable(byInode.get(entry.attr().inode()))
        .map(VolumeLabel::storeFile)
        .filter(file ->
            VolumeFiles.nameOf(file.store(), file.kind(), file.number()).equals(entry.name()))
        .map(file ->
            new StoreFileRow(
                entry.attr().inode(),
                file.store(),
                file.kind(),
                file.number(),
                0,
                file.volumeName()));
  }

  /** The snapshots of a volume. They may still have an earlier name of it. */
  List<MasterReply.Entry> snapshotsOf(VolumeRow volume) {
    return strays.snapshots().values().stream()
        .flatMap(List::stream)
        .filter(entry ->
            byInode.get(entry.attr().inode()) instanceof VolumeLabel label
                && label.snapshot() instanceof VolumeSnapshotRow row
                && row.volume() == volume.id())
        .toList();
  }

  /**
   * @param stores those whose states the labels may name
   */
  StoreCommand.AdoptVolume adopt(VolumeRow labelled, long log, Set<Long> stores) {
    List<VolumeSnapshotRow> snapshots =
        snapshotsOf(labelled).stream()
            .map(entry -> {
              VolumeSnapshotRow row =
                  Objects.requireNonNull(
                      Objects.requireNonNull(byInode.get(entry.attr().inode())).snapshot());
              return new VolumeSnapshotRow(
                  entry.attr().inode(),
                  0,
                  Strays.snapshotName(entry),
                  within(row.content(), stores),
                  row.safety(),
                  row.receipt());
            })
            .toList();
    VolumeRow.Origin origin = labelled.origin();
    long[] own =
        byInode.entrySet().stream()
            .filter(each ->
                each.getValue().storeFile() instanceof StoreFileRow file
                    && file.volume() == labelled.id()
                    && stores.contains(file.store()))
            .mapToLong(Map.Entry::getKey)
            .sorted()
            .toArray();
    return new StoreCommand.AdoptVolume(
        labelled
            .withLog(log, within(labelled.content(), stores))
            .withOrigin(
                origin == null
                    ? null
                    : new VolumeRow.Origin(0, origin.volumeName(), origin.snapshot())),
        snapshots,
        own);
  }

  /** A log whose store is missing cannot be read, and must not pass for one without data. */
  private static LogState within(LogState content, Set<Long> stores) {
    if (Stream.of(content.base(), content.newest())
        .allMatch(base -> base.store() == 0 || stores.contains(base.store()))) {
      return content;
    }
    return LogState.blank(content.newest().epoch() == 0 ? content.volumeBytes() : 0);
  }
}
