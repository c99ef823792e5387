package dev.ashlar.protocol.security;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.util.Base64;
import java.util.HexFormat;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/** The keys and signatures of AWS Signature Version 4. */
public final class SignatureV4 {
  private static final String HMAC = "HmacSHA256";

  private SignatureV4() {}

  /**
   * @param scope such as {@code 20260101/us-east-1/s3/aws4_request}
   */
  public static byte[] signingKey(String secret, String scope) {
    byte[] key = ("AWS4" + secret).getBytes(UTF_8);
    for (String part : scope.split("/", 4)) {
      key = hmac(key, part);
    }
    return key;
  }

  /** Returns the signature in hexadecimal digits. */
  public static String sign(byte[] signingKey, String text) {
    return HexFormat.of().formatHex(hmac(signingKey, text));
  }

  /** Compares in constant time. */
  public static boolean matches(byte[] signingKey, String text, String signature) {
    return MessageDigest.isEqual(sign(signingKey, text).getBytes(UTF_8), signature.getBytes(UTF_8));
  }

  /**
   * Checks a signature of the older Version 2, which is made with the secret itself.
   *
   * @param text has one character for each byte
   */
  public static boolean matchesVersion2(String secret, String text, String signature) {
    byte[] expected = hmac("HmacSHA1", secret.getBytes(UTF_8), text.getBytes(ISO_8859_1));
    return MessageDigest.isEqual(Base64.getEncoder().encode(expected), signature.getBytes(UTF_8));
  }

  private static byte[] hmac(byte[] key, String text) {
    return hmac(HMAC, key, text.getBytes(UTF_8));
  }

  private static byte[] hmac(String algorithm, byte[] key, byte[] data) {
    try {
      Mac mac = Mac.getInstance(algorithm);
      mac.init(new SecretKeySpec(key, algorithm));
      return mac.doFinal(data);

    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("Every JDK has " + algorithm, e);
    }
  }
}
