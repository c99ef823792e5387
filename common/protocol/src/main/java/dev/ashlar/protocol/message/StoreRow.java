package dev.ashlar.protocol.message;

/** The store of a family of volumes and snapshots. Fields may only be appended. */
public record StoreRow(long id, State state) {
  /** Only a store that is ready is maintained. The order is the stored format: append only. */
  public enum State {
    READY,
    /** Its files are being copied for a draft. */
    COPYING,
    /** Its volumes are getting rows from the labels of their files. */
    FROM_LABELS,
    /** Its volumes are getting rows from the links of an earlier release. */
    FROM_LINKS
  }
}
