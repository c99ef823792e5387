package dev.ashlar.s3.storage;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.ashlar.client.CommitOptions;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.Uris;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The extended attributes of objects. Most hold pairs in the form of a URL's query. */
public final class Xattrs {
  public static final String DIGEST = ObjectCommand.DIGEST;
  public static final String METADATA = ObjectCommand.XATTR_PREFIX + "metadata";
  public static final String TAGS = BucketXattrs.TAGS;
  static final String PART_SIZES = ObjectCommand.XATTR_PREFIX + "part-sizes";
  static final String PART_CHECKSUMS = ObjectCommand.XATTR_PREFIX + "part-checksums";
  public static final String CORS = BucketXattrs.CORS;
  public static final String ACL = BucketXattrs.ACL;
  public static final String POLICY = BucketXattrs.POLICY;
  public static final String PUBLIC_ACCESS_BLOCK = BucketXattrs.PUBLIC_ACCESS_BLOCK;
  static final int MAX_BYTES = 64 << 10;

  private Xattrs() {}

  /** Users can write these attributes, so one that cannot be parsed counts as missing. */
  public static SortedMap<String, String> read(ObjectReply.Node node, String name) {
    byte[] value = node.xattr(name);
    try {
      return Uris.parseQuery(value == null ? "" : new String(value, ISO_8859_1));
    } catch (S3Exception e) {
      return new TreeMap<>();
    }
  }

  /** Returns null for no pairs. */
  public static byte @Nullable [] encode(Map<String, String> pairs) {
    return pairs.isEmpty() ? null : Uris.formatQuery(pairs).getBytes(ISO_8859_1);
  }

  public static CommitOptions with(CommitOptions options, String name, Map<String, String> pairs) {
    byte[] value = encode(pairs);
    return value == null ? options : options.withXattr(name, value);
  }
}
