package dev.ashlar.s3.objects;

import dev.ashlar.client.CommitOptions;
import dev.ashlar.client.Guard;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ClusterDirectories;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MonitorRequest;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.rules.StorageClasses;
import dev.ashlar.s3.settings.Locks;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.storage.StoredObject;
import dev.ashlar.s3.storage.Xattrs;
import dev.ashlar.s3.wire.Algorithm;
import dev.ashlar.s3.wire.Checksum;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.S3Names;
import dev.ashlar.s3.wire.XmlWriter;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The multipart uploads in progress, which are objects of a hidden bucket.
 *
 * <p>An upload is the directory object {@code INODE/ID/}, named after the inode of its bucket, and
 * a part is a file in it such as {@code p00001}. The upload ends in the one step that takes the
 * directory's digest, which a completion does in its commit. Its parts are deleted afterwards, by
 * any gateway if this one fails.
 */
public record Uploads(Storage storage) {
  static final String BUCKET = ClusterDirectories.UPLOADS;

  private static final Logger LOG = LoggerFactory.getLogger(Uploads.class);
  private static final SecureRandom RANDOM = new SecureRandom();

  /** An upload id: the start time, followed by a random number. */
  private static final Pattern ID = Pattern.compile("[0-7][0-9a-f]{31}");

  /** As a delimiter, it lists each upload as an object and all its parts as one prefix. */
  private static final String PARTS = "/p";

  /**
   * @param bucket the inode of the bucket that it is for
   * @param area the inode of the hidden bucket
   * @param prefix the upload's key in it
   * @param policy the policy of the object and its parts
   */
  public record Upload(
      long bucket,
      long area,
      String prefix,
      String id,
      ObjectReply.Node node,
      String policy,
      @Nullable Algorithm algorithm,
      boolean composite) {
    long directory() {
      return node.attr().inode();
    }

    public ObjectLock lock() {
      String hex = Xattrs.read(node, Xattrs.DIGEST).getOrDefault("lock", "");
      return ObjectLock.parse(hex.matches("([0-9a-f]{2})+") ? HexFormat.of().parseHex(hex) : null);
    }

    @Nullable String checksumType() {
      return algorithm == null ? null : composite ? Checksum.COMPOSITE : Checksum.FULL_OBJECT;
    }

    StageOptions partOptions(long modifiedNs) {
      return StageOptions.DEFAULT.withMode(0600).withPolicy(policy).withModified(modifiedNs);
    }
  }

  /** An upload in a listing. */
  public record Summary(String key, String id, Map<String, String> fields) {
    Summary(String key, String id) {
      this(key, id, Map.of());
    }

    XmlWriter describe(XmlWriter xml, StorageClasses classes) {
      String algorithm = fields.getOrDefault("algorithm", "");
      if (!algorithm.isEmpty()) {
        xml.addDisplayed("ChecksumAlgorithm", algorithm)
            .add(
                "ChecksumType",
                "true".equals(fields.get("composite")) ? Checksum.COMPOSITE : Checksum.FULL_OBJECT);
      }
      return xml.add("StorageClass", classes.nameOf(fields.getOrDefault("policy", "")));
    }

    public Instant started() {
      return Instant.ofEpochMilli(HexFormat.fromHexDigitsToLong(id, 0, 16));
    }
  }

  String create(
      long bucket,
      String key,
      CommitOptions options,
      ObjectLock lock,
      String policy,
      @Nullable Algorithm algorithm,
      boolean composite)
      throws AshlarException {
    long area = area();
    if (area == 0) {
      area = storage.fs().mkdirs(S3Names.path(storage.root()) + "/" + BUCKET, 0700).inode();
    }
    String id =
        HexFormat.of().toHexDigits(storage.clock().millis())
            + HexFormat.of().toHexDigits(RANDOM.nextLong());
    Map<String, String> fields =
        new TreeMap<>(
            Map.of(
                "key",
                key,
                "algorithm",
                algorithm == null ? "" : algorithm.name(),
                "composite",
                Boolean.toString(composite),
                "policy",
                policy,
                "lock",
                HexFormat.of().formatHex(lock.toBytes())));
    storage
        .objects()
        .putDirectory(area, bucket + "/" + id, false, Xattrs.with(options, Xattrs.DIGEST, fields));
    return id;
  }

  /** Returns the inode of the hidden bucket, or 0 before the first upload. */
  private long area() throws AshlarException {
    return storage.objects().find(BUCKET, "", List.of()).bucket();
  }

  /** The upload that a request names. */
  Upload require(Request request) throws IOException {
    ObjectReply.Found target = storage.find(request.bucket(), request.key(), List.of());
    String id = request.parameter("uploadId");
    if (ID.matcher(id).matches()) {
      String prefix = target.bucket() + "/" + id + "/";
      ObjectReply.Found found = storage.objects().find(BUCKET, prefix, StoredObject.WITHOUT_PARTS);
      ObjectReply.Node node = found.object();
      Map<String, String> fields = node == null ? Map.of() : Xattrs.read(node, Xattrs.DIGEST);
      if (node != null && request.key().equals(fields.get("key"))) {
        String algorithm = fields.getOrDefault("algorithm", "");
        Upload upload =
            new Upload(
                target.bucket(),
                found.bucket(),
                prefix,
                id,
                node,
                fields.getOrDefault("policy", "").isEmpty()
                    ? target.policy()
                    : fields.getOrDefault("policy", ""),
                algorithm.isEmpty() ? null : Algorithm.parse(algorithm),
                "true".equals(fields.get("composite")));
        new Locks(storage).requireLockOf(upload.lock(), request);
        return upload;
      }
    }
    throw missing();
  }

