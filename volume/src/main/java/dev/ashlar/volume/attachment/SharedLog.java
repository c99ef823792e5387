package dev.ashlar.volume.attachment;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.LogStatus;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.files.Inode;
import dev.ashlar.volume.files.LogExtents;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongPredicate;

/**
 * Finds out how much of one volume's log other files share. A copy of shared blocks would take
 * space until all of these files are gone.
 */
public record SharedLog(Catalog catalog, long inode) {
  private static final long FIRST_WINDOW_BYTES = 32 << 20;

  /**
   * @param sharedBytes the part of the log that other files may share
   * @param keptBytes the part of that which is expected to stay shared
   */
  public record Bounds(long sharedBytes, long keptBytes) {
    public static final Bounds UNKNOWN = new Bounds(Long.MAX_VALUE, Long.MAX_VALUE);

    public void applyTo(Volume volume) throws AshlarException {
      volume.setSharedLogBytes(sharedBytes);
      volume.setClonedLogBytes(keptBytes);
    }
  }

  /**
   * @param confirm whether to ask the masters what clones still share, which can take seconds
   */
  public Bounds bounds(LogStatus status, boolean confirm) throws AshlarException {
    long cloned = status.clonedBytes();
    if (confirm && status.frozenBytes() == 0) {
      cloned = endOfShared(cloned);
      if (cloned < status.clonedBytes()) {
        record(cloned, present -> present == status.clonedBytes());
      }
    }
    long withSnapshots = Math.max(cloned, status.frozenBytes());
    // Unless they are absorbed, nothing else would ever clean what each new snapshot takes over.
    return new Bounds(
        Math.max(withSnapshots, catalog.frozenLogBytes(inode)),
        status.absorbs() ? withSnapshots : cloned);
  }

  /** Searches backwards for the last byte that another file has too. */
  private long endOfShared(long limit) throws AshlarException {
    AtomicLong end = new AtomicLong();
    for (long to = limit, window = FIRST_WINDOW_BYTES; to > 0 && end.get() == 0; window *= 2) {
      long from = Math.max(0, to - window);
      LogExtents.forEach(
          catalog.fs,
          new Inode(inode),
          from,
          to,
          (extent, chunk) -> end.set(chunk.shared() ? extent.end() : end.get()));
      to = from;
    }
    return Math.min(limit, end.get());
  }

  /** Records that another volume shares the beginning of this log. */
  public void noteCloned(long bytes) throws AshlarException {
    record(bytes, present -> present < bytes);
  }

  /** The record only guides the cleaner, so no refusal is a failure. */
  private void record(long bytes, LongPredicate replaces) throws AshlarException {
    VolumeRow row = catalog.row(inode).map(VolumeReply.Volume::row).orElse(null);
    if (row != null && replaces.test(row.content().sharedBytes())) {
      Calls.attempt(
          () -> catalog.change(new VolumeCommand.NoteSharing(row.id(), inode, bytes)),
          ErrorCode.CONFLICT,
          ErrorCode.PERMISSION,
          ErrorCode.NO_SPACE);
    }
  }

  /**
   * Records the clones that no volume command has made, as those of 'ashlar cp'. Snapshots would
   * hide them.
   */
  public void findClones(LogStatus status, long logBytes) throws AshlarException {
    if (status.frozenBytes() == 0 && catalog.frozenLogBytes(inode) == 0) {
      noteCloned(endOfShared(logBytes));
    }
  }
}
