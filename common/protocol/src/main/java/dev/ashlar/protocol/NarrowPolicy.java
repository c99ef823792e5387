package dev.ashlar.protocol;

import java.util.Optional;

/**
 * Codes that replace a policy while too few disks, or too little space, are left for it. Their
 * blocks are one cell shorter than the largest, as in {@code rs-3-3-64k-8128k}. That marks their
 * placement groups for the masters, and every release can read them.
 */
public final class NarrowPolicy {
  private static final String OFFER = "Writes are only possible with the narrower code ";

  private NarrowPolicy() {}

  /** The narrow code with {@code k} data and {@code m} parity blocks that replaces a policy. */
  public static Policy of(Policy policy, int k, int m) {
    Policy.Kind code = policy.kind() == Policy.Kind.MIRROR ? Policy.Kind.RS : policy.kind();
    Policy.Kind kind = k == 1 ? Policy.Kind.MIRROR : code;
    return new Policy(kind, k, m, policy.cellBytes(), blockBytes(policy), policy.ssd());
  }

  public static boolean isNarrow(Policy policy) {
    return policy.blockBytes() == blockBytes(policy);
  }

  private static int blockBytes(Policy policy) {
    return (BlockLayout.BLOCK_BYTES / policy.cellBytes() - 1) * policy.cellBytes();
  }

  /**
   * The leader's answer to an allocation that would succeed under {@code narrow}. It keeps the code
   * of the failure.
   */
  public static AshlarException offer(Policy narrow, AshlarException failure) {
    return new AshlarException(
        failure.code(),
        OFFER + narrow + ": " + failure.getMessage(),
        ErrorReason.NARROW_CODE,
        narrow.toString());
  }

  /** The policy that an {@link #offer} names; empty for other errors. */
  public static Optional<Policy> offeredBy(AshlarException e) {
    return e.reason() == ErrorReason.NARROW_CODE
        ? Optional.of(Policy.parse(e.argument()))
        : Optional.empty();
  }
}
