package dev.ashlar.s3.auth;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.security.SignatureV4;
import dev.ashlar.s3.wire.S3Error;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

/** Verifies signatures, and asks the masters about each key every few seconds. Thread-safe. */
public final class KeyCache {
  /** How long a removed key may still work. */
  private static final long MAX_AGE_NS = 2_000_000_000L;

  private static final int MAX_ENTRIES = 4_096;

  /** See {@link dev.ashlar.client.AccessKeys#authenticate}. */
  @FunctionalInterface
  public interface Verifier {
    ObjectReply.Authenticated verify(String id, String scope, String text, String signature)
        throws AshlarException;
  }

  private record Known(ObjectReply.Authenticated signer, long askedNs) {}

  private final Verifier masters;
  private final LongSupplier clockNs;
  private final Map<String, Known> known = new ConcurrentHashMap<>();

  public KeyCache(Verifier masters, LongSupplier clockNs) {
    this.masters = masters;
    this.clockNs = clockNs;
  }

  ObjectReply.Authenticated verify(String id, String scope, String text, String signature)
      throws IOException {
    String credential = id + "/" + scope;
    long nowNs = clockNs.getAsLong();
    Known cached = known.get(credential);
    if (cached != null
        && nowNs - cached.askedNs < MAX_AGE_NS
        && SignatureV4.matches(cached.signer.signer().signingKey(), text, signature)) {
      return cached.signer;
    }
    try {
      ObjectReply.Authenticated signer = masters.verify(id, scope, text, signature);
      if (known.size() >= MAX_ENTRIES) {
        known.clear();
      }
      if (!scope.isEmpty()) { // Version 2 has no signing key
        known.put(credential, new Known(signer, nowNs));
      }
      return signer;
    } catch (AshlarException e) {
      throw switch (e.code()) {
        case NOT_FOUND ->
            S3Error.INVALID_ACCESS_KEY_ID.because(
                "The access key does not exist: see 'ashlar s3 key list'", e);
        case CONFLICT ->
            S3Error.SIGNATURE_DOES_NOT_MATCH.because(
                "The signature is wrong: check the secret key. A proxy must pass on the Host header and the path unchanged",
                e);
        case UNSUPPORTED_VERSION -> S3Error.translate(e);
        default ->
            S3Error.SERVICE_UNAVAILABLE.because(
                "The gateway cannot reach the masters to check the signature: see its log", e);
      };
    }
  }
}
