package dev.ashlar.s3.objects;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.request.ListingPrefix;
import dev.ashlar.s3.storage.RequestedVersion;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.storage.StoredObject;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.Uris;
import dev.ashlar.s3.wire.XmlWriter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.util.Base64;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** ListObjects, ListObjectsV2 and ListObjectVersions. */
public record Listings(Storage storage) {
  public static final int MAX_KEYS = 1_000;

  /**
   * @param next the last key, if more follow
   */
  private record Page(List<ObjectReply.Item> items, int limit, @Nullable String next) {}

  @FunctionalInterface
  private interface Source {
    List<ObjectReply.Item> list(long bucket, String prefix, String delimiter, int limit)
        throws IOException;
  }

  public void listV1(Call call) throws IOException {
    Request request = call.request();
    UnaryOperator<String> encode = encoding(request);
    Page page = fetch(call, ListingPrefix.of(request).position(request.parameter("marker")));
    // Only some clients decode this prefix, so it gets only the escapes that those need.
    String prefix = request.parameter("prefix");
    if (!request.parameter("encoding-type").isEmpty()) {
      prefix = prefix.replace("%", "%25").replace("+", "%2B");
    }
    XmlWriter xml =
        head("ListBucketResult", request, page)
            .addDisplayed("Prefix", prefix)
            .add("Marker", encode.apply(request.parameter("marker")))
            .add("NextMarker", page.next == null ? null : keyEncoding(request).apply(page.next));
    send(call, xml, page, "Contents", true);
  }

  public void listV2(Call call) throws IOException {
    Request request = call.request();
    UnaryOperator<String> encode = encoding(request);
    if (!request.parameter("list-type").equals("2")) {
      throw S3Error.INVALID_ARGUMENT.because("list-type must be 2");
    }
    String token = request.parameter("continuation-token");
    String startAfter = request.parameter("start-after");
    Page page =
        fetch(
            call,
            token.isEmpty() ? ListingPrefix.of(request).position(startAfter) : fromToken(token));
    XmlWriter xml =
        head("ListBucketResult", request, page)
            .add("Prefix", encode.apply(request.parameter("prefix")))
            .add("KeyCount", page.items.size())
            .add("ContinuationToken", request.query().get("continuation-token"))
            .add("NextContinuationToken", page.next == null ? null : toToken(page.next))
            .add("StartAfter", startAfter.isEmpty() ? null : encode.apply(startAfter));
    send(call, xml, page, "Contents", request.parameter("fetch-owner").equalsIgnoreCase("true"));
  }

  public void listVersions(Call call) throws IOException {
    Request request = call.request();
    UnaryOperator<String> encode = encoding(request);
    String after = ListingPrefix.of(request).position(request.parameter("key-marker"));
    long afterId = markerId(request, after);
    Page page =
        fetch(
            call,
            (bucket, prefix, delimiter, limit) ->
                storage.versions().list(bucket, prefix, delimiter, after, afterId, limit));
    XmlWriter xml =
        head("ListVersionsResult", request, page)
            .add("Prefix", encode.apply(request.parameter("prefix")))
            .add("KeyMarker", encode.apply(request.parameter("key-marker")))
            .add("VersionIdMarker", request.parameter("version-id-marker"));
    if (page.next != null) {
      // A null version is continued from by its position, since it may be deleted meanwhile.
      ObjectReply.Node last = page.items.getLast().node();
      long id = last == null ? 0 : StoredObject.version(last).id();
      xml.add("NextKeyMarker", keyEncoding(request).apply(page.next))
          .add("NextVersionIdMarker", id == 0 ? ObjectVersion.NULL : ObjectVersion.format(id));
    }
    send(call, xml, page, "Version", true);
  }

  private long markerId(Request request, String key) throws IOException {
    String marker = request.parameter("version-id-marker");
    if (key.isEmpty() && !marker.isEmpty()) {
      throw S3Error.INVALID_ARGUMENT.because("version-id-marker needs a key-marker");
    }
    if (!marker.equals(ObjectVersion.NULL)) {
      return marker.isEmpty() ? Long.MAX_VALUE : ObjectVersion.parseId(RequestedVersion.id(marker));
    }
    ObjectReply.Node node =
        storage.resolve(request.bucket(), key, marker, List.of()).found().object();
    return node == null ? 0 : StoredObject.version(node).id();
  }

