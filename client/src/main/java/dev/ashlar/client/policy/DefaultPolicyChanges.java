package dev.ashlar.client.policy;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.CommitOptions;
import dev.ashlar.client.previous.LevelGates;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.OutgrownPolicies;
import dev.ashlar.protocol.message.Attr;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads and writes the {@link OutgrownPolicies} of a cluster. */
public record DefaultPolicyChanges(AshlarFileSystem fs) {
  /**
   * Lets the commit of a new file record that its policy follows no default.
   *
   * @param chosen the policy that the user has asked for, or empty
   */
  public CommitOptions withChoice(CommitOptions options, String chosen) throws AshlarException {
    return chosen.isEmpty() || !LevelGates.recordsChosenPolicies(fs.featureLevel())
        ? options
        : options.withXattr(OutgrownPolicies.CHOSEN_XATTR, new byte[] {1});
  }

  /** Call it before the default changes. Until then, the record has no effect. */
  public void announce(String policy) throws AshlarException {
    String present = fs.statfs().policy();
    OutgrownPolicies pending = unfinished();
    // An interrupted run has left a record with the new target.
    List<String> earlier =
        pending != null && List.of(present, policy).contains(pending.target())
            ? pending.earlier()
            : List.of();
    OutgrownPolicies next = new OutgrownPolicies(present, earlier).followedBy(policy);
    if (!next.earlier().isEmpty()) {
      fs.setxattr(Attr.ROOT, OutgrownPolicies.XATTR, next.toBytes(), false, false);
      var _ =
          Calls.attempt(
              () -> fs.removexattr(Attr.ROOT, OutgrownPolicies.FOLLOWED_XATTR),
              ErrorCode.NO_ATTRIBUTE);
    }
  }

  /** Returns null if no files are left to follow. */
  public @Nullable OutgrownPolicies unfinished() throws AshlarException {
    OutgrownPolicies outgrown = read(OutgrownPolicies.XATTR);
    return outgrown == null || outgrown.equals(read(OutgrownPolicies.FOLLOWED_XATTR))
        ? null
        : outgrown;
  }

  /** Has no effect on a later change, however late it is called. */
  public void finish(OutgrownPolicies done) throws AshlarException {
    fs.setxattr(Attr.ROOT, OutgrownPolicies.FOLLOWED_XATTR, done.toBytes(), false, false);
  }

  private @Nullable OutgrownPolicies read(String name) throws AshlarException {
    return Calls.orNull(
        () -> OutgrownPolicies.parse(fs.getxattr(Attr.ROOT, name)), ErrorCode.NO_ATTRIBUTE);
  }
}
