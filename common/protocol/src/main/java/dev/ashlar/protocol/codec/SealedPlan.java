package dev.ashlar.protocol.codec;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The records of a sealed interface, by their tags. One per interface. Thread-safe. */
final class SealedPlan {

  private final Class<?> type;
  private final @Nullable Class<?>[] byTag;
  private final Set<Long> retired = new HashSet<>();

  SealedPlan(Class<?> type) {
    if (!type.isSealed()) {
      throw new IllegalArgumentException(
          type.getName() + " is not sealed: its records cannot be told apart by tags");
    }
    this.type = type;
    List<Class<?>> records = new ArrayList<>();
    collect(type, records);
    int highest = records.stream().mapToInt(RecordPlan::tagOf).max().orElse(0);
    this.byTag = new @Nullable Class<?>[highest + 1];
    for (Class<?> each : records) {
      Class<?> other = byTag[RecordPlan.tagOf(each)];
      if (other != null && other != each) {
        throw new IllegalArgumentException(
            each.getName()
                + " and "
                + other.getName()
                + " have the same @Tag "
                + RecordPlan.tagOf(each));
      }
      byTag[RecordPlan.tagOf(each)] = each;
    }
  }

  /** Reads a tag, and returns the type of the record that follows. */
  Class<?> readTag(RecordInput in) throws DecodeException {
    long tag = in.unsigned();
    Class<?> found = tag < 0 || tag >= byTag.length ? null : byTag[(int) tag];
    if (found == null && retired.contains(tag)) {
      AshlarException refusal = FeatureLevel.tooOld("This client");
      throw new DecodeException(refusal.code(), String.valueOf(refusal.getMessage()));
    }
    if (found == null) {
      throw new DecodeException(
          ErrorCode.UNSUPPORTED_VERSION,
          type.getSimpleName()
              + " number "
              + Long.toUnsignedString(tag)
              + " is not known here: the other side may be newer, update this one");
    }
    return found;
  }

  private void collect(Class<?> type, List<Class<?>> records) {
    RetiredTags tags = type.getAnnotation(RetiredTags.class);
    if (tags != null) {
      Arrays.stream(tags.value()).asLongStream().forEach(retired::add);
    }
    for (Class<?> each : type.getPermittedSubclasses()) {
      if (each.isRecord()) {
        records.add(each);
      } else if (each.isSealed()) {
        collect(each, records);
      } else {
        throw new IllegalArgumentException(each.getName() + " is not a record and has no encoding");
      }
    }
  }
}
