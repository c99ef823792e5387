package dev.ashlar.protocol.codec;

import org.jspecify.annotations.Nullable;

/** Encoding of a value that is not primitive. */
public interface ValueCodec {
  void write(@Nullable Object value, RecordOutput out);

  /** Reads a mandatory value. */
  @Nullable Object read(RecordInput in) throws DecodeException;

  /** The default for a component that an older writer did not write. */
  @Nullable Object missing(RecordInput in) throws DecodeException;

  /** A component: missing if the record ends before it. */
  default @Nullable Object readOrMissing(RecordInput in) throws DecodeException {
    return in.atEnd() ? missing(in) : read(in);
  }

  /** Refuses a null where the type has no {@code @Nullable}. */
  static Object present(@Nullable Object value) {
    if (value == null) {
      throw new IllegalArgumentException(
          "A component that is not @Nullable is null and cannot be encoded");
    }
    return value;
  }
}
