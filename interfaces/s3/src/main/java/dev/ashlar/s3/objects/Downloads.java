package dev.ashlar.s3.objects;

import dev.ashlar.client.FileReader;
import dev.ashlar.client.ObjectStore;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.s3.auth.Authenticator;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.request.Response;
import dev.ashlar.s3.request.ResponseChannel;
import dev.ashlar.s3.request.Transfer;
import dev.ashlar.s3.rules.LifecycleRule;
import dev.ashlar.s3.rules.StorageClasses;
import dev.ashlar.s3.settings.Expirations;
import dev.ashlar.s3.settings.Locks;
import dev.ashlar.s3.storage.CannedAcl;
import dev.ashlar.s3.storage.Part;
import dev.ashlar.s3.storage.Preconditions;
import dev.ashlar.s3.storage.RequestedVersion;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.storage.StoredObject;
import dev.ashlar.s3.wire.Checksum;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.Uris;
import dev.ashlar.s3.wire.XmlWriter;
import io.netty.handler.codec.http.HttpHeaders;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** GetObject, HeadObject and GetObjectAttributes. */
public record Downloads(Storage storage, Expirations expirations, KnownLosses losses) {
  private static final Pattern RANGE = Pattern.compile("bytes=(\\d*)-(\\d*)");

  /** Up to this size, a body is read before the response starts. */
  private static final int BUFFERED_BYTES = 64 << 10;

  public void get(Call call) throws IOException {
    Request request = call.request();
    Response response = call.response();
    List<String> xattrs =
        new ArrayList<>(
            request.query().containsKey("partNumber")
                ? StoredObject.WITH_PARTS
                : StoredObject.WITHOUT_PARTS);
    xattrs.addAll(Expirations.XATTRS);
    String version = RequestedVersion.id(request);
    try (ObjectStore.Opened opened =
        request.method().equals("HEAD")
            ? new ObjectStore.Opened(
                storage.versions().find(request.bucket(), request.key(), version, xattrs).found(),
                null)
            : storage.versions().open(request.bucket(), request.key(), version, xattrs)) {
      boolean showsMissing = call.access().seesMissing() && StoredObject.of(opened.found()) == null;
      if (call.access().needsPublicAcl()
          && !CannedAcl.isPublic(opened.found().object())
          && !showsMissing) {
        throw Authenticator.anonymous();
      }
      StoredObject object = RequestedVersion.require(call, opened.found());

      HttpHeaders headers = response.headers();
      describe(request, object, headers);
      List<LifecycleRule> rules = expirations.rules(opened.found().bucket());
      if (!rules.isEmpty() && version.isEmpty() && !SnapshotIds.isFrozen(object.attr().inode())) {
        Expirations.describe(
            call,
            rules,
            object.size(),
            Metadata.of(object.node()).tags(),
            rule -> Expirations.sinceMs(object.node(), rule));
      }
      if (!new Preconditions(request).allowsRead(object)) {
        response.send(304);
        return;
      }
      Part range = select(request, object, response);
      int status = headers.contains("Content-Range") ? 206 : 200;
      headers.set("Content-Length", range.size());
      addChecksum(request, object, range, headers);
      FileReader reader = opened.reader();
      if (reader == null) {
        response.send(status);
      } else {
        send(call, status, reader, range);
      }
    }
  }

  private void describe(Request request, StoredObject object, HttpHeaders headers)
      throws S3Exception {
    Metadata metadata = Metadata.of(object.node());
    headers
        .set("ETag", object.digest().quoted())
        .set("Last-Modified", Response.date(object.modified()))
        .set("Accept-Ranges", "bytes")
        .set("Content-Type", "binary/octet-stream");
    metadata.headers().forEach(headers::set);
    Locks.describe(object.lock(), headers);
    String storageClass = storage.classes().nameOf(object.attr().policy());
    if (!storageClass.equals(StorageClasses.STANDARD)) {
      headers.set(StorageClasses.HEADER, storageClass);
    }
    if (!metadata.tags().isEmpty()) {
      headers.setInt("x-amz-tagging-count", metadata.tags().size());
    }
    for (String name : Metadata.STANDARD) {
      String value = request.query().get("response-" + name);
      if (value != null) {
        headers.set(name, Uris.toHeader(value));
      }
    }
  }

  private static void addChecksum(
      Request request, StoredObject object, Part range, HttpHeaders headers) {
    Checksum whole = object.digest().checksum();
    Checksum own = range.checksum();
    if (whole != null
        && own != null
        && "ENABLED".equalsIgnoreCase(request.header("x-amz-checksum-mode"))) {
      headers.set(own.algorithm().header(), own.value()).set(Checksum.TYPE_HEADER, whole.type());
    }
  }

