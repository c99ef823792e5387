package dev.ashlar.volume.conversion;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.codec.RecordCodec;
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
import java.util.TreeMap;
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
    for (Attr file :
        Stream.concat(strays.allLogs().stream().map(MasterReply.Entry::attr), storeFiles.stream())
            .toList()) {
      Calls.attempt(
          () -> directory.label(file.inode()).ifPresent(label -> all.put(file.inode(), label)),
          ErrorCode.NOT_FOUND,
          ErrorCode.CORRUPT);
    }
    return new Labels(strays, all);
  }

  @Nullable VolumeRow volume(Attr log) {
    VolumeLabel label = byInode.get(log.inode());
    return label == null ? null : label.volume();
  }

  private @Nullable VolumeSnapshotRow snapshot(MasterReply.Entry entry) {
    VolumeLabel label = byInode.get(entry.attr().inode());
    return label == null ? null : label.snapshot();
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

  boolean namesStore(long file) {
    VolumeLabel label = Objects.requireNonNull(byInode.get(file));
    return Stream.concat(
            Stream.ofNullable(label.volume()).map(VolumeRow::content),
            Stream.ofNullable(label.snapshot()).map(VolumeSnapshotRow::content))
        .anyMatch(content -> content.base().store() != 0 || content.newest().store() != 0);
  }

  /**
   * The snapshots of a volume. They may still have an earlier name of it, but not the name of
   * another volume: the labels of two clusters can have the same id.
   */
  List<MasterReply.Entry> snapshotsOf(VolumeRow volume) {
    return strays.snapshots().entrySet().stream()
        .filter(named ->
            named.getKey().equals(VolumeFiles.nameOf(volume))
                || !strays.logs().containsKey(named.getKey()))
        .flatMap(named -> named.getValue().stream())
        .filter(entry -> {
          VolumeSnapshotRow row = snapshot(entry);
          return row != null && row.volume() == volume.id();
        })
        .toList();
  }

  /** The new rows of those snapshots that have labels, by their inodes. */
  Map<Long, VolumeSnapshotRow> rowsOf(List<MasterReply.Entry> snapshots, Set<Long> stores) {
    Map<Long, VolumeSnapshotRow> rows = new TreeMap<>();
    for (MasterReply.Entry entry : snapshots) {
      long inode = entry.attr().inode();
      VolumeSnapshotRow row = snapshot(entry);
      if (row != null) {
        rows.put(
            inode,
            new VolumeSnapshotRow(
                inode,
                0,
                Strays.snapshotName(entry),
                within(row.content(), stores),
                row.safety(),
                row.receipt()));
      }
    }
    return rows;
  }

  /**
   * @param stores those whose states the labels may name
   */
  StoreCommand.AdoptVolume adopt(VolumeRow labelled, long log, Set<Long> stores) {
    long[] own =
        byInode.entrySet().stream()
            .filter(each -> {
              StoreFileRow file = each.getValue().storeFile();
              return file != null
                  && file.volume() == labelled.id()
                  && stores.contains(file.store());
            })
            .mapToLong(Map.Entry::getKey)
            .sorted()
            .toArray();
    return new StoreCommand.AdoptVolume(
        labelled.withLog(log, within(labelled.content(), stores)),
        List.copyOf(rowsOf(snapshotsOf(labelled), stores).values()),
        own);
  }

  /**
   * Gives the labels of clones the present names of their origins, by which the masters find them.
   * The id in a label leads there only until the origin gets its row.
   */
  void renameOrigins(AshlarFileSystem fs) throws AshlarException {
    Map<Long, String> names = new HashMap<>();
    byInode.values().stream()
        .flatMap(label -> Stream.ofNullable(label.volume()))
        .forEach(volume -> names.put(volume.id(), volume.name()));
    for (Map.Entry<Long, VolumeLabel> label : byInode.entrySet()) {
      VolumeRow clone = label.getValue().volume();
      if (clone == null || clone.origin() == null) {
        continue;
      }
      VolumeRow.Origin origin = clone.origin();
      String name = names.getOrDefault(origin.volume(), origin.volumeName());
      if (!name.equals(origin.volumeName())) {
        VolumeRow renamed =
            clone.withOrigin(new VolumeRow.Origin(origin.volume(), name, origin.snapshot()));
        label.setValue(new VolumeLabel(renamed, null, null));
        fs.setxattr(
            label.getKey(),
            VolumeLabel.ATTRIBUTE,
            RecordCodec.encode(label.getValue()),
            false,
            true);
      }
    }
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
