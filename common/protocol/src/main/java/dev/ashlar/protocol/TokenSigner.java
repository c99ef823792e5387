package dev.ashlar.protocol;

import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.util.Arrays;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * HMAC-SHA256 over the fields of a {@link BlockToken}, in order, big endian. Not thread-safe: one
 * per thread.
 */
public final class TokenSigner {
  private static final int MAC_BYTES = 32;
  private static final byte[] NO_ATTACHMENT = {};

  private final int keyId;
  private final Mac mac;

  public TokenSigner(int keyId, byte[] secret) {
    this.keyId = keyId;
    try {
      mac = Mac.getInstance("HmacSHA256");
      mac.init(new SecretKeySpec(secret, "HmacSHA256"));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("Every JDK has HmacSHA256", e);
    }
  }

  public int keyId() {
    return keyId;
  }

  public BlockToken sign(
      long chunk, long version, int rights, long epoch, long group, long expiresMs) {
    return new BlockToken(
        chunk,
        version,
        rights,
        epoch,
        group,
        expiresMs,
        keyId,
        code(chunk, version, rights, epoch, group, expiresMs, NO_ATTACHMENT));
  }

  /** A token for only the granted bytes of the chunk version that {@code t} names. */
  public BlockToken narrow(BlockToken t, byte[] grant) {
    return new BlockToken(
        t.chunk(),
        t.version(),
        BlockToken.READ_RANGES,
        0,
        t.group(),
        t.expiresMs(),
        keyId,
        code(t.chunk(), t.version(), BlockToken.READ_RANGES, 0, t.group(), t.expiresMs(), grant));
  }

  /** The signed bytes that follow a token's HMAC. */
  public static byte[] attachment(BlockToken t) {
    return t.mac().length <= MAC_BYTES
        ? NO_ATTACHMENT
        : Arrays.copyOfRange(t.mac(), MAC_BYTES, t.mac().length);
  }

  /** A keyed hash of a block's CRC root. The root itself would confirm guesses at hidden bytes. */
  public int blind(BlockKey block, int root) {
    mac.update(
        ByteBuffer.allocate(16).putLong(block.chunk()).putInt(block.index()).putInt(root).flip());
    return ByteBuffer.wrap(mac.doFinal()).getInt();
  }

  /** Whether this key made the token. Expiry and rights are the caller's to check. */
  public boolean signed(BlockToken t) {
    return t.keyId() == keyId
        && MessageDigest.isEqual(
            t.mac(),
            code(
                t.chunk(),
                t.version(),
                t.rights(),
                t.epoch(),
                t.group(),
                t.expiresMs(),
                attachment(t)));
  }

  private byte[] code(
      long chunk,
      long version,
      int rights,
      long epoch,
      long group,
      long expiresMs,
      byte[] attachment) {
    ByteBuffer b = ByteBuffer.allocate(48);
    b.putLong(chunk)
        .putLong(version)
        .putInt(rights)
        .putLong(epoch)
        .putLong(group)
        .putLong(expiresMs)
        .putInt(keyId)
        .flip();
    mac.update(b);
    byte[] code = mac.doFinal(attachment);
    return attachment.length == 0
        ? code
        : ByteBuffer.allocate(code.length + attachment.length).put(code).put(attachment).array();
  }
}
