package dev.ashlar.volume.conversion;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.migration.OldLink;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * The entries of the volumes' directory that have no row, sorted by what they seem to be.
 *
 * @param logs by name, the entries without {@code @}
 * @param snapshots by the name of their volume
 * @param links by the name of their volume, including those to files with a row
 * @param storeFiles those with the names that the masters give them
 * @param leftovers the temporary files of commands and of the job
 */
record Strays(
    Map<String, Attr> logs,
    Map<String, List<MasterReply.Entry>> snapshots,
    Map<String, List<OldLink>> links,
    List<MasterReply.Entry> storeFiles,
    List<MasterReply.Entry> leftovers) {
  static Strays list(
      Catalog catalog, List<VolumeReply.Volume> volumes, List<VolumeReply.Store> stores)
      throws AshlarException {
    List<MasterReply.Entry> entries = catalog.entries("");
    Set<Long> known = new HashSet<>();
    stores.forEach(store -> store.files().forEach(file -> known.add(file.row().inode())));
    for (VolumeReply.Volume volume : volumes) {
      known.add(volume.row().log());
      catalog.snapshotsOf(volume.row().id()).forEach(snapshot -> known.add(snapshot.row().id()));
    }
    Strays strays =
        new Strays(
            new TreeMap<>(),
            new TreeMap<>(),
            new TreeMap<>(),
            new ArrayList<>(),
            new ArrayList<>());
    for (MasterReply.Entry entry : entries) {
      String name = entry.name();
      OldLink link = OldLink.of(entry).orElse(null);
      if (link != null) {
        strays.links.computeIfAbsent(link.volume(), _ -> new ArrayList<>()).add(link);
      } else if (!known.contains(entry.attr().inode())) {
        strays.add(name, entry);
      }
    }
    return strays;
  }

  private void add(String name, MasterReply.Entry entry) {
    if (name.startsWith(VolumeFiles.TEMPORARY_PREFIX)
        || VolumeFiles.isReserved(name)
        || name.endsWith("@" + ReceiveMarker.NAME)) {
      leftovers.add(entry);
    } else if (name.startsWith(VolumeFiles.STORE_PREFIX)) {
      storeFiles.add(entry);
    } else if (VolumeFiles.isLive(name)) {
      logs.put(name, entry.attr());
    } else if (entry.attr().nodeType() == NodeType.FILE
        && SnapshotNames.isValid(snapshotName(entry))) {
      snapshots.computeIfAbsent(VolumeFiles.volumeOf(name), _ -> new ArrayList<>()).add(entry);
    }
  }

  static String snapshotName(MasterReply.Entry entry) {
    return entry.name().substring(entry.name().indexOf('@') + 1);
  }

  List<MasterReply.Entry> snapshotsOf(String volume) {
    return snapshots.getOrDefault(volume, List.of());
  }

  List<OldLink> linksOf(String volume) {
    return links.getOrDefault(volume, List.of());
  }

  /** The files of volumes, of snapshots and of unfinished commands. */
  List<MasterReply.Entry> allLogs() {
    return Stream.of(
            logs.entrySet().stream()
                .map(log -> new MasterReply.Entry(log.getKey(), log.getValue())),
            snapshots.values().stream().flatMap(List::stream),
            leftovers.stream())
        .flatMap(Function.identity())
        .filter(entry -> entry.attr().nodeType() == NodeType.FILE)
        .toList();
  }

  /** The lowest inode among the files of a volume and its snapshots. */
  long birthOf(String volume) {
    return Stream.concat(
            Stream.ofNullable(logs.get(volume)),
            snapshotsOf(volume).stream().map(MasterReply.Entry::attr))
        .mapToLong(Attr::inode)
        .min()
        .orElse(Long.MAX_VALUE);
  }
}
