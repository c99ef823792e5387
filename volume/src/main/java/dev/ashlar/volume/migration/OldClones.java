package dev.ashlar.volume.migration;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.catalog.Catalog;

/** Completes the clones that an earlier release has made or rolled back without a full record. */
public final class OldClones {
  private OldClones() {}

  /**
   * Records and returns how much a log without {@link Catalog#ORIGIN_BYTES} may share with its
   * origin: all of it if it is a clone, and otherwise nothing.
   */
  public static long recordOriginBytes(Catalog catalog, long inode) throws AshlarException {
    if (catalog.attribute(inode, Catalog.ORIGIN).isEmpty()) {
      return 0;
    }
    long bytes = catalog.fs.getattr(inode).size();
    catalog.setAttribute(inode, Catalog.ORIGIN_BYTES, Long.toString(bytes));
    return bytes;
  }
}
