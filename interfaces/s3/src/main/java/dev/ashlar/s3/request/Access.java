package dev.ashlar.s3.request;

import dev.ashlar.protocol.message.AccessKey;
import dev.ashlar.protocol.message.KeyLimits;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.S3Names;
import java.time.Instant;
import java.util.List;

/**
 * What the sender of a request may do.
 *
 * @param needsPublicAcl whether an object may be read only if its own ACL is public
 * @param seesMissing whether it may learn that a key does not exist
 */
public record Access(AccessKey key, KeyLimits limits, boolean needsPublicAcl, boolean seesMissing) {
  public static Access of(ObjectReply.Authenticated signer, Instant now) throws S3Exception {
    Access access = new Access(signer.signer().key(), signer.limits(), false, true);
    long expiresMs = signer.limits().expiresMs();
    if (expiresMs != 0 && now.toEpochMilli() >= expiresMs) {
      throw access.denied("expired at " + Instant.ofEpochMilli(expiresMs));
    }
    return access;
  }

  /** For a request that {@code PublicAccess} has allowed. */
  public static Access anonymous(String bucket, boolean needsPublicAcl, boolean seesMissing) {
    return new Access(
        new AccessKey("", "anonymous", List.of(bucket), true, 0),
        KeyLimits.NONE,
        needsPublicAcl,
        seesMissing);
  }

  public void require(String operation, Request request) throws S3Exception {
    if (request.bucket().isEmpty() && request.key().isEmpty()) {
      return;
    }
    boolean writes = !request.method().equals("GET") && !request.method().equals("HEAD");
    requireBucket(request.bucket(), writes);
    if (!request.key().isEmpty()) {
      requireKey(request.key());
    } else if (operation.startsWith("List")) {
      requirePrefix(ListingPrefix.of(request).stored());
    } else if (writes && !operation.equals("CreateBucket") && !operation.equals("DeleteObjects")) {
      requireWholeBucket();
    }
  }

  public void requireBucket(String bucket, boolean writes) throws S3Exception {
    if (!key.covers(bucket) || (writes && key.readOnly())) {
      throw denied(key.covers(bucket) ? "is read-only" : "is for other buckets");
    }
    if (!S3Names.isBucket(bucket)) {
      throw S3Error.INVALID_BUCKET_NAME.because(
          "The name of the bucket is invalid: " + S3Names.BUCKET_RULE);
    }
  }

  public void requireKey(String objectKey) throws S3Exception {
    requirePrefix(objectKey);
    S3Names.requireKey(objectKey);
  }

  private void requirePrefix(String text) throws S3Exception {
    if (!text.startsWith(limits.prefix())) {
      throw denied("is limited to the prefix '" + limits.prefix() + "'");
    }
  }

  public void requireWholeBucket() throws S3Exception {
    if (!limits.prefix().isEmpty() || limits.noDelete()) {
      throw denied("has limits, so it cannot change or delete a bucket");
    }
  }

  /** For anything that destroys data, or removes its protection. */
  public void requireDelete() throws S3Exception {
    if (limits.noDelete()) {
      throw denied("cannot delete or overwrite objects, or weaken their locks");
    }
  }

  /** Whether the key is limited to buckets or a prefix. */
  public boolean isLimited() {
    return !key.buckets().isEmpty() || !limits.prefix().isEmpty();
  }

  private S3Exception denied(String reason) {
    return S3Error.ACCESS_DENIED.because("The key '" + key.name() + "' " + reason);
  }
}