  /** The bytes that a request asks for. Sets the headers of a partial response. */
  private static Part select(Request request, StoredObject object, Response response)
      throws S3Exception {
    Part whole = new Part(0, object.size(), object.digest().checksum());
    String header = request.header("range");
    Part range;
    if (request.query().containsKey("partNumber")) {
      if (header != null) {
        throw S3Error.INVALID_REQUEST.because(
            "A request cannot have both a range and a part number");
      }
      List<Part> parts = Part.of(object);
      int number = Multipart.partNumber(request);
      if (number > Math.max(1, parts.size())) {
        throw S3Error.INVALID_PART.because("The object has no part " + number);
      }
      range = parts.isEmpty() ? whole : parts.get(number - 1);
      if (!parts.isEmpty()) {
        response.headers().setInt("x-amz-mp-parts-count", parts.size());
      }
    } else {
      range =
          header == null || !new Preconditions(request).allowsRange(object)
              ? null
              : parse(header, object.size(), response);
    }
    if (range != null && range.size() > 0) {
      response
          .headers()
          .set(
              "Content-Range",
              "bytes "
                  + range.offset()
                  + "-"
                  + (range.offset() + range.size() - 1)
                  + "/"
                  + object.size());
    }
    return range == null ? whole : range;
  }

  /** Returns null for a header that HTTP lets a server ignore, such as one with several ranges. */
  private static @Nullable Part parse(String header, long size, Response response)
      throws S3Exception {
    Matcher bounds = RANGE.matcher(header);
    if (!bounds.matches() || header.equals("bytes=-")) {
      return null;
    }
    boolean suffix = bounds.group(1).isEmpty();
    long first =
        suffix ? Math.max(0, size - saturated(bounds.group(2))) : saturated(bounds.group(1));
    long last = suffix || bounds.group(2).isEmpty() ? Long.MAX_VALUE : saturated(bounds.group(2));
    if (last < first) {
      return null;
    }
    if (first >= size) {
      response.commonHeaders().set("Content-Range", "bytes */" + size);
      throw S3Error.INVALID_RANGE.because(
          "The range starts after the end of the object, which has " + size + " bytes");
    }
    return new Part(first, Math.min(last, size - 1) - first + 1, null);
  }

  private static long saturated(String digits) {
    return new BigInteger(digits).min(BigInteger.valueOf(Long.MAX_VALUE)).longValue();
  }

  private void send(Call call, int status, FileReader reader, Part range) throws IOException {
    if (range.size() <= BUFFERED_BYTES) {
      ByteBuffer bytes = ByteBuffer.allocate((int) range.size());
      var _ = reader.read(range.offset(), bytes);
      call.response().send(status, bytes.array());
    } else {
      losses.requireReadable(reader, range);
      ResponseChannel body = new ResponseChannel(call.response(), status, range.size());
      try {
        Transfer.run(call, reader, range.offset(), range.size(), body);
      } catch (IOException e) {
        losses.note(reader, e);
        throw e;
      }
    }
    call.response().count(range.size());
  }

  public void attributes(Call call) throws IOException {
    Request request = call.request();
    StoredObject object = storage.require(call, StoredObject.WITH_PARTS);
    if (!new Preconditions(request).allowsRead(object)) {
      call.response().send(304);
      return;
    }
    List<String> wanted =
        List.of(
            String.join(",", request.headers().getAll("x-amz-object-attributes"))
                .split(" *, *", -1));
    XmlWriter xml =
        new XmlWriter("GetObjectAttributesResponse")
            .add("ETag", wanted.contains("ETag") ? object.digest().etag() : null)
            .add(
                "StorageClass",
                wanted.contains("StorageClass")
                    ? storage.classes().nameOf(object.attr().policy())
                    : null)
            .add("ObjectSize", wanted.contains("ObjectSize") ? object.size() : null);
    Checksum checksum = object.digest().checksum();
    if (checksum != null && wanted.contains("Checksum")) {
      checksum.addTo(xml.start("Checksum"));
      xml.end();
    }
    List<Part> parts = Part.of(object);
    if (!parts.isEmpty() && wanted.contains("ObjectParts")) {
      addParts(xml, request.headers(), parts);
    }
    call.response().headers().set("Last-Modified", Response.date(object.modified()));
    call.response().send(xml);
  }

  private static void addParts(XmlWriter xml, HttpHeaders headers, List<Part> parts)
      throws S3Exception {
    long marker =
        Request.number("x-amz-part-number-marker", headers.get("x-amz-part-number-marker", "0"));
    long limit =
        Math.min(
            Listings.MAX_KEYS,
            Request.number(
                "x-amz-max-parts", headers.get("x-amz-max-parts", "" + Listings.MAX_KEYS)));
    int end = (int) Math.min(parts.size(), marker + limit);
    xml.start("ObjectParts")
        .add("PartsCount", parts.size())
        .add("PartNumberMarker", marker)
        .add("NextPartNumberMarker", end)
        .add("MaxParts", limit)
        .add("IsTruncated", end < parts.size());
    for (int i = (int) Math.min(marker, end); i < end; i++) {
      Checksum checksum = parts.get(i).checksum();
      xml.start("Part").add("PartNumber", i + 1).add("Size", parts.get(i).size());
      if (checksum != null) {
        xml.add(checksum.algorithm().element(), checksum.value());
      }
      xml.end();
    }
    xml.end();
  }
}
