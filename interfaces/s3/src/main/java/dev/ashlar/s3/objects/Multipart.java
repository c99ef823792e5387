package dev.ashlar.s3.objects;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.client.CommitOptions;
import dev.ashlar.client.FileWriter;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.request.ListingPrefix;
import dev.ashlar.s3.rules.StorageClasses;
import dev.ashlar.s3.settings.Locks;
import dev.ashlar.s3.storage.CannedAcl;
import dev.ashlar.s3.storage.Digest;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.storage.StoredObject;
import dev.ashlar.s3.storage.Xattrs;
import dev.ashlar.s3.wire.Algorithm;
import dev.ashlar.s3.wire.Checksum;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.XmlWriter;
import java.io.IOException;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Starts, fills, lists and aborts multipart uploads. */
public record Multipart(Storage storage) {
  static final int MAX_PARTS = 10_000;

  private static final Comparator<Uploads.Summary> ORDER =
      Comparator.comparing(
              (Uploads.Summary upload) -> upload.key().getBytes(UTF_8), Arrays::compareUnsigned)
          .thenComparing(Uploads.Summary::id);

  public void create(Call call) throws IOException {
    Request request = call.request();
    Algorithm algorithm = algorithm(request);
    boolean composite = isComposite(algorithm, request.header(Checksum.TYPE_HEADER));
    Metadata metadata = Metadata.of(request);
    ObjectReply.ResolvedObject target = Target.findFree(storage, request, List.of());
    ObjectLock lock = new Locks(storage).requested(call, target);
    String id =
        new Uploads(storage)
            .create(
                target.found().bucket(),
                request.key(),
                CannedAcl.isPublic(request)
                    ? metadata.toOptions().withXattr(Xattrs.ACL, CannedAcl.PUBLIC)
                    : metadata.toOptions(),
                lock,
                storage.classes().policy(request.header(StorageClasses.HEADER)),
                algorithm,
                composite);
    if (algorithm != null) {
      call.response()
          .headers()
          .set("x-amz-checksum-algorithm", algorithm.name())
          .set(Checksum.TYPE_HEADER, composite ? Checksum.COMPOSITE : Checksum.FULL_OBJECT);
    }
    call.response().send(head("InitiateMultipartUploadResult", request).add("UploadId", id));
  }

  static XmlWriter head(String root, Request request) {
    return new XmlWriter(root).add("Bucket", request.bucket()).addDisplayed("Key", request.key());
  }

  static @Nullable Algorithm algorithm(Request request) throws S3Exception {
    String name = request.header("x-amz-checksum-algorithm");
    return name == null ? null : Algorithm.parse(name);
  }

  private static boolean isComposite(@Nullable Algorithm algorithm, @Nullable String type)
      throws S3Exception {
    boolean possible = algorithm != null && algorithm != Algorithm.CRC64NVME;
    if (type == null || (possible && type.equals(Checksum.COMPOSITE))) {
      return possible;
    }
    if (algorithm == null || !algorithm.isCrc() || !type.equals(Checksum.FULL_OBJECT)) {
      throw S3Error.INVALID_REQUEST.because(
          "The checksum type " + type + " does not go with the algorithm " + algorithm);
    }
    return false;
  }

  static int partNumber(Request request) throws S3Exception {
    int number = request.count("partNumber", 0);
    if (number < 1 || number > MAX_PARTS) {
      throw S3Error.INVALID_ARGUMENT.because("partNumber must be from 1 to " + MAX_PARTS);
    }
    return number;
  }

  public void uploadPart(Call call) throws IOException {
    int number = partNumber(call.request());
    Uploads.Upload upload = new Uploads(storage).require(call.request());
    IncomingData.prepare(call, upload.algorithm());
    long nowNs = storage.nowNs();
    try (FileWriter writer =
        storage
            .fs()
            .stage(
                upload.directory(),
                Uploads.partName(number),
                upload.partOptions(nowNs).withExpectedSize(call.payload().length()))) {
      Digest digest = IncomingData.receive(call, writer);
      var _ = writer.commit(digest.addTo(CommitOptions.DEFAULT, writer.size(), nowNs));
      digest.addTo(call.response().headers());
    } catch (AshlarException e) {
      throw Uploads.explain(e);
    }
    call.response().send(200);
  }

  public void abort(Call call) throws IOException {
    Uploads uploads = new Uploads(storage);
    uploads.abort(uploads.require(call.request()));
    call.response().send(204);
  }

