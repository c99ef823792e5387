package dev.ashlar.volume.keeper;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.store.StoreRoot;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.LongStream;

/**
 * Finds out which files and <i>epochs</i> (states of a volume) of one store are garbage.
 *
 * @param logs the volumes of the store, and its snapshots that have yet to be absorbed
 */
record StoreReferences(
    List<Inventory.Log> logs, Collection<VolumeReply.StoreFile> files, StoreRoot root) {
  /** What can be given up. */
  record Garbage(Set<Epoch> epochs, List<StoreRoot.AbsorbedLog> logs, List<StoreFileRow> files) {
    boolean isEmpty() {
      return epochs.isEmpty() && logs.isEmpty() && files.isEmpty();
    }
  }

  /**
   * @param store names the epochs on which logs build
   * @param waiting the tokens of frozen logs that are still to be absorbed
   */
  Garbage garbage(VolumeReply.Store store, Set<Long> waiting) {
    Map<StoreRoot.AbsorbedLog, StoreFileRow> needed = neededLogs();
    Set<Epoch> epochs = new HashSet<>(store.hasUnknownBase() ? Set.of() : root.epochs());
    LongStream.of(store.epochs()).mapToObj(Epoch::new).forEach(epochs::remove);
    needed.keySet().forEach(log -> epochs.remove(log.epoch()));
    return new Garbage(
        epochs,
        root.logs().stream().filter(log -> !needed.containsKey(log)).toList(),
        files.stream()
            .map(VolumeReply.StoreFile::row)
            .filter(file ->
                switch (file.kind()) {
                  case INDEX -> false;
                  case LANE -> !root.hasLane((int) file.number());
                  case LOG -> !needed.containsValue(file) && !waiting.contains(file.number());
                })
            .toList());
  }

  /** The absorbed logs that later logs of their volumes will be compared with, and their files. */
  Map<StoreRoot.AbsorbedLog, StoreFileRow> neededLogs() {
    Map<Long, StoreFileRow> byToken =
        files.stream()
            .map(VolumeReply.StoreFile::row)
            .filter(file -> file.kind() == StoreFileRow.Kind.LOG)
            .collect(Collectors.toMap(StoreFileRow::number, each -> each));
    Map<StoreRoot.AbsorbedLog, StoreFileRow> needed = new LinkedHashMap<>();
    for (StoreRoot.AbsorbedLog absorbed : root.logs()) {
      StoreFileRow file = byToken.get(absorbed.token());
      if (file != null
          && logs.stream()
              .anyMatch(log -> log.volumeId() == file.volume() && mayContinue(absorbed, log))) {
        needed.put(absorbed, file);
      }
    }
    return needed;
  }

  /**
   * Whether a log that has not been absorbed yet may be a later version of an absorbed one. Its
   * writer may have taken the announced base.
   */
  private static boolean mayContinue(StoreRoot.AbsorbedLog absorbed, Inventory.Log log) {
    return (!log.isSnapshot || log.failure == null)
        && log.file.size() >= absorbed.blocks() * BLOCK_BYTES
        && (absorbed.baseLike(log.base()).isPresent()
            || absorbed.baseLike(LogBase.of(log.content.newest())).isPresent());
  }
}