  static S3Exception missing() {
    return S3Error.NO_SUCH_UPLOAD.because(
        "The upload does not exist: it was completed or aborted, or has expired");
  }

  /** Translates a failure to write a part: NOT_FOUND means that the upload has ended. */
  static IOException explain(AshlarException e) {
    return e.code() == ErrorCode.NOT_FOUND ? missing() : e;
  }

  static String partName(int number) {
    return "p" + Integer.toString(100_000 + number).substring(1);
  }

  /** The first parts after a number, by their numbers. */
  NavigableMap<Integer, StoredObject> parts(Upload upload, int after, int limit)
      throws AshlarException {
    NavigableMap<Integer, StoredObject> parts = new TreeMap<>();
    for (ObjectReply.Item item :
        storage
            .objects()
            .list(upload.area, upload.prefix + "p", "", upload.prefix + partName(after), limit)) {
      ObjectReply.Node node = item.node();
      String number = item.key().substring(upload.prefix.length() + 1);
      if (node != null && number.matches("\\d{5}")) {
        parts.put(Integer.parseInt(number), new StoredObject(node));
      }
    }
    return parts;
  }

  /** Visits the uploads of a bucket, in the order of their start. */
  public void forEach(long bucket, Storage.Task<Summary> visitor) throws IOException {
    String prefix = bucket + "/";
    scan(
        area(),
        prefix,
        item -> {
          ObjectReply.Node node = item.node();
          String id = S3Names.path(item.key().substring(prefix.length()));
          if (node != null && ID.matcher(id).matches()) {
            Map<String, String> fields = Xattrs.read(node, Xattrs.DIGEST);
            visitor.run(new Summary(fields.getOrDefault("key", ""), id, fields));
          }
        });
  }

  /** Like {@link #discard(Upload)}, but fails if a completion or another abort has come first. */
  void abort(Upload upload) throws IOException {
    if (!Calls.attempt(
        () -> storage.fs().removexattr(upload.directory(), ObjectCommand.DIGEST),
        ErrorCode.NO_ATTRIBUTE,
        ErrorCode.NOT_FOUND)) {
      throw missing();
    }
    discard(upload);
  }

  /** Ends an upload, and frees its parts. */
  public void discard(Upload upload) throws IOException {
    var _ = storage.objects().remove(upload.area, upload.prefix, null);
    removeParts(upload.area, upload.prefix);
  }

  /** Ends an upload unless a condition has ceased to hold. */
  public void discard(long bucket, Summary upload, Guard conditions) throws IOException {
    long area = area();
    String prefix = bucket + "/" + upload.id + "/";
    if (conditions.attempt(() -> storage.versions().delete(area, prefix, "", null, false))) {
      removeParts(area, prefix);
    }
  }

  private void removeParts(long area, String prefix) throws IOException {
    List<ObjectReply.Item> page;
    do {
      page = storage.objects().list(area, prefix, "", "", Listings.MAX_KEYS);
      Storage.inParallel(page, item -> storage.objects().remove(area, item.key(), null));
    } while (page.size() == Listings.MAX_KEYS);
  }

  /** Discards the uploads of a deleted bucket. Any that a failure leaves behind will expire. */
  void discardAll(long bucket) {
    try {
      var _ = discardIdle(bucket + "/", Instant.MAX);
    } catch (IOException e) {
      LOG.warn(
          "Cannot remove the uploads of a deleted bucket before they expire: {}", e.getMessage());
    }
  }

  /**
   * Discards the uploads that have got no part since a time, and the parts of those that have
   * ended. Returns the failures by the paths of their uploads.
   */
  public Map<String, Exception> discardIdle(String prefix, Instant since) throws IOException {
    Map<String, Exception> failures = new TreeMap<>();
    long area = area();

    String[] lastUpload = {""};
    scan(
        area,
        prefix,
        item -> {
          ObjectReply.Node node = item.node();
          if (node == null) {
            String upload = item.key().substring(0, item.key().length() - 1);
            if (!upload.equals(lastUpload[0])) {
              tryDiscard(area, upload, null, failures);
            }
          } else {
            lastUpload[0] = item.key();
            if (Instant.EPOCH.plusNanos(node.attr().modifiedNs()).isBefore(since)) {
              tryDiscard(area, item.key(), node.attr(), failures);
            }
          }
        });
    return failures;
  }

  /**
   * Records a failure, so that the sweep continues with the next upload. Throws on an outage.
   *
   * @param idle the upload as it was listed, or null if it had ended. It stays if it has changed
   */
  private void tryDiscard(
      long area, String prefix, @Nullable Attr idle, Map<String, Exception> failures)
      throws AshlarException {
    try {
      Calls.Action<AshlarException> end =
          idle == null
              ? () -> storage.objects().prune(area, prefix)
              : () -> storage.objects().remove(area, prefix, idle);
      if (Calls.attempt(end, ErrorCode.EXISTS)) {
        removeParts(area, prefix);
      }
    } catch (IOException | RuntimeException e) {
      if (e instanceof AshlarException known && Retry.isOutage(known)) {
        throw known;
      }
      if (failures.size() < MonitorRequest.ReportJob.MAX_FAILURES) {
        failures.put(S3Names.path(storage.root()) + "/" + BUCKET + "/" + S3Names.path(prefix), e);
      }
    }
  }

  private void scan(long area, String prefix, Storage.Task<ObjectReply.Item> visitor)
      throws IOException {
    for (String after = ""; area != 0 && after != null; ) {
      List<ObjectReply.Item> page =
          storage.objects().list(area, prefix, PARTS, after, Listings.MAX_KEYS);
      for (ObjectReply.Item item : page) {
        visitor.run(item);
      }
      after = page.size() < Listings.MAX_KEYS ? null : page.getLast().key();
    }
  }
}
