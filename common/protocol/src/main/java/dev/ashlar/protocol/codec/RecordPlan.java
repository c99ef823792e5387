package dev.ashlar.protocol.codec;

import dev.ashlar.protocol.ErrorCode;
import org.jspecify.annotations.Nullable;

/**
 * The codec of one record type: its length, then its components. Created once per type.
 * Thread-safe.
 */
final class RecordPlan {

  private final Class<?> type;
  private final RecordBody body;
  private final int tag;

  /**
   * The shared instance with default components. The race is benign: records are safely published,
   * and all such instances are equal.
   */
  private @Nullable Object empty;

  RecordPlan(Class<?> type, ValueCodecs values) {
    this.type = type;
    this.body = BodyGenerator.generate(type, values);
    this.tag = type.isAnnotationPresent(Tag.class) ? tagOf(type) : 0;
  }

  /** Number in its sealed interface. */
  int tag() {
    return tag == 0 ? tagOf(type) : tag;
  }

  static int tagOf(Class<?> type) {
    Tag annotation = type.getAnnotation(Tag.class);
    if (annotation == null || annotation.value() < 1 || annotation.value() > Limits.TAG) {
      throw new IllegalArgumentException(
          "Record " + type.getName() + " needs a @Tag from 1 to " + Limits.TAG);
    }
    return annotation.value();
  }

  void write(Object record, RecordOutput out) {
    int mark = out.begin();
    body.write(record, out);
    out.end(mark);
  }

  Object read(RecordInput in) throws DecodeException {
    int outer = in.enter();
    Object record = in.atEnd() ? empty(in) : build(in);
    in.leave(outer);
    return record;
  }

  /** The default for a missing record. */
  Object empty(RecordInput in) throws DecodeException {
    Object known = empty;
    if (known == null) {
      in.descend();
      known = build(in);
      in.ascend();
      empty = known;
    }
    return known;
  }

  private Object build(RecordInput in) throws DecodeException {
    try {
      return body.read(in);
    } catch (RuntimeException e) {
      throw new DecodeException(
          ErrorCode.INVALID,
          "Bad encoding: " + type.getSimpleName() + " refuses its components: " + e.getMessage(),
          e);
    }
  }
}
