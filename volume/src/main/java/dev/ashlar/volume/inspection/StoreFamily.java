package dev.ashlar.volume.inspection;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeLabel;
import dev.ashlar.volume.files.VolumeDirectory;
import dev.ashlar.volume.migration.OldLink;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The files of one store, and the logs that use it, in the directory of the volumes or in a
 * snapshot or a copy of that.
 *
 * @param kind that of the file through which the store was found
 * @param logs the names of volumes and snapshots
 */
public record StoreFamily(StoreFileRow.Kind kind, List<Long> indexInodes, List<String> logs) {
  /** Returns empty unless the entry is a file of a store. */
  public static Optional<StoreFamily> of(VolumeDirectory directory, String file)
      throws AshlarException {
    List<MasterReply.Entry> entries = directory.entries("");
    Map<MasterReply.Entry, StoreFileRow> files = new LinkedHashMap<>();
    for (MasterReply.Entry entry : entries) {
      (entry.name().startsWith(VolumeFiles.STORE_PREFIX)
              ? directory.label(entry.attr().inode()).map(VolumeLabel::storeFile)
              : OldLink.of(entry).map(link -> link.target().row()))
          .ifPresent(row -> files.put(entry, row));
    }
    StoreFileRow found =
        files.entrySet().stream()
            .filter(each -> each.getKey().name().equals(file))
            .map(Map.Entry::getValue)
            .findAny()
            .orElse(null);
    if (found == null) {
      return Optional.empty();
    }
    files.values().removeIf(row -> row.store() != found.store());
    Set<String> linking =
        files.keySet().stream()
            .map(entry -> VolumeFiles.volumeOf(entry.name()))
            .collect(Collectors.toSet());
    List<String> logs = new ArrayList<>();
    for (MasterReply.Entry entry : entries) {
      if (!VolumeFiles.isInternal(entry.name())
          && (linking.contains(VolumeFiles.volumeOf(entry.name()))
              || Calls.orElse(
                      () -> directory.content(entry.attr().inode()),
                      Optional.<LogState>empty(),
                      ErrorCode.NOT_FOUND)
                  .filter(log -> log.newest().store() == found.store())
                  .isPresent())) {
        logs.add(entry.name());
      }
    }
    return Optional.of(
        new StoreFamily(
            found.kind(),
            files.entrySet().stream()
                .filter(each -> each.getValue().kind() == StoreFileRow.Kind.INDEX)
                .map(each -> each.getKey().attr().inode())
                .distinct()
                .toList(),
            logs));
  }
}
