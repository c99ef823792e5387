package dev.ashlar.client;

/** The access mode of a handle. */
public enum OpenMode {
  /** Reading only. */
  READ,
  /** Writing and reading. Takes the lease. */
  WRITE,
  /** Like WRITE, for callers that always append. */
  APPEND
}
