package dev.ashlar.s3.storage;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.wire.Request;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Recognises the ACL "public-read" in requests and on stored files. */
public final class CannedAcl {
  public static final byte[] PUBLIC = "public-read".getBytes(US_ASCII);

  private CannedAcl() {}

  public static boolean isPublic(Request request) {
    return "public-read".equalsIgnoreCase(request.header("x-amz-acl"));
  }

  public static boolean isPublic(ObjectReply.@Nullable Node node) {
    return node != null && Arrays.equals(node.xattr(Xattrs.ACL), PUBLIC);
  }
}
