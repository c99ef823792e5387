package dev.ashlar.s3.settings;

import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.auth.Authenticator;
import dev.ashlar.s3.request.Access;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.request.ListingPrefix;
import dev.ashlar.s3.rules.BucketPolicy;
import dev.ashlar.s3.rules.PolicyAction;
import dev.ashlar.s3.storage.CannedAcl;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.storage.Xattrs;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Names;
import dev.ashlar.s3.wire.XmlWriter;
import java.io.IOException;
import java.util.List;

/** Bucket policies, and the unsigned requests that they and the public ACLs allow. */
public record PublicAccess(Storage storage) {
  private static final int MAX_POLICY_BYTES = 20 << 10;

  /** Refuses to make anything public if the gateway, or this setting of the block, forbids it. */
  public void requireAllowed(Call call, String setting) throws IOException {
    String alternative =
        setting.equals(PublicAccessBlock.BLOCK_ACLS)
            ? ", or have the application send the ACL 'private' or none instead of 'public-read'"
            : "";
    if (!storage.allowsPublic()) {
      throw S3Error.ACCESS_DENIED.because(
          "This gateway makes nothing public: add --allow-public to its options and restart it"
              + alternative);
    }
    String bucket = call.request().bucket();
    if (PublicAccessBlock.has(
        storage.objects().find(bucket, "", List.of(Xattrs.PUBLIC_ACCESS_BLOCK)).object(),
        setting)) {
      throw S3Error.ACCESS_DENIED.because(
          "The public access block of the bucket has "
              + setting
              + ": turn that off with PutPublicAccessBlock"
              + alternative);
    }
  }

  /**
   * Snapshots and changed response headers are never public. Only the policy's actions for versions
   * open a request with a version id.
   */
  public Access authorize(String operation, Request request) throws IOException {
    String path = request.key().isEmpty() ? ListingPrefix.of(request).stored() : request.key();
    boolean ofVersion = request.query().containsKey("versionId");
    if (!S3Names.isBucket(request.bucket())
        || List.of(path.split("/", -1)).contains(SnapshotIds.DIRECTORY)
        || (ofVersion && request.key().isEmpty())
        || request.query().keySet().stream().anyMatch(name -> name.startsWith("response-"))) {
      throw Authenticator.anonymous();
    }
    ObjectReply.Node bucket =
        storage
            .find(
                request.bucket(),
                "",
                List.of(Xattrs.POLICY, Xattrs.ACL, Xattrs.PUBLIC_ACCESS_BLOCK))
            .object();
    boolean usesPolicy = !PublicAccessBlock.has(bucket, PublicAccessBlock.RESTRICT_BUCKETS);
    boolean usesAcls = !PublicAccessBlock.has(bucket, PublicAccessBlock.IGNORE_ACLS);
    BucketPolicy policy =
        BucketPolicy.stored(
            bucket != null && usesPolicy ? bucket.xattr(Xattrs.POLICY) : null, request.bucket());
    boolean listable =
        (usesAcls && CannedAcl.isPublic(bucket)) || policy.allows(PolicyAction.LIST_BUCKET, path);
    boolean readable =
        policy.allows(ofVersion ? PolicyAction.GET_OBJECT_VERSION : PolicyAction.GET_OBJECT, path);
    if (!ofVersion && (operation.equals("GetObject") || operation.equals("HeadObject"))) {
      if (readable || usesAcls) {
        return Access.anonymous(request.bucket(), !readable, readable || listable);
      }
      throw Authenticator.anonymous();
    }
    boolean allowed =
        switch (operation) {
          case "GetObject", "HeadObject" -> readable;
          case "GetObjectAcl" ->
              policy.allows(
                  ofVersion ? PolicyAction.GET_OBJECT_VERSION_ACL : PolicyAction.GET_OBJECT_ACL,
                  path);
          case "GetObjectTagging" ->
              policy.allows(
                  ofVersion
                      ? PolicyAction.GET_OBJECT_VERSION_TAGGING
                      : PolicyAction.GET_OBJECT_TAGGING,
                  path);
          case "GetObjectAttributes" ->
              readable
                  && policy.allows(
                      ofVersion
                          ? PolicyAction.GET_OBJECT_VERSION_ATTRIBUTES
                          : PolicyAction.GET_OBJECT_ATTRIBUTES,
                      path);
          case "ListObjects", "ListObjectsV2", "HeadBucket" -> listable;
          case "ListObjectVersions" -> policy.allows(PolicyAction.LIST_BUCKET_VERSIONS, path);
          case "GetBucketLocation" ->
              listable || policy.allows(PolicyAction.GET_BUCKET_LOCATION, path);
          case "GetBucketVersioning" -> policy.allows(PolicyAction.GET_BUCKET_VERSIONING, path);
          default -> false;
        };
    if (!allowed) {
      throw Authenticator.anonymous();
    }
    return Access.anonymous(request.bucket(), false, listable);
  }

  private byte[] require(Call call) throws IOException {
    byte[] policy = storage.require(call, List.of(Xattrs.POLICY)).node().xattr(Xattrs.POLICY);
    if (policy == null) {
      throw S3Error.NO_SUCH_BUCKET_POLICY.because("The bucket has no policy");
    }
    return policy;
  }

  public void status(Call call) throws IOException {
    BucketPolicy policy = BucketPolicy.stored(require(call), call.request().bucket());
    call.response()
        .send(new XmlWriter("PolicyStatus").add("IsPublic", !policy.patterns().isEmpty()));
  }

  public void get(Call call) throws IOException {
    byte[] policy = require(call);
    call.response().headers().set("Content-Type", "application/json");
    call.response().send(200, policy);
  }

  public void put(Call call) throws IOException {
    long bucket = storage.bucket(call.request().bucket());
    var _ = call.payload().withChecksum(null);
    byte[] policy = call.body(MAX_POLICY_BYTES);
    var _ = BucketPolicy.parse(policy, call.request().bucket());
    requireAllowed(call, PublicAccessBlock.BLOCK_POLICY);
    storage.setXattr(
        call, bucket, Xattrs.POLICY, BucketPolicy.toStored(policy, call.request().bucket()));
    call.response().send(204);
  }

  public void delete(Call call) throws IOException {
    storage.setXattr(call, storage.bucket(call.request().bucket()), Xattrs.POLICY, null);
    call.response().send(204);
  }
}
