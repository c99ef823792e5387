package dev.ashlar.s3;

import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.auth.Authenticator;
import dev.ashlar.s3.rules.BucketPolicy;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import java.io.IOException;
import java.util.List;

/** Bucket policies, and the unsigned requests that they and the public ACLs allow. */
record PublicAccess(Storage storage) {
  private static final int MAX_POLICY_BYTES = 20 << 10;

  /** Refuses to make anything public if the gateway, or this setting of the block, forbids it. */
  void requireAllowed(Call call, String setting) throws IOException {
    if (!storage.allowsPublic()) {
      throw S3Error.ACCESS_DENIED.because(
          "This gateway makes nothing public: start it with --allow-public");
    }
    String bucket = call.request().bucket();
    if (PublicAccessBlock.has(
        storage.objects().find(bucket, "", List.of(Xattrs.PUBLIC_ACCESS_BLOCK)).object(),
        setting)) {
      throw S3Error.ACCESS_DENIED.because("The public access block of the bucket has " + setting);
    }
  }

  static boolean isRead(Request request) {
    return request.method().equals("GET") || request.method().equals("HEAD");
  }

  /** Old versions, snapshots and changed response headers are never public. */
  Access authorize(String operation, Request request) throws IOException {
    String path = request.key().isEmpty() ? request.parameter("prefix") : request.key();
    if (!S3Names.isBucket(request.bucket())
        || List.of(path.split("/", -1)).contains(SnapshotIds.DIRECTORY)
        || request.query().keySet().stream()
            .anyMatch(name -> name.equals("versionId") || name.startsWith("response-"))) {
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
    boolean listable = usesAcls && Acls.isPublic(bucket);
    BucketPolicy policy =
        BucketPolicy.stored(
            bucket != null && usesPolicy ? bucket.xattr(Xattrs.POLICY) : null, request.bucket());
    switch (operation) {
      case "GetObject", "HeadObject" -> {
        boolean readable = policy.allowsRead(request.key());
        if (readable || usesAcls) {
          return Access.anonymous(
              request.bucket(), !readable, listable || policy.allowsListing(request.key()));
        }
      }
      case "ListObjects", "ListObjectsV2", "HeadBucket", "GetBucketLocation" -> {
        if (listable
            || policy.allowsListing(request.parameter("prefix"))
            || (policy.showsLocation() && operation.equals("GetBucketLocation"))) {
          return Access.anonymous(request.bucket(), true, true);
        }
      }
      default -> {}
    }
    throw Authenticator.anonymous();
  }

  void get(Call call) throws IOException {
    byte[] policy = storage.require(call, List.of(Xattrs.POLICY)).node().xattr(Xattrs.POLICY);
    if (policy == null) {
      throw S3Error.NO_SUCH_BUCKET_POLICY.because("The bucket has no policy");
    }
    call.response().headers().set("Content-Type", "application/json");
    call.response().send(200, policy);
  }

  void put(Call call) throws IOException {
    long bucket = storage.bucket(call.request().bucket());
    var _ = call.payload().withChecksum(null);
    byte[] policy = call.body(MAX_POLICY_BYTES);
    var _ = BucketPolicy.parse(policy, call.request().bucket());
    requireAllowed(call, PublicAccessBlock.BLOCK_POLICY);
    storage.setXattr(call, bucket, Xattrs.POLICY, policy);
    call.response().send(204);
  }

  void delete(Call call) throws IOException {
    storage.setXattr(call, storage.bucket(call.request().bucket()), Xattrs.POLICY, null);
    call.response().send(204);
  }
}
