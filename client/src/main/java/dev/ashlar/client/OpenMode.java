package dev.ashlar.client;

/** What a file is opened for. */
public enum OpenMode {
  READ,
  /** Writing and reading. Takes the lease. */
  WRITE,
  /** As WRITE; kept apart for callers that append whatever the offset. */
  APPEND
}
