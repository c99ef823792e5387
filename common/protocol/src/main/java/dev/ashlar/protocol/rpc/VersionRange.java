package dev.ashlar.protocol.rpc;

import java.util.OptionalInt;

/**
 * The protocol versions that one side speaks. The connecting side offers its range in the greeting,
 * and the accepting side answers with the newest version that both speak.
 *
 * <p>A range takes 16 bits: the number of further versions, then the oldest version.
 */
record VersionRange(int oldest, int newest) {
  static final VersionRange SUPPORTED = new VersionRange(Frames.OLDEST_VERSION, Frames.VERSION);

  static VersionRange decode(int field) {
    int oldest = field & 0xFF;
    return new VersionRange(oldest, oldest + (field >>> 8));
  }

  int encode() {
    return (newest - oldest) << 8 | oldest;
  }

  /** The newest version in both ranges, if they overlap. */
  OptionalInt negotiate(VersionRange other) {
    int version = Math.min(newest, other.newest);
    return contains(version) && other.contains(version)
        ? OptionalInt.of(version)
        : OptionalInt.empty();
  }

  boolean contains(int version) {
    return version >= oldest && version <= newest;
  }

  @Override
  public String toString() {
    return oldest == newest ? "version " + oldest : "versions " + oldest + " to " + newest;
  }
}
