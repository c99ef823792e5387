package dev.ashlar.protocol.message;

import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a bucket that the masters enforce.
 *
 * @param lock null unless object lock is enabled
 */
public record BucketSettings(Versioning versioning, @Nullable DefaultRetention lock) {
  public static final BucketSettings NONE = new BucketSettings(Versioning.OFF, null);

  /** The order is the wire format: append only. */
  public enum Versioning {
    OFF,
    ENABLED,
    SUSPENDED
  }

  /** The retention of new objects that ask for none. A mode needs either days or years. */
  public record DefaultRetention(ObjectLock.Mode mode, int days, int years) {
    public static final DefaultRetention NONE = new DefaultRetention(ObjectLock.Mode.NONE, 0, 0);

    public long termMs() {
      return TimeUnit.DAYS.toMillis(days + 365L * years + years / 4);
    }
  }

  /** Whether the bucket has ever had versioning. */
  public boolean isVersioned() {
    return versioning != Versioning.OFF;
  }
}
