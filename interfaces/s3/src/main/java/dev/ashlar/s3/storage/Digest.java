package dev.ashlar.s3.storage;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.client.CommitOptions;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.auth.Payload;
import dev.ashlar.s3.wire.Algorithm;
import dev.ashlar.s3.wire.Checksum;
import dev.ashlar.s3.wire.XmlWriter;
import io.netty.handler.codec.http.HttpHeaders;
import java.util.HexFormat;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The ETag and checksum of an object or a part, stored in an extended attribute of its file.
 *
 * <p>The masters remove the attribute when the content changes. It also records the file's size and
 * modification time, to detect an attribute that a program has copied to another file.
 *
 * @param etag without quotes
 * @param upload the multipart upload that made the object; empty for none
 */
public record Digest(String etag, @Nullable Checksum checksum, String upload) {
  private static final Pattern ETAG = Pattern.compile("[0-9a-f]{32}(-\\d{1,5})?");
  private static final Pattern CHECKSUM = Pattern.compile("([A-Za-z0-9+/]+={0,2})(-\\d{1,5})?");

  public static Digest of(Payload.Result data) {
    return new Digest(data.md5(), data.checksum(), "");
  }

  /** The stored digest, or else one derived from the version of the file. */
  public static Digest of(ObjectReply.Node node) {
    Attr attr = node.attr();
    Map<String, String> fields = Xattrs.read(node, Xattrs.DIGEST);
    String etag = fields.getOrDefault("etag", "");
    return isCurrent(attr, fields) && ETAG.matcher(etag).matches()
        ? new Digest(etag, checksum(fields), fields.getOrDefault("upload", ""))
        : new Digest(
            identify(node, "") + "-1", null, ""); // the dash tells clients that it is no MD5
  }

  /** Whether a file is still as an S3 client wrote it. */
  public static boolean isCurrent(ObjectReply.Node node) {
    return isCurrent(node.attr(), Xattrs.read(node, Xattrs.DIGEST));
  }

  private static boolean isCurrent(Attr attr, Map<String, String> fields) {
    return attr.isDirectory()
        || (Long.toString(attr.size()).equals(fields.get("size"))
            && Long.toString(attr.modifiedNs()).equals(fields.get("modified")));
  }

  private static @Nullable Checksum checksum(Map<String, String> fields) {
    for (Algorithm algorithm : Algorithm.values()) {
      Matcher value = CHECKSUM.matcher(fields.getOrDefault(algorithm.name(), ""));
      if (value.matches() && value.group(1).length() == 4 * Math.ceilDiv(algorithm.bytes(), 3)) {
        return new Checksum(algorithm, value.group());
      }
    }
    return null;
  }

  /** Returns an MD5-like ETag that identifies the content of a file, or a range of it. */
  public static String identify(ObjectReply.Node node, String range) {
    Attr file = node.attr();
    byte[] version = node.xattr(ObjectCommand.CONTENT_VERSION);
    String identity =
        file.inode()
            + " "
            + (version == null ? file.version() : new String(version, UTF_8))
            + " "
            + file.modifiedNs()
            + " "
            + range;

    return HexFormat.of().formatHex(Algorithm.digest("MD5").digest(identity.getBytes(UTF_8)));
  }

  public String quoted() {
    return '"' + etag + '"';
  }

  /** Whether an ETag from a client, with or without quotes, is this one. */
  public boolean hasEtag(String given) {
    return given.strip().replace("\"", "").equals(etag);
  }

  public CommitOptions addTo(CommitOptions options, long size, long modifiedNs) {
    Map<String, String> fields =
        new TreeMap<>(
            Map.of(
                "etag", etag, "size", Long.toString(size), "modified", Long.toString(modifiedNs)));
    if (checksum != null) {
      fields.put(checksum.algorithm().name(), checksum.value());
    }
    if (!upload.isEmpty()) {
      fields.put("upload", upload);
    }
    return Xattrs.with(options, Xattrs.DIGEST, fields);
  }

  public void addTo(HttpHeaders headers) {
    headers.set("ETag", quoted());
    if (checksum != null) {
      checksum.addTo(headers);
    }
  }

  public XmlWriter addTo(XmlWriter xml) {
    xml.add("ETag", quoted());
    if (checksum != null) {
      checksum.addTo(xml);
    }
    return xml;
  }
}
