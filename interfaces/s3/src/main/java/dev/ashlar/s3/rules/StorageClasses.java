package dev.ashlar.s3.rules;

import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/**
 * The storage classes that a gateway offers besides STANDARD, which is the policy of the directory.
 *
 * @param policies by the names of their classes
 */
public record StorageClasses(SortedMap<String, String> policies) {
  public static final String HEADER = "x-amz-storage-class";
  public static final String STANDARD = "STANDARD";
  public static final StorageClasses NONE = new StorageClasses(Collections.emptySortedMap());

  /** The other classes of S3, which applications name without knowing the server. */
  private static final Set<String> WELL_KNOWN =
      Set.of(
          "REDUCED_REDUNDANCY",
          "STANDARD_IA",
          "ONEZONE_IA",
          "INTELLIGENT_TIERING",
          "GLACIER_IR",
          "GLACIER",
          "DEEP_ARCHIVE");

  /**
   * The policy of a new object. It is empty for no class, for STANDARD, and for a class of S3 that
   * has no policy here.
   */
  public String policy(@Nullable String name) throws S3Exception {
    return name != null && WELL_KNOWN.contains(name)
        ? policies.getOrDefault(name, "")
        : transitionPolicy(name);
  }

  /** Like {@link #policy}, but refuses each class without a policy, since no data could move. */
  String transitionPolicy(@Nullable String name) throws S3Exception {
    if (name == null || name.isEmpty() || name.equalsIgnoreCase(STANDARD)) {
      return "";
    }
    String policy = policies.get(name);
    if (policy == null) {
      throw S3Error.INVALID_STORAGE_CLASS.because(
          "This gateway has no storage class "
              + name
              + ": start it with an option such as --storage-class "
              + name
              + "=rs-6-3");
    }
    return policy;
  }

  public String nameOf(String policy) {
    for (Map.Entry<String, String> offered : policies.entrySet()) {
      if (offered.getValue().equals(policy)) {
        return offered.getKey();
      }
    }
    return STANDARD;
  }
}
