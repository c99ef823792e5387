package dev.ashlar.volume.attachment;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.files.Inode;
import dev.ashlar.volume.files.LogExtents;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.files.StoreName;
import dev.ashlar.volume.migration.OldClones;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Finds out how much of one volume's log other files share. A copy of shared blocks would take
 * space until all of these files are gone.
 */
public record SharedLog(Catalog catalog, long inode) {
  /** How much of the log clones may share: raised by cloning, and lowered once they are gone. */
  private static final String CLONED_BYTES = "system.volume.cloned-bytes";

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
  public Bounds bounds(VolumeRef name, boolean confirm) throws AshlarException {
    // The snapshots come first: one may be cloned and removed meanwhile.
    List<MasterReply.Entry> entries = catalog.entries(name + "@");
    long snapshots = snapshotBytes(entries);
    // A rollback could bring back shared segments that this log no longer has.
    long cloned = snapshots == 0 ? confirmedBytes(confirm) : clonedBytes();
    long shared = Math.max(Math.max(cloned, snapshots), catalog.frozenLogBytes(inode));
    // Without stores, nothing else would ever clean what each new snapshot takes over.
    boolean absorbs = snapshots > 0 && catalog.hasStores();
    return new Bounds(shared, absorbs ? Math.max(cloned, snapshots) : cloned);
  }

  /** The longest log that was taken from this one, and has not been replaced by a stub. */
  private static long snapshotBytes(List<MasterReply.Entry> entries) {
    return entries.stream()
        .filter(entry -> StoreName.parse(entry.name()).filter(StoreName::isLinked).isEmpty())
        .mapToLong(entry -> entry.attr().size())
        .filter(bytes -> !LogHead.isStub(bytes))
        .max()
        .orElse(0);
  }

  /** Searches the whole log if it has no record, because a clone may have left none. */
  private long confirmedBytes(boolean again) throws AshlarException {
    Optional<String> record = catalog.attribute(inode, CLONED_BYTES);
    long limit =
        record.isPresent() ? Long.parseLong(record.get()) : catalog.fs.getattr(inode).size();
    long confirmed = again || record.isEmpty() ? endOfShared(limit) : limit;
    if (confirmed == limit && record.isPresent()) {
      return limit;
    }
    if (!catalog.attribute(inode, CLONED_BYTES).equals(record)) {
      return Math.max(limit, clonedBytes()); // it has been cloned meanwhile
    }
    Calls.attempt(
        () -> catalog.setAttribute(inode, CLONED_BYTES, Long.toString(confirmed)),
        ErrorCode.NO_SPACE);
    return confirmed;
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

  private long clonedBytes() throws AshlarException {
    Optional<String> bytes = catalog.attribute(inode, CLONED_BYTES);
    return bytes.isPresent() ? Long.parseLong(bytes.get()) : originBytes();
  }

  private long originBytes() throws AshlarException {
    Optional<String> bytes = catalog.attribute(inode, Catalog.ORIGIN_BYTES);
    return bytes.isPresent()
        ? Long.parseLong(bytes.get())
        : OldClones.recordOriginBytes(catalog, inode);
  }

  /** Records that a clone shares the beginning of this log, whatever becomes of its origin. */
  public void noteCloned(long bytes) throws AshlarException {
    if (bytes > clonedBytes()) {
      catalog.setAttribute(inode, CLONED_BYTES, Long.toString(bytes));
    }
  }

  /**
   * Records the clones that no volume command has made, as those of 'ashlar cp'. Snapshots would
   * hide them.
   */
  public void findClones(VolumeRef name, long logBytes) throws AshlarException {
    if (catalog.entries(name + "@").isEmpty() && catalog.frozenLogBytes(inode) == 0) {
      noteCloned(endOfShared(logBytes));
    }
  }

  /** Gives these records to a log that replaces this one. */
  public void passOn(long successor) throws AshlarException {
    catalog.copyAttributes(inode, successor, List.of(Catalog.ORIGIN_BYTES, CLONED_BYTES));
  }
}
