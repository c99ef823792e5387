package dev.ashlar.s3.objects;

import dev.ashlar.client.CommitOptions;
import dev.ashlar.client.FileRange;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.ObjectStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.request.Transfer;
import dev.ashlar.s3.rules.StorageClasses;
import dev.ashlar.s3.settings.Encryption;
import dev.ashlar.s3.storage.Digest;
import dev.ashlar.s3.storage.Part;
import dev.ashlar.s3.storage.Preconditions;
import dev.ashlar.s3.storage.RequestedVersion;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.storage.StoredObject;
import dev.ashlar.s3.wire.Algorithm;
import dev.ashlar.s3.wire.Checksum;
import dev.ashlar.s3.wire.LeadingSlashes;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.Uris;
import dev.ashlar.s3.wire.XmlWriter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.time.Instant;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * CopyObject and UploadPartCopy. Both share the data of the source, and read it only for a new
 * checksum.
 */
public record Copies(Storage storage) {
  public static final String SOURCE = "x-amz-copy-source";

  private static final Pattern RANGE = Pattern.compile("bytes=(\\d{1,18})-(\\d{1,18})");

  private record Source(String bucket, String key, String version) {}

  public void copyObject(Call call) throws IOException {
    Request request = call.request();
    Source name = source(call);
    boolean newHeaders = replaces(request, "x-amz-metadata-directive");
    boolean newTags = replaces(request, "x-amz-tagging-directive");
    Algorithm algorithm = Multipart.algorithm(request);
    Metadata given = Metadata.of(request);
    try (ObjectStore.Opened opened =
        storage.versions().open(name.bucket, name.key, name.version, StoredObject.WITH_PARTS)) {
      StoredObject source = checked(call, name, opened);
      boolean ontoItself = name.equals(new Source(request.bucket(), request.key(), ""));
      if (ontoItself
          && !newHeaders
          && !newTags
          && algorithm == null
          && !request.headers().contains(StorageClasses.HEADER)
          && !request.headers().contains(Encryption.HEADER)) {
        throw S3Error.INVALID_REQUEST.because(
            "A copy of an object onto itself must replace its metadata");
      }
      Target target = new Target(storage, call);
      if (ontoItself) {
        target.replaceOnly(opened.found());
      }
      Metadata old = Metadata.of(source.node());
      CommitOptions options =
          new Metadata((newHeaders ? given : old).headers(), (newTags ? given : old).tags())
              .toOptions();
      List<FileRange> ranges =
          source.size() == 0 ? List.of() : List.of(FileRange.whole(source.attr()));
      Digest digest = source.digest();
      if (algorithm == null) {
        // The copy keeps the part layout, but not the id of the source's upload.
        digest =
            new Digest(digest.etag(), digest.checksum(), digest.upload().isEmpty() ? "" : "copy");
        options = Part.addTo(options, Part.of(source));
      } else {
        digest = new Digest(digest.etag(), checksum(call, algorithm, opened, 0, source.size()), "");
      }
      target.compose(ranges, digest, options);
      call.response()
          .send(
              digest
                  .addTo(new XmlWriter("CopyObjectResult"))
                  .addTime("LastModified", target.modified()));
    }
  }

  public void copyPart(Call call) throws IOException {
    Request request = call.request();
    int number = Multipart.partNumber(request);
    Source name = source(call);
    Uploads.Upload upload = new Uploads(storage).require(request);
    try (ObjectStore.Opened opened =
        storage.versions().open(name.bucket, name.key, name.version, StoredObject.DIGEST_ONLY)) {
      StoredObject source = checked(call, name, opened);
      FileRange range = range(request.header(SOURCE + "-range"), source);
      if (range.length() > IncomingData.MAX_BYTES) {
        throw S3Error.ENTITY_TOO_LARGE.because("A part can have 5 GiB at most");
      }
      Algorithm algorithm = upload.algorithm();
      boolean md5Known = range.length() == source.size() && !source.digest().etag().contains("-");
      Digest digest =
          new Digest(
              md5Known
                  ? source.digest().etag()
                  : Digest.identify(source.node(), range.offset() + "+" + range.length()),
              algorithm == null
                  ? null
                  : checksum(call, algorithm, opened, range.offset(), range.length()),
              "");
      long nowNs = storage.nowNs();
      try {
        storage
            .fs()
            .compose(
                List.of(range),
                upload.directory(),
                Uploads.partName(number),
                upload.partOptions(nowNs),
                digest.addTo(CommitOptions.DEFAULT, range.length(), nowNs));
      } catch (AshlarException e) {
        throw Uploads.explain(e);
      }
      call.response()
          .send(
              digest
                  .addTo(new XmlWriter("CopyPartResult"))
                  .addTime("LastModified", Instant.EPOCH.plusNanos(nowNs)));
    }
  }

