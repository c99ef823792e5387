package dev.ashlar.chunkserver.drive;

/** The kind of a physical drive, as the kernel reports it. */
public enum Medium {
  /** A virtual disk, whose report means nothing, or drives of several kinds. */
  UNKNOWN,
  SOLID_STATE,
  ROTATING,
  /** A drive whose zones must be written in sequence, such as a host-managed SMR disk. */
  ZONED
}
