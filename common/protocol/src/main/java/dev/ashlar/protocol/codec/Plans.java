package dev.ashlar.protocol.codec;

import org.jspecify.annotations.Nullable;

/** Makes the plan of each type once, and lets plans refer to each other. Thread-safe. */
final class Plans {
  private static final ValueCodecs VALUES =
      new ValueCodecs(type -> type.isRecord() ? new NestedCodec(type) : new SealedCodec(type));

  private static final ClassValue<RecordPlan> RECORDS =
      new ClassValue<>() {
        @Override
        protected RecordPlan computeValue(Class<?> type) {
          return new RecordPlan(type, VALUES);
        }
      };

  private static final ClassValue<SealedPlan> INTERFACES =
      new ClassValue<>() {
        @Override
        protected SealedPlan computeValue(Class<?> type) {
          return new SealedPlan(type);
        }
      };

  private Plans() {}

  static RecordPlan of(Class<?> type) {
    return RECORDS.get(type);
  }

  static Object readTagged(Class<?> sealedType, RecordInput in) throws DecodeException {
    return of(INTERFACES.get(sealedType).readTag(in)).read(in);
  }

  static void writeTagged(Object record, RecordOutput out) {
    RecordPlan plan = of(record.getClass());
    out.writeUnsigned(plan.tag());
    plan.write(record, out);
  }

  /**
   * A record inside a record. The plan is looked up each time, so that types may contain
   * themselves.
   */
  private record NestedCodec(Class<?> type) implements ValueCodec {
    @Override
    public void write(@Nullable Object value, RecordOutput out) {
      of(type).write(ValueCodec.present(value), out);
    }

    @Override
    public Object read(RecordInput in) throws DecodeException {
      return of(type).read(in);
    }

    @Override
    public Object missing(RecordInput in) throws DecodeException {
      return of(type).empty(in);
    }
  }

  /** One of several records: its tag, then the record. */
  private record SealedCodec(Class<?> type) implements ValueCodec {
    @Override
    public void write(@Nullable Object value, RecordOutput out) {
      writeTagged(ValueCodec.present(value), out);
    }

    @Override
    public Object read(RecordInput in) throws DecodeException {
      return readTagged(type, in);
    }

    @Override
    public Object missing(RecordInput in) throws DecodeException {
      throw in.invalid("no " + type.getSimpleName() + " where one is needed");
    }
  }
}
