package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;

/**
 * Requests to revoke certificates, rotate token keys and check the sender's rights. Those about
 * revocations are answered by {@link SecurityReply.Revocations}.
 */
public sealed interface SecurityRequest extends MasterRequest.Security {
  /**
   * Revokes the certificates that were issued for a name so far. The reply lists only this name.
   *
   * @param clockMs the caller's wall clock, which counts if it is ahead of the leader's
   */
  @Tag(2000)
  @Needs(Privilege.ADMIN)
  record Revoke(String name, long clockMs) implements SecurityRequest {}

  /**
   * Revokes the certificates that a host had when a command began. Fails with CONFLICT if another
   * host has its name by now. It needs feature level 8.
   */
  @Tag(8502)
  @Needs(Privilege.ADMIN)
  record RevokeHost(KnownHost host, long issuedUntilMs) implements SecurityRequest {}

  /**
   * Lists all revocations, or none if they have not changed.
   *
   * @param knownDigest from an earlier reply, or 0
   */
  @Tag(2001)
  @Needs(Privilege.ANY)
  record GetRevocations(long knownDigest) implements SecurityRequest {}

  /**
   * Fails with PERMISSION unless the sender has these rights, a sum of 4 (read), 2 (write) and 1
   * (execute). Answered by Done.
   */
  @Tag(2002)
  @Needs(Privilege.READ_FILES)
  record CheckAccess(long inode, int rights) implements SecurityRequest {
    public static final int READ = 4;
    public static final int WRITE = 2;
    public static final int EXECUTE = 1;
  }

  /** Replaces all token signing keys, which invalidates every token. Answered by Done. */
  @Tag(2003)
  @Needs(Privilege.ADMIN)
  record RotateKeys() implements SecurityRequest {}

  /** Answered by Done if the sender may lock a snapshot for so long. */
  @Tag(4102)
  @Needs(Privilege.WRITE_FILES)
  record CheckLockTerm(long termMs) implements SecurityRequest {}

  /** Answered by Done if an S3 key with limits may lock an object for so long. */
  @Tag(5301)
  @Needs(Privilege.WRITE_ALL)
  record CheckLimitedLockTerm(long termMs) implements SecurityRequest {}

  /** Answered by {@link SecurityReply.SeenCredentials}. */
  @Tag(5302)
  @Needs(Privilege.ADMIN)
  record ListCredentials() implements SecurityRequest {}
}
