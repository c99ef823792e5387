package dev.ashlar.protocol.internal.names;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import java.util.stream.Stream;

/**
 * Records that the files with earlier default policies are to follow the present one. It is an
 * extended attribute of the root directory.
 *
 * @param target the record counts only while this is the default policy
 */
public record OutgrownPolicies(String target, List<String> earlier) {
  public static final String XATTR = "system.policy.outgrown";

  /** Has the same value once all of those files have followed. */
  public static final String FOLLOWED_XATTR = "system.policy.followed";

  /** Marks a file whose policy someone has chosen, and which therefore follows no default. */
  public static final String CHOSEN_XATTR = "system.policy.chosen";

  /** Reads the policies, which have spaces between them. The target comes first. */
  public static OutgrownPolicies parse(byte[] value) {
    List<String> policies = List.of(new String(value, UTF_8).split(" ", -1));
    return new OutgrownPolicies(policies.getFirst(), policies.subList(1, policies.size()));
  }

  public byte[] toBytes() {
    return (target + " " + String.join(" ", earlier)).getBytes(UTF_8);
  }

  /** The record after the default has changed again. */
  public OutgrownPolicies followedBy(String next) {
    return new OutgrownPolicies(
        next,
        Stream.concat(earlier.stream(), Stream.of(target))
            .filter(policy -> !policy.equals(next))
            .distinct()
            .toList());
  }
}
