package dev.ashlar.s3.objects;

import dev.ashlar.client.FileRange;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.s3.previous.PreviousRelease;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.request.Response;
import dev.ashlar.s3.storage.Digest;
import dev.ashlar.s3.storage.Part;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.storage.StoredObject;
import dev.ashlar.s3.wire.Algorithm;
import dev.ashlar.s3.wire.Checksum;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.XmlElement;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * CompleteMultipartUpload. The object shares the data of the parts, and records the upload's id.
 */
public record Completion(Storage storage) {
  private static final Logger LOG = LoggerFactory.getLogger(Completion.class);

  /** The minimum size of every part but the last, as in S3. */
  private static final long MIN_PART_BYTES = 5 << 20;

  public void complete(Call call) throws IOException {
    Request request = call.request();
    // The checksum in the headers is that of the object, not of this document.
    NavigableMap<Integer, XmlElement> listed =
        parse(XmlElement.parse(call.body(Call.LARGE_DOCUMENT_BYTES), "CompleteMultipartUpload"));
    Digest digest;
    try {
      // If a part was deleted or replaced meanwhile, the second attempt reports the precise error.
      digest =
          Retry.times(2, e -> e.code() == ErrorCode.VERSION_GONE, () -> assemble(call, listed));
    } catch (S3Exception e) {
      // An earlier or concurrent attempt may have succeeded.
      StoredObject object =
          StoredObject.of(
              storage
                  .resolve(request.bucket(), request.key(), "", StoredObject.DIGEST_ONLY)
                  .found());
      if (object == null
          || object.digest().upload().isEmpty()
          || !object.digest().upload().equals(request.parameter("uploadId"))
          || !object.digest().etag().equals(etag(listed.values()))) {
        throw e;
      }
      digest = object.digest();
      if (PreviousRelease.keepsCompletedUploads(storage.fs())) {
        discardIfLeft(request);
      }
      ObjectVersion version = StoredObject.version(object.node());
      if (!version.isNull()) {
        call.response().headers().set(Response.VERSION_HEADER, version.name());
      }
    }
    call.response()
        .send(
            digest.addTo(
                Multipart.head("CompleteMultipartUploadResult", request)
                    .add("Location", call.url(request.path()))));
  }

  private static NavigableMap<Integer, XmlElement> parse(XmlElement document) throws S3Exception {
    var _ = document.required("Part");
    NavigableMap<Integer, XmlElement> listed = new TreeMap<>();
    for (XmlElement part : document.all("Part")) {
      var _ = part.required("ETag");
      long number = Request.number("PartNumber", part.required("PartNumber").strip());
      if (number < 1 || number > Multipart.MAX_PARTS) {
        throw S3Error.INVALID_PART.because("Part numbers are from 1 to " + Multipart.MAX_PARTS);
      }
      if (!listed.isEmpty() && number <= listed.lastKey()) {
        throw S3Error.INVALID_PART_ORDER.because("The parts must be listed in ascending order");
      }
      listed.put((int) number, part);
    }
    return listed;
  }

  private Digest assemble(Call call, NavigableMap<Integer, XmlElement> listed) throws IOException {
    Request request = call.request();
    Uploads.Upload upload = new Uploads(storage).require(request);
    String type = request.header(Checksum.TYPE_HEADER);
    if (type != null && upload.checksumType() != null && !type.equals(upload.checksumType())) {
      throw S3Error.BAD_DIGEST.because("The upload has the checksum type " + upload.checksumType());
    }
    List<FileRange> ranges = new ArrayList<>();
    List<Part> parts = new ArrayList<>();
    long size = 0;
    NavigableMap<Integer, StoredObject> stored = new TreeMap<>();
    for (Map.Entry<Integer, XmlElement> entry : listed.entrySet()) {
      int number = entry.getKey();
      if (!stored.containsKey(number)) {
        stored =
            new Uploads(storage)
                .parts(upload, number - 1, Math.min(listed.size(), Listings.MAX_KEYS));
      }
      StoredObject part = checked(number, entry.getValue(), stored.get(number));
      if (part.size() < MIN_PART_BYTES && number != listed.lastKey()) {
        throw S3Error.ENTITY_TOO_SMALL.because(
            "Part " + number + " has less than 5 MiB, and is not the last");
      }
      ranges.add(FileRange.whole(part.attr()));
      parts.add(new Part(size, part.size(), part.digest().checksum()));
      size += part.size();
    }
    String declared = request.header("x-amz-mp-object-size");
    if (declared != null && !declared.equals(Long.toString(size))) {
      throw S3Error.INVALID_REQUEST.because("The parts have " + size + " bytes, not " + declared);
    }
    Digest digest =
        new Digest(etag(listed.values()), checksum(request, upload, parts), upload.id());
    new Target(storage, call, upload)
        .compose(ranges, digest, Part.addTo(Metadata.of(upload.node()).toOptions(), parts));
    discard(upload);
    return digest;
  }

