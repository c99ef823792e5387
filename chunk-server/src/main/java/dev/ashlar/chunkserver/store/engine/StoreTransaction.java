package dev.ashlar.chunkserver.store.engine;

import static java.util.Objects.requireNonNull;

import dev.ashlar.chunkserver.store.engine.StoreState.Retired;
import dev.ashlar.chunkserver.store.index.BlockIndex;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.chunkserver.store.log.Extent;
import dev.ashlar.chunkserver.store.log.LogAddress;
import dev.ashlar.protocol.internal.errors.Invariant;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * The changes to a store since its last sync. {@link #sync} makes them take effect in a fixed
 * order: it syncs the log, commits the index, invalidates the row cache, and only then retires dead
 * bytes. So the index never refers to unsynced or reclaimed bytes. Disk's thread only.
 */
final class StoreTransaction {
  private final StoreState state;
  private final BlockLog log;
  private final BlockIndex index;
  private final List<Runnable> afterCommit = new ArrayList<>();

  /** The end of the log at the last commit. */
  private long indexed;

  private boolean changed;
  private boolean fenceRaised;

  /** Whether a row that readers may have cached was changed or removed. */
  private boolean outdated;

  /** Starts on a recovered store, whose index covers the whole log. */
  StoreTransaction(StoreState state) {
    this.state = state;
    this.log = state.log;
    this.index = state.index;
    indexed = log.tail();
  }

  /** Adds the row of a newly sealed block. */
  void insert(BlockRow row) throws IOException {
    index.put(row);
    state.space.sealed(row, 1);
    changed = true;
  }

  /** Replaces the row of a block that was sealed again. */
  void replace(BlockRow row) throws IOException {
    state.space.sealed(requireNonNull(index.row(index.pending(), row.key())), -1);
    index.put(row);
    state.space.sealed(row, 1);
    changed = true;
    outdated = true;
  }

  /** Removes the row of a deleted block and frees its unshared bytes. */
  void remove(BlockRow row) throws IOException {
    BlockRow current = index.row(index.pending(), row.key());
    if (current == null) {
      return;
    }
    Invariant.check(
        current.extents().equals(row.extents()),
        () ->
            "%s is to be freed at %s, but has moved to %s"
                .formatted(row.key(), row.extents(), current.extents()));
    index.remove(row);
    changed = true;
    outdated = true;
    state.space.sealed(row, -1);
    free(state.unshared(row.key(), row.extents()));
    afterCommit.add(() -> state.totals.remove(row));
  }

  /** Records that the index was changed directly and needs a commit. */
  void markChanged() {
    changed = true;
  }

  /** Like {@link #markChanged}, but nothing waits for this change, so it asks for no sync. */
  void markFenceRaised() {
    fenceRaised = true;
  }

  void onCommit(Runnable action) {
    afterCommit.add(action);
  }

  /** Frees bytes or a segment after the next commit, once the current readers are done. */
  void retire(Retired item) {
    long needed = log.tail(); // the copies and tombstones that make the item garbage end here
    afterCommit.add(() -> {
      Invariant.check(
          log.synced() >= needed && indexed >= needed,
          () ->
              "Space is to be freed before the log is synced and indexed up to "
                  + LogAddress.text(needed));
      state.epochs.retire(item);
    });
  }

  /** Counts extents as dead and retires them. */
  void free(List<Extent> extents) {
    for (Extent e : extents) {
      state.space.live(e, -1);
    }
    if (!extents.isEmpty()) {
      retire(new Retired.Bytes(extents));
    }
  }

  /** Whether any change is waiting for {@link #sync}. */
  boolean unsynced() {
    return changed || !afterCommit.isEmpty();
  }

  /** Makes all changes durable and visible, with one log sync and one index commit. */
  void sync() throws IOException {
    log.sync();
    if (log.tail() != indexed || changed || fenceRaised) {
      if (log.tail() > 0) {
        index.position(log.tail());
      }
      index.commit();
      indexed = log.tail();
      changed = false;
      fenceRaised = false;
    }
    if (outdated) {
      state.rowCache.invalidate(); // must precede retiring the old bytes below
      outdated = false;
    }
    List<Runnable> effects = List.copyOf(afterCommit);
    afterCommit.clear();
    effects.forEach(Runnable::run);
  }
}
