package dev.ashlar.s3.settings;

import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.storage.CannedAcl;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.storage.StoredObject;
import dev.ashlar.s3.storage.Xattrs;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.XmlElement;
import dev.ashlar.s3.wire.XmlWriter;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** The canned ACLs "private" and "public-read" of buckets and objects. */
public record Acls(Storage storage) {
  private static final String ALL_USERS = "http://acs.amazonaws.com/groups/global/AllUsers";

  public void get(Call call) throws IOException {
    XmlWriter xml =
        Call.addOwner(new XmlWriter("AccessControlPolicy"), "Owner").start("AccessControlList");
    if (CannedAcl.isPublic(storage.require(call, List.of(Xattrs.ACL)).node())) {
      startGrant(xml, "Group").add("URI", ALL_USERS).end().add("Permission", "READ").end();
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
    return xml.start("Grant").start("Grantee").type(type);
  }

  /** PutObjectAcl and PutBucketAcl. The route has checked the value of x-amz-acl. */
  public void put(Call call) throws IOException {
    StoredObject target = storage.require(call, List.of(Xattrs.ACL));
    byte[] body = call.body(Call.SMALL_DOCUMENT_BYTES);
    if ((call.request().header("x-amz-acl") == null) == (body.length == 0)) {
      throw otherAcl();
    }
    boolean wanted = body.length == 0 ? CannedAcl.isPublic(call.request()) : grantsPublicRead(body);
    if (wanted) {
      new PublicAccess(storage).requireAllowed(call, PublicAccessBlock.BLOCK_ACLS);
    }
    if (wanted != CannedAcl.isPublic(target.node())) {
      storage.setXattr(call, target.attr().inode(), Xattrs.ACL, wanted ? CannedAcl.PUBLIC : null);
    }
    call.response().send(200);
  }

  /** Accepts the grants that {@link #get} returns. */
  private static boolean grantsPublicRead(byte[] body) throws S3Exception {
    Set<String> grants = new HashSet<>();
    for (XmlElement list : XmlElement.parse(body, "AccessControlPolicy").all("AccessControlList")) {
      for (XmlElement grant : list.children()) {
        var _ = grant.required("Grantee");
        XmlElement grantee = grant.all("Grantee").getFirst();
        String uri = grantee.optional("URI");
        grants.add(
            (uri == null ? grantee.optional("ID") : uri) + " " + grant.required("Permission"));
      }
    }
    boolean isPublic = grants.remove(ALL_USERS + " READ");
    if (!grants.equals(Set.of(Call.OWNER + " FULL_CONTROL"))) {
      throw otherAcl();
    }
    return isPublic;
  }

  private static S3Exception otherAcl() {
    return S3Error.unsupported("An ACL other than 'private' and 'public-read'");
  }
}
