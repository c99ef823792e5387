package dev.ashlar.protocol.rpc;

import org.jspecify.annotations.Nullable;

/**
 * The bytes of a connection, all numbers big endian. First a greeting each way:
 *
 * <pre>
 *  0  u32 magic "ASHL"
 *  4  u16 protocol versions offered, or the one chosen: see {@link VersionRange}
 *  6  u8  role: of the accepting side its own, or 255 if it refuses; of the connecting side the one it looks for
 * </pre>
 *
 * <p>then frames:
 *
 * <pre>
 *  0  u32 length of all that follows
 *  4  u8  kind
 *  5  u64 request id, chosen by the connecting side
 * 13  u32 length of the header
 * 17  header: a message with its tag
 *     payload: the rest
 * </pre>
 *
 * <p>A greeting and a refusal keep this form in every version, so that any two versions can tell
 * each other what is wrong.
 */
final class Frames {
  static final int MAGIC = 0x4153484C;

  /** The version of the previous release. All earlier releases had it too. */
  static final int OLDEST_VERSION = 1;

  /** Each release has its own, so that a later one can refuse it in the greeting. */
  static final int VERSION = 2;

  static final int GREETING_BYTES = 7;

  /** Length, kind, id, header length. */
  static final int PREFIX_BYTES = 17;

  /** The bytes that the length field counts in addition to header and payload. */
  static final int COUNTED_BYTES = PREFIX_BYTES - 4;

  /** Longest header. */
  static final int HEADER_MAX = 4 << 20;

  /** The maximum payload: 4 MiB plus slack for callers that add to a round size. */
  static final int PAYLOAD_MAX = (4 << 20) + (64 << 10);

  static final byte REQUEST = 1;
  static final byte REPLY = 2;

  /** A connection-level error, sent once with id 0 before the connection closes. */
  static final byte REFUSAL = 3;

  private Frames() {}

  /** Describes a frame that exceeds the limits, or returns null if it fits. */
  static @Nullable String excess(long headerBytes, long payloadBytes) {
    return headerBytes <= HEADER_MAX && payloadBytes >= 0 && payloadBytes <= PAYLOAD_MAX
        ? null
        : "a header of %d bytes and a payload of %d, but the limits are %d and %d"
            .formatted(headerBytes, payloadBytes, HEADER_MAX, PAYLOAD_MAX);
  }
}