  private Page fetch(Call call, String after) throws IOException {
    return fetch(
        call,
        (bucket, prefix, delimiter, limit) ->
            storage.objects().list(bucket, prefix, delimiter, after, limit));
  }

  private Page fetch(Call call, Source source) throws IOException {
    Request request = call.request();
    int limit = Math.min(request.count("max-keys", MAX_KEYS), MAX_KEYS);
    long bucket = storage.bucket(request.bucket());
    if (limit == 0) {
      return new Page(List.of(), 0, null);
    }
    call.takeDocumentSlot();
    List<ObjectReply.Item> items =
        source.list(
            bucket, ListingPrefix.of(request).stored(), request.parameter("delimiter"), limit + 1);
    return items.size() > limit
        ? new Page(items.subList(0, limit), limit, items.get(limit - 1).key())
        : new Page(items, limit, null);
  }

  private static XmlWriter head(String root, Request request, Page page) throws S3Exception {
    return addOptions(new XmlWriter(root).add("Name", request.bucket()), request)
        .add("MaxKeys", page.limit)
        .add("IsTruncated", page.next != null);
  }

  static XmlWriter addOptions(XmlWriter xml, Request request) throws S3Exception {
    String delimiter = request.parameter("delimiter");
    return xml.add("Delimiter", delimiter.isEmpty() ? null : encoding(request).apply(delimiter))
        .add("EncodingType", request.parameter("encoding-type").isEmpty() ? null : "url");
  }

  private void send(Call call, XmlWriter xml, Page page, String element, boolean withOwner)
      throws IOException {
    UnaryOperator<String> encode = keyEncoding(call.request());
    for (ObjectReply.Item item : page.items) {
      ObjectReply.Node node = item.node();
      if (node != null) {
        StoredObject object = new StoredObject(node);
        ObjectVersion version = StoredObject.version(node);
        xml.start(version.deleteMarker() ? "DeleteMarker" : element)
            .add("Key", encode.apply(item.key()));
        if (element.equals("Version")) {
          xml.add("VersionId", version.name()).add("IsLatest", version.latest());
        }
        xml.addTime("LastModified", object.modified());
        if (!version.deleteMarker()) {
          xml.add("ETag", object.digest().quoted())
              .add("Size", object.size())
              .add("StorageClass", storage.classes().nameOf(object.attr().policy()));
        }

        (withOwner ? Call.addOwner(xml, "Owner") : xml).end();
      }
    }
    page.items.stream()
        .filter(item -> item.node() == null)
        .forEach(item -> xml.start("CommonPrefixes").add("Prefix", encode.apply(item.key())).end());
    call.response().send(xml);
  }

  /** Returns the form in which a listing shows stored keys. */
  static UnaryOperator<String> keyEncoding(Request request) throws S3Exception {
    UnaryOperator<String> encode = encoding(request);
    ListingPrefix prefix = ListingPrefix.of(request);
    return key -> encode.apply(prefix.show(key));
  }

  /** Returns the encoding of keys that the client has requested. */
  static UnaryOperator<String> encoding(Request request) throws S3Exception {
    return switch (request.parameter("encoding-type")) {
      case "" -> UnaryOperator.identity();
      case "url" -> Uris::encodePath;
      default -> throw S3Error.INVALID_ARGUMENT.because("encoding-type must be url");
    };
  }

  static String toToken(String key) {
    return Base64.getUrlEncoder().withoutPadding().encodeToString(key.getBytes(UTF_8));
  }

  static String fromToken(String token) throws S3Exception {
    try {
      return UTF_8
          .newDecoder()
          .decode(ByteBuffer.wrap(Base64.getUrlDecoder().decode(token)))
          .toString();
    } catch (IllegalArgumentException | CharacterCodingException e) {
      throw S3Error.INVALID_ARGUMENT.because("The continuation token is not one from a listing", e);
    }
  }
}
