package dev.ashlar.volume.keeper;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeReply;
import java.util.List;
import java.util.Set;

/**
 * Removes the parts of a volume's store that nothing refers to any more: {@link FrozenLog} copies,
 * epochs (states of a volume) and lanes (data files).
 */
record GarbageCollector(StoreHandle handle, Sweeper sweeper) {
  /**
   * Call while no log is being absorbed.
   *
   * @param waiting the tokens of frozen logs that are still to be absorbed
   */
  void run(Set<Long> waiting) throws AshlarException {
    if (handle.needs().garbage(handle.listed(), waiting).isEmpty()) {
      return;
    }
    // Only a listing under the lease counts, because another job may have announced an epoch since
    // the round began.
    OpenStore open = handle.open();
    VolumeReply.Store present = open.list();
    StoreReferences.Garbage garbage = handle.needs().garbage(present, waiting);
    // A running sweep may have copies in a lane that the last commit does not count.
    List<StoreFileRow> files =
        garbage.files().stream()
            .filter(file -> file.kind() == StoreFileRow.Kind.LOG || !sweeper.isRunning())
            .toList();
    if (!garbage.epochs().isEmpty() || !garbage.logs().isEmpty()) {
      garbage.logs().forEach(open.store::removeLog);
      open.store.release(garbage.epochs());
      open.store.commit();
      sweeper.noteChange();
    }
    for (StoreFileRow file : files) {
      open.remove(file.inode());
    }
    if (files.stream().anyMatch(file -> file.kind() == StoreFileRow.Kind.LANE)) {
      handle.close();
    }
  }
}