  private static StoredObject checked(int number, XmlElement listed, @Nullable StoredObject part)
      throws S3Exception {
    if (part == null || !part.digest().hasEtag(listed.required("ETag"))) {
      throw S3Error.INVALID_PART.because(
          "Part " + number + " was not uploaded, or has another ETag");
    }
    for (Algorithm algorithm : Algorithm.values()) {
      String value = listed.optional(algorithm.element());
      if (value != null
          && !value.isEmpty()
          && !new Checksum(algorithm, value).equals(part.digest().checksum())) {
        throw S3Error.INVALID_PART.because("Part " + number + " has another checksum");
      }
    }
    return part;
  }

  /** The multipart ETag: the MD5 of the parts' MD5s, and their count. Empty if one is malformed. */
  private static String etag(Collection<XmlElement> parts) throws S3Exception {
    MessageDigest md5 = Algorithm.digest("MD5");
    for (XmlElement part : parts) {
      String etag = part.required("ETag").strip().replace("\"", "");
      if (!etag.matches("[0-9a-f]{32}(-1)?")) {
        return "";
      }
      md5.update(HexFormat.of().parseHex(etag, 0, 32));
    }
    return HexFormat.of().formatHex(md5.digest()) + "-" + parts.size();
  }

  private static @Nullable Checksum checksum(
      Request request, Uploads.Upload upload, List<Part> parts) throws S3Exception {
    Checksum given = Checksum.in(request.headers());
    Algorithm algorithm =
        upload.algorithm() == null && given != null ? given.algorithm() : upload.algorithm();
    if (algorithm == null) {
      return null;
    }
    Algorithm.Running ofChecksums = algorithm.start();
    byte[] crc = new byte[algorithm.bytes()];
    for (Part part : parts) {
      Checksum checksum = part.checksum();
      if (checksum == null || checksum.algorithm() != algorithm) {
        throw S3Error.INVALID_REQUEST.because(
            "Not all parts were uploaded with the checksum " + algorithm);
      }
      ofChecksums.update().accept(ByteBuffer.wrap(checksum.bytes()));
      crc = algorithm.isCrc() ? algorithm.combine(crc, checksum.bytes(), part.size()) : crc;
    }
    boolean composite = upload.composite() || !algorithm.isCrc();
    Checksum bare = Checksum.of(algorithm, composite ? ofChecksums.finish().get() : crc);
    Checksum whole = composite ? new Checksum(algorithm, bare.value() + "-" + parts.size()) : bare;
    if (given != null && !given.equals(whole) && !given.equals(bare)) {
      throw S3Error.BAD_DIGEST.because("The parts do not match the checksum of the object");
    }
    return whole;
  }

  /** An earlier attempt may have stored the object and left the upload. */
  private void discardIfLeft(Request request) {
    try {
      discard(new Uploads(storage).require(request));
    } catch (IOException e) {
      LOG.debug("A completed upload is gone, or will expire: {}", e.getMessage());
    }
  }

  /** A failure is harmless, because the object is complete. */
  private void discard(Uploads.Upload upload) {
    try {
      new Uploads(storage).discard(upload);
    } catch (IOException e) {
      LOG.debug("The parts of a completed upload are gone, or will expire: {}", e.getMessage());
    }
  }
}
