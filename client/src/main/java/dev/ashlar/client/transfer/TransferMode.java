package dev.ashlar.client.transfer;

/** The kinds of transfer. */
public enum TransferMode {
  /** Deletes nothing before the end, so that it can be undone exactly. */
  RECEIVE,
  /** Repeats a {@link #RECEIVE}, and skips what that has done. */
  RESUME,
  /** Deletes files at once, because their snapshot keeps them. Policies are restored too. */
  REVERT,
  /** Like {@link #REVERT}, but buckets keep their settings and their old versions. */
  RESTORE;

  boolean isLocal() {
    return this == REVERT || this == RESTORE;
  }
}
