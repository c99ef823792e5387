package dev.ashlar.s3.objects;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BucketSettings;
import dev.ashlar.protocol.message.KeyLimits;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.settings.Versioning;
import dev.ashlar.s3.storage.CannedAcl;
import dev.ashlar.s3.storage.EmptyTrees;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.storage.Xattrs;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Names;
import dev.ashlar.s3.wire.Uris;
import dev.ashlar.s3.wire.XmlElement;
import dev.ashlar.s3.wire.XmlWriter;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.regex.Matcher;

/** The operations on whole buckets. */
public record Buckets(Storage storage) {
  private static final int MAX_LISTED = 10_000;
  private static final int PAGE = 1_000;

  public void list(Call call) throws IOException {
    Request request = call.request();
    int limit = Math.clamp(request.count("max-buckets", MAX_LISTED), 1, MAX_LISTED);
    call.takeDocumentSlot();
    List<MasterReply.Entry> found =
        buckets(
            Listings.fromToken(request.parameter("continuation-token")),
            limit + 1,
            name ->
                name.startsWith(request.parameter("prefix")) && call.access().key().covers(name));
    XmlWriter xml =
        Call.addOwner(new XmlWriter("ListAllMyBucketsResult"), "Owner").start("Buckets");
    // The access time of a directory is that of its creation.
    found.stream()
        .limit(limit)
        .forEach(bucket ->
            xml.start("Bucket")
                .add("Name", bucket.name())
                .addTime("CreationDate", Instant.EPOCH.plusNanos(bucket.attr().accessedNs()))
                .end());
    call.response()
        .send(
            xml.end()
                .add("Prefix", request.query().get("prefix"))
                .add(
                    "ContinuationToken",
                    found.size() > limit ? Listings.toToken(found.get(limit - 1).name()) : null));
  }

  /** Lists the buckets after {@code start}, until it has {@code wanted} or none is left. */
  private List<MasterReply.Entry> buckets(String start, int wanted, Predicate<String> filter)
      throws AshlarException {
    List<MasterReply.Entry> found = new ArrayList<>();
    try {
      long root = storage.fs().resolve(storage.root()).attr().inode();
      for (String after = start; after != null && found.size() < wanted; ) {
        MasterReply.Entries page = storage.fs().readdir(root, after, PAGE);
        page.entries().stream()
            .filter(entry ->
                entry.attr().isDirectory()
                    && S3Names.isListedBucket(entry.name())
                    && filter.test(entry.name()))
            .forEach(found::add);
        after = page.more() ? page.entries().getLast().name() : null;
      }
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
    }
    return found;
  }

  /**
   * As in the region us-east-1, creating a bucket again succeeds. An empty bucket then gets the
   * requested settings, because it may be that of an earlier attempt, which failed half way.
   */
  public void create(Call call) throws IOException {
    String name = call.request().bucket();
    if (!S3Names.isNewBucket(name) && storage.objects().find(name, "", List.of()).bucket() == 0) {
      throw S3Error.INVALID_BUCKET_NAME.because(
          "The name of the bucket is invalid: " + S3Names.BUCKET_RULE);
    }
    byte[] body = call.body(Call.SMALL_DOCUMENT_BYTES);
    for (XmlElement setting :
        body.length == 0
            ? List.<XmlElement>of()
            : XmlElement.parse(body, "CreateBucketConfiguration").children()) {
      if (!setting.name().equals("LocationConstraint")) {
        throw S3Error.unsupported(setting.name() + " in CreateBucketConfiguration");
      }
    }
    boolean locks =
        "true".equalsIgnoreCase(call.request().header("x-amz-bucket-object-lock-enabled"));
    if (locks || CannedAcl.isPublic(call.request())) {
      call.access().requireWholeBucket();
    }
    if (locks) {}
    long bucket;
    boolean hasLock = false;
    try {
      long root = storage.fs().mkdirs(storage.root(), 0755).inode();
      Matcher owner = KeyLimits.OWNER.matcher(call.access().limits().owner());
      Attr created =
          owner.matches()
              ? storage
                  .objects()
                  .createBucket(
                      root,
                      name,
                      Integer.parseInt(owner.group(1)),
                      Integer.parseInt(owner.group(2)))
              : storage.objects().createBucket(root, name);
      bucket = created.inode();
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.EXISTS) {
        throw e;
      }
      ObjectReply.ResolvedObject existing = storage.versions().find(name, "", "", List.of());
      bucket = existing.found().bucket();
      hasLock = existing.settings().lock() != null;
      if (bucket == 0) {
        throw S3Error.BUCKET_ALREADY_EXISTS.because(
            "A file or a link has the name of the bucket", e);
      }
    }
    if (locks && !hasLock) {
      enableLock(call, bucket);
    }
    if (CannedAcl.isPublic(call.request()) && storage.fs().getattr(bucket).size() == 0) {
      storage.setXattr(call, bucket, Xattrs.ACL, CannedAcl.PUBLIC);
    }
    call.response().headers().set("Location", "/" + Uris.encode(name));
    call.response().send(200);
  }

  private void enableLock(Call call, long bucket) throws IOException {
    if (storage.fs().getattr(bucket).size() > 0) {
      throw S3Error.BUCKET_ALREADY_EXISTS.because(
          "The bucket exists without object lock: use PutObjectLockConfiguration");
    }
    Versioning.configure(() -> {
      storage.versions(call).setVersioning(bucket, true);
      storage.versions(call).setBucketLock(bucket, BucketSettings.DefaultRetention.NONE);
    });
  }

  public void head(Call call) throws IOException {
    var _ = storage.bucket(call.request().bucket());
    call.response().headers().set("x-amz-bucket-region", "us-east-1").setInt("Content-Length", 0);
    call.response().send(200);
  }

  /** DeleteBucket. Also removes empty directories, because object listings do not show them. */
  public void delete(Call call) throws IOException {
    String name = call.request().bucket();
    long bucket = storage.bucket(name);
    EmptyTrees trees = new EmptyTrees(storage);
    if (trees.isConfigured(storage.fs().getattr(bucket))) {
      throw S3Error.ACCESS_DENIED.because(
          "The bucket has a quota, a storage policy or a snapshot schedule: an administrator can remove it with 'ashlar rm -r'");
    }
    try {
      trees.clear(bucket, bucket, "");

      long root = storage.fs().resolve(storage.root()).attr().inode();
      if (!storage
          .fs()
          .guard()
          .named(root, name, bucket)
          .attempt(() -> storage.fs().rmdir(root, name))) {
        throw S3Error.NO_SUCH_BUCKET.because("The bucket was deleted during the request");
      }
    } catch (AshlarException e) {
      throw e.code() == ErrorCode.NOT_EMPTY || e.code() == ErrorCode.EXISTS
          ? S3Error.BUCKET_NOT_EMPTY.because(String.valueOf(e.getMessage()), e)
          : e;
    }
    new Uploads(storage).discardAll(bucket);
    call.response().send(204);
  }
}
