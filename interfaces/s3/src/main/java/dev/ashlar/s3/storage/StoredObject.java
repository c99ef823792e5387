package dev.ashlar.s3.storage;

import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** An existing S3 object or upload part: its file's metadata and its {@link Digest}. */
public record StoredObject(ObjectReply.Node node, Digest digest) {
  public static final List<String> DIGEST_ONLY =
      List.of(Xattrs.DIGEST, ObjectCommand.CONTENT_VERSION);
  public static final List<String> WITHOUT_PARTS =
      List.of(
          Xattrs.DIGEST,
          ObjectCommand.CONTENT_VERSION,
          Xattrs.METADATA,
          Xattrs.TAGS,
          ObjectLock.XATTR,
          Xattrs.ACL);
  public static final List<String> WITH_PARTS =
      Stream.concat(WITHOUT_PARTS.stream(), Stream.of(Xattrs.PART_SIZES, Xattrs.PART_CHECKSUMS))
          .toList();

  public StoredObject(ObjectReply.Node node) {
    this(node, Digest.of(node));
  }

  /** Returns null if there is no object, or a delete marker. */
  public static @Nullable StoredObject of(ObjectReply.Found found) {
    ObjectReply.Node node = found.object();
    return node == null || version(node).deleteMarker() ? null : new StoredObject(node);
  }

  /** An object of a bucket without versioning is its latest version, "null". */
  public static ObjectVersion version(ObjectReply.Node node) {
    byte[] stored = node.xattr(ObjectVersion.XATTR);
    return stored == null ? new ObjectVersion(0, true, false, true) : ObjectVersion.parse(stored);
  }

  public ObjectLock lock() {
    return ObjectLock.parse(node.xattr(ObjectLock.XATTR));
  }

  public static StoredObject require(ObjectReply.Found found) throws S3Exception {
    StoredObject object = of(requireBucket(found));
    if (object == null) {
      throw missing();
    }
    return object;
  }

  public static S3Exception missing() {
    return S3Error.NO_SUCH_KEY.because("The key does not exist");
  }

  public Attr attr() {
    return node.attr();
  }

  public long size() {
    return attr().isDirectory() ? 0 : attr().size();
  }

  /** In whole seconds. The time of a directory itself changes with its entries. */
  public Instant modified() {
    String stored =
        attr().isDirectory() ? Xattrs.read(node, Xattrs.DIGEST).getOrDefault("modified", "") : "";
    long timeNs = stored.matches("[0-8]?\\d{1,18}") ? Long.parseLong(stored) : attr().modifiedNs();
    return Instant.EPOCH.plusNanos(timeNs).truncatedTo(ChronoUnit.SECONDS);
  }

  static ObjectReply.Found requireBucket(ObjectReply.Found found) throws S3Exception {
    if (found.bucket() == 0) {
      throw S3Error.NO_SUCH_BUCKET.because("The bucket does not exist");
    }
    return found;
  }
}
