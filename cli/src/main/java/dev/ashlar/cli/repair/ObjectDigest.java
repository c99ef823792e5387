package dev.ashlar.cli.repair;

import dev.ashlar.cli.fsck.DamagedFile;
import dev.ashlar.cli.fsck.GoodCopy;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ObjectCommand;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Compares a good copy with the MD5 that an S3 upload has stored. Unlike a CRC, that also stops
 * bytes that were made to pass.
 */
final class ObjectDigest {
  private static final Pattern ETAG = Pattern.compile("(?:^|&)etag=([0-9a-f]{32})(-\\d+)?(?:&|$)");
  private static final String PART_SIZES = ObjectCommand.XATTR_PREFIX + "part-sizes";
  private static final int PART_SIZE_BYTES = 5;

  private ObjectDigest() {}

  /** Returns false only if the file is an S3 object, and the copy has other content. */
  static boolean matches(AshlarFileSystem fs, DamagedFile file, GoodCopy copy) throws IOException {
    String digest = new String(xattr(fs, file, ObjectCommand.DIGEST), StandardCharsets.ISO_8859_1);
    Matcher etag = ETAG.matcher(digest);
    byte[] sizes = xattr(fs, file, PART_SIZES);
    if (!etag.find()
        || !isCurrent(digest, fs.getattr(file.inode()))
        || (etag.group(2) != null && sizes.length == 0)) {
      return true;
    }
    if (copy.size() != file.size()) {
      return false;
    }
    if (etag.group(2) == null) {
      return etag.group(1).equals(HexFormat.of().formatHex(md5(copy, 0, file.size())));
    }
    MessageDigest parts = newMd5();
    long offset = 0;
    for (int at = 0; at + PART_SIZE_BYTES <= sizes.length; at += PART_SIZE_BYTES) {
      long length = new BigInteger(1, sizes, at, PART_SIZE_BYTES).longValue();
      parts.update(md5(copy, offset, Math.min(length, file.size() - offset)));
      offset = Math.min(offset + length, file.size());
    }
    return etag.group(1).equals(HexFormat.of().formatHex(parts.digest()));
  }

  /** A program may have copied the attribute from another file. */
  private static boolean isCurrent(String digest, Attr attr) {
    return List.of(digest.split("&", -1))
        .containsAll(List.of("size=" + attr.size(), "modified=" + attr.modifiedNs()));
  }

  private static byte[] xattr(AshlarFileSystem fs, DamagedFile file, String name)
      throws AshlarException {
    return Calls.orElse(() -> fs.getxattr(file.inode(), name), new byte[0], ErrorCode.NO_ATTRIBUTE);
  }

  private static byte[] md5(GoodCopy copy, long offset, long length) throws IOException {
    MessageDigest md5 = newMd5();
    ByteBuffer buffer = ByteBuffer.allocate((int) Math.min(length, 1 << 20));
    for (long done = 0; done < length; done += buffer.limit()) {
      copy.read(
          offset + done, buffer.clear().limit((int) Math.min(buffer.capacity(), length - done)));
      md5.update(buffer.flip());
    }
    return md5.digest();
  }

  private static MessageDigest newMd5() {
    try {
      return MessageDigest.getInstance("MD5");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("Every Java runtime has MD5", e);
    }
  }
}
