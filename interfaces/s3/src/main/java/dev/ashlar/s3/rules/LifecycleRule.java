package dev.ashlar.s3.rules;

import java.util.List;
import java.util.Map;

/**
 * An enabled lifecycle rule.
 *
 * @param current the actions on the latest version of a key
 * @param old the actions on its other versions
 * @param abortDays the age at which an unfinished upload is aborted; 0 for never
 */
public record LifecycleRule(
    String id,
    Filter filter,
    List<Action> current,
    List<Action> old,
    boolean removesLoneMarkers,
    int abortDays) {
  /** A day. Tests shorten it. */
  public static final long DAY_MS = Long.getLong("ashlar.lifecycle.dayMs", 86_400_000);

  /**
   * @param largerThan -1 for any size
   */
  public record Filter(String prefix, Map<String, String> tags, long largerThan, long smallerThan) {
    /** The tags are left to the caller, who must fetch them. */
    public boolean matches(String key, long size) {
      return key.startsWith(prefix) && size > largerThan && size < smallerThan;
    }
  }

  /**
   * An expiration or a transition.
   *
   * @param days -1 if it has a date instead
   * @param kept the number of the newest old versions that it keeps
   * @param policy empty for an expiration
   */
  public record Action(int days, long dateMs, int kept, long minBytes, String policy) {
    /**
     * @param sinceMs when the version was created, or became an old one
     */
    public long dueMs(long sinceMs) {
      return days < 0 ? dateMs : after(sinceMs, days);
    }

    public boolean deletes() {
      return policy.isEmpty();
    }
  }

  /** As in S3, a period ends at midnight in UTC. */
  public static long after(long sinceMs, int days) {
    return days == 0 ? sinceMs : (Math.ceilDiv(sinceMs, DAY_MS) + days) * DAY_MS;
  }
}
