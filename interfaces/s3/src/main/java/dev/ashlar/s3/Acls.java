package dev.ashlar.s3;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.XmlWriter;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The canned ACLs "private" and "public-read" of buckets and objects. */
record Acls(Storage storage) {
  static final byte[] PUBLIC = "public-read".getBytes(US_ASCII);

  static boolean isPublic(Request request) {
    return "public-read".equalsIgnoreCase(request.header("x-amz-acl"));
  }

  static boolean isPublic(ObjectReply.@Nullable Node node) {
    return node != null && Arrays.equals(node.xattr(Xattrs.ACL), PUBLIC);
  }

  void get(Call call) throws IOException {
    XmlWriter xml =
        Call.addOwner(new XmlWriter("AccessControlPolicy"), "Owner").start("AccessControlList");
    if (isPublic(storage.require(call, List.of(Xattrs.ACL)).node())) {
      startGrant(xml, "Group")
          .add("URI", "http://acs.amazonaws.com/groups/global/AllUsers")
          .end()
          .add("Permission", "READ")
          .end();
    }
    call.response()
        .send(
            startGrant(xml, "CanonicalUser")
                .add("ID", Call.OWNER)
                .add("DisplayName", Call.OWNER)
                .end()
                .add("Permission", "FULL_CONTROL"));
  }

  private static XmlWriter startGrant(XmlWriter xml, String type) {
    return xml.start("Grant")
        .start(
            "Grantee xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type=\""
                + type
                + "\"");
  }

  /** PutObjectAcl and PutBucketAcl. {@link Routes} has checked the value of x-amz-acl. */
  void put(Call call) throws IOException {
    StoredObject target = storage.require(call, List.of(Xattrs.ACL));
    if (call.request().header("x-amz-acl") == null
        || call.body(Call.SMALL_DOCUMENT_BYTES).length > 0) {
      throw Routes.unsupported("An ACL other than the canned ones 'private' and 'public-read'");
    }
    if (isPublic(call.request()) != isPublic(target.node())) {
      storage.setXattr(target.attr().inode(), Xattrs.ACL, isPublic(call.request()) ? PUBLIC : null);
    }
    call.response().send(200);
  }
}
