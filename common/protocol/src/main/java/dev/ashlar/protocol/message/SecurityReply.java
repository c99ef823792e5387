package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.List;

/** Replies to {@link SecurityRequest}. */
public sealed interface SecurityReply extends MasterReply.Security {
  /** Certificates for this name are invalid unless they were issued after this time. */
  record Revocation(String name, long issuedUntilMs) {}

  /** The digest identifies the complete list. */
  @Tag(2050)
  record Revocations(List<Revocation> entries, long digest) implements SecurityReply {}

  /**
   * The newest certificate of a name that a leader has seen. Fields may only be appended.
   *
   * @param limits as options of 'ashlar security issue'
   * @param seenMs its last request, to within a day
   */
  record SeenCredential(
      String name, String role, String limits, long issuedMs, long expiresMs, long seenMs) {}

  @Tag(5310)
  record SeenCredentials(List<SeenCredential> entries) implements SecurityReply {}
}