  public void listParts(Call call) throws IOException {
    Request request = call.request();
    int limit = Math.min(request.count("max-parts", Listings.MAX_KEYS), Listings.MAX_KEYS);
    int marker = Math.min(request.count("part-number-marker", 0), MAX_PARTS);
    Uploads uploads = new Uploads(storage);
    Uploads.Upload upload = uploads.require(request);
    call.takeDocumentSlot();
    NavigableMap<Integer, StoredObject> parts = uploads.parts(upload, marker, limit + 1);
    boolean truncated = parts.size() > limit && parts.pollLastEntry() != null && limit > 0;
    XmlWriter xml =
        addOwners(head("ListPartsResult", request).add("UploadId", upload.id()))
            .add("StorageClass", storage.classes().nameOf(upload.policy()))
            .add("ChecksumAlgorithm", upload.algorithm())
            .add("ChecksumType", upload.checksumType())
            .add("PartNumberMarker", marker)
            .add("NextPartNumberMarker", parts.isEmpty() ? 0 : parts.lastKey())
            .add("MaxParts", limit)
            .add("IsTruncated", truncated);
    parts.forEach((number, part) -> {
      xml.start("Part")
          .add("PartNumber", number)
          .addTime("LastModified", part.modified())
          .add("Size", part.size());
      part.digest().addTo(xml).end();
    });
    call.response().send(xml);
  }

  private static XmlWriter addOwners(XmlWriter xml) {
    return Call.addOwner(Call.addOwner(xml, "Initiator"), "Owner");
  }

  public void listUploads(Call call) throws IOException {
    Request request = call.request();
    UnaryOperator<String> encode = Listings.encoding(request);
    UnaryOperator<String> show = Listings.keyEncoding(request);
    int limit = Math.clamp(request.count("max-uploads", Listings.MAX_KEYS), 1, Listings.MAX_KEYS);
    call.takeDocumentSlot();
    NavigableSet<Uploads.Summary> page = firstUploads(request, limit + 1);
    boolean truncated = page.size() > limit && page.pollLast() != null;
    XmlWriter xml =
        Listings.addOptions(
                new XmlWriter("ListMultipartUploadsResult").add("Bucket", request.bucket()),
                request)
            .add("Prefix", encode.apply(request.parameter("prefix")))
            .add("KeyMarker", encode.apply(request.parameter("key-marker")))
            .add("UploadIdMarker", request.parameter("upload-id-marker"))
            .add("MaxUploads", limit)
            .add("IsTruncated", truncated);
    if (truncated) {
      xml.add("NextKeyMarker", show.apply(page.last().key()))
          .add("NextUploadIdMarker", page.last().id());
    }
    page.stream()
        .filter(upload -> !upload.id().isEmpty())
        .forEach(upload ->
            upload
                .describe(
                    addOwners(
                        xml.start("Upload")
                            .add("Key", show.apply(upload.key()))
                            .add("UploadId", upload.id())),
                    storage.classes())
                .addTime("Initiated", upload.started())
                .end());
    page.stream()
        .filter(upload -> upload.id().isEmpty())
        .forEach(
            common -> xml.start("CommonPrefixes").add("Prefix", show.apply(common.key())).end());
    call.response().send(xml);
  }

  /** Returns the first uploads after the marker. A common prefix is an entry without an id. */
  private NavigableSet<Uploads.Summary> firstUploads(Request request, int limit)
      throws IOException {
    ListingPrefix listed = ListingPrefix.of(request);
    String prefix = listed.stored();
    String delimiter = request.parameter("delimiter");
    String idMarker = request.parameter("upload-id-marker");
    Uploads.Summary marker =
        new Uploads.Summary(
            listed.position(request.parameter("key-marker")),
            idMarker.isEmpty() ? "~" : idMarker); // after all ids
    NavigableSet<Uploads.Summary> first = new TreeSet<>(ORDER);
    new Uploads(storage)
        .forEach(
            storage.bucket(request.bucket()),
            upload -> {
              int cut = delimiter.isEmpty() ? -1 : upload.key().indexOf(delimiter, prefix.length());
              Uploads.Summary shown =
                  cut < 0
                      ? upload
                      : new Uploads.Summary(
                          upload.key().substring(0, cut + delimiter.length()), "");
              if (upload.key().startsWith(prefix)
                  && ORDER.compare(shown, marker) > 0
                  && first.add(shown)
                  && first.size() > limit) {
                first.pollLast();
              }
            });
    return first;
  }
}
