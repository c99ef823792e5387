package dev.ashlar.s3.auth;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.security.SignatureV4;
import dev.ashlar.s3.wire.Algorithm;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import java.util.HexFormat;

/**
 * A verified signature. In a chunked upload, each chunk's signature chains from the last.
 *
 * @param time as the request gives it
 * @param scope empty for Signature Version 2
 */
public record Signature(ObjectReply.Authenticated signer, String time, String scope, String value) {
  static final String ALGORITHM = "AWS4-HMAC-SHA256";

  /** Verifies the signature that follows this one. */
  Signature next(String kind, String hashes, String given) throws S3Exception {
    String text = String.join("\n", ALGORITHM + "-" + kind, time, scope, value, hashes);
    if (scope.isEmpty() || !SignatureV4.matches(signer.signer().signingKey(), text, given)) {
      throw S3Error.SIGNATURE_DOES_NOT_MATCH.because("A chunk of the body has a wrong signature");
    }
    return new Signature(signer, time, scope, given);
  }

  /** Returns the SHA-256 in hexadecimal digits, of text with one character for each byte. */
  static String hash(String text) {
    return HexFormat.of().formatHex(Algorithm.digest("SHA-256").digest(text.getBytes(ISO_8859_1)));
  }
}
