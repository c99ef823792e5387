package dev.ashlar.testing;

import java.lang.reflect.RecordComponent;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Copies a Java record with one component changed, so that tests can vary settings. */
public final class Records {
  private Records() {}

  /** Returns a copy of a public record with another value for one component. */
  @SuppressWarnings("unchecked") // the constructor of the same class
  public static <R extends Record> R with(R record, String component, @Nullable Object value) {
    RecordComponent[] parts = record.getClass().getRecordComponents();
    Class<?>[] types = Arrays.stream(parts).map(RecordComponent::getType).toArray(Class<?>[]::new);
    try {
      record.getClass().getMethod(component); // fails for an unknown name
      @Nullable Object[] values = new Object[parts.length];
      for (int i = 0; i < parts.length; i++) {
        values[i] =
            parts[i].getName().equals(component) ? value : parts[i].getAccessor().invoke(record);
      }
      return (R) record.getClass().getConstructor(types).newInstance(values);
    } catch (ReflectiveOperationException e) {
      throw new IllegalArgumentException("Cannot set " + component + " of " + record, e);
    }
  }
}