  private static Source source(Call call) throws S3Exception {
    String[] uri =
        call.request()
            .headers()
            .get(SOURCE, "")
            .replaceFirst("^/", "")
            .split("\\?(?=versionId=)", 2);
    String version =
        RequestedVersion.id(uri.length == 1 ? null : Uris.parseQuery(uri[1]).get("versionId"));
    String[] path = Uris.decode(uri[0]).split("/", 2);
    if (path.length == 1 || path[1].isEmpty()) {
      throw S3Error.INVALID_ARGUMENT.because(SOURCE + " must be BUCKET/KEY");
    }
    call.access().requireBucket(path[0], false);
    String key = LeadingSlashes.drop(path[1]);
    call.access().requireKey(key);
    return new Source(path[0], key, version);
  }

  private static StoredObject checked(Call call, Source name, ObjectStore.Opened opened)
      throws S3Exception {
    StoredObject source = RequestedVersion.require(opened.found(), name.version);
    if (source.node().xattr(ObjectVersion.XATTR) != null) {
      call.response()
          .headers()
          .set(SOURCE + "-version-id", StoredObject.version(source.node()).name());
    }
    if (!new Preconditions(call.request().headers(), SOURCE + "-").allowsRead(source)) {
      throw Preconditions.failed();
    }
    return source;
  }

  private static boolean replaces(Request request, String directive) throws S3Exception {
    return switch (request.headers().get(directive, "COPY")) {
      case "COPY" -> false;
      case "REPLACE" -> true;
      default -> throw S3Error.INVALID_ARGUMENT.because(directive + " must be COPY or REPLACE");
    };
  }

  private static FileRange range(@Nullable String header, StoredObject source) throws S3Exception {
    if (header == null) {
      return new FileRange(source.attr(), 0, source.size());
    }
    Matcher bounds = RANGE.matcher(header);
    if (!bounds.matches() || Long.parseLong(bounds.group(1)) > Long.parseLong(bounds.group(2))) {
      throw S3Error.INVALID_ARGUMENT.because(SOURCE + "-range must be bytes=FIRST-LAST");
    }
    long first = Long.parseLong(bounds.group(1));
    long last = Long.parseLong(bounds.group(2));
    if (last >= source.size()) {
      throw S3Error.INVALID_RANGE.because(
          "The range ends after the source, which has " + source.size() + " bytes");
    }
    return new FileRange(source.attr(), first, last - first + 1);
  }

  private static Checksum checksum(
      Call call, Algorithm algorithm, ObjectStore.Opened source, long offset, long length)
      throws IOException {
    Checksum known = StoredObject.require(source.found()).digest().checksum();
    FileReader reader = source.reader();
    if (known != null
        && known.algorithm() == algorithm
        && known.type().equals(Checksum.FULL_OBJECT)
        && (reader == null || length == reader.size())) {
      return known;
    }

    Algorithm.Running running = algorithm.start();
    if (reader != null) {
      Transfer.run(call, reader, offset, length, new Checksummer(running));
    }
    return Checksum.of(algorithm, running.finish().get());
  }

  private record Checksummer(Algorithm.Running running) implements WritableByteChannel {
    @Override
    public int write(ByteBuffer data) {
      int length = data.remaining();
      running.update().accept(data.duplicate());
      data.position(data.limit());
      return length;
    }

    @Override
    public boolean isOpen() {
      return true;
    }

    @Override
    public void close() {}
  }
}
