package dev.ashlar.s3;

import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.XmlWriter;
import java.io.IOException;
import java.util.List;

/** Every bucket and object has the private ACL, and no other can be set. */
record Acls(Storage storage) {
  void get(Call call) throws IOException {
    var _ = storage.require(call, List.of());
 call.response()
        .send(
            Call.addOwner(new XmlWriter("AccessControlPolicy"), "Owner")
                .start("AccessControlList")
                .start("Grant")
                .start(
                    "Grantee xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type=\"CanonicalUser\"")
                .add("ID", Call.OWNER)
                .add("DisplayName", Call.OWNER)
                .end()
                .add("Permission", "FULL_CONTROL"));
  }

  /** PutObjectAcl and PutBucketAcl. {@link Routes} has checked the value of x-amz-acl. */
  void put(Call call) throws IOException {
    var _ = storage.require(call, List.of());
 if (call.request().header("x-amz-acl") == null
        || call.body(Call.SMALL_DOCUMENT_BYTES).length > 0) {
      throw Routes.unsupported("An ACL other than the canned one 'private'");
    }
    call.response().send(200);
  }
}
