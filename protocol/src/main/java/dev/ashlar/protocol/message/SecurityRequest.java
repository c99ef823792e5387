package dev.ashlar.protocol.message;

/** Requests about revoked identities. Both are answered by {@link SecurityReply.Revocations}. */
public sealed interface SecurityRequest extends MasterRequest.Security {
  /**
   * Revokes the certificates that were issued for a name so far. The reply lists only this name.
   *
   * @param clockMs the caller's wall clock, which counts if it is ahead of the leader's
   */
  @Tag(2000)
  record Revoke(String name, long clockMs) implements SecurityRequest {}

  /**
   * Lists all revocations, or none if they have not changed.
   *
   * @param knownDigest from an earlier reply, or 0
   */
  @Tag(2001)
  record GetRevocations(long knownDigest) implements SecurityRequest {}
}
