package dev.ashlar.s3.objects;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BucketSettings;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.request.Response;
import dev.ashlar.s3.settings.Locks;
import dev.ashlar.s3.storage.Preconditions;
import dev.ashlar.s3.storage.RequestedVersion;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.storage.StoredObject;
import dev.ashlar.s3.wire.LeadingSlashes;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.XmlElement;
import dev.ashlar.s3.wire.XmlWriter;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** DeleteObject and DeleteObjects. */
public record Deletes(Storage storage) {
  /** The preconditions of a delete. A null field matches any object. */
  private record Expected(@Nullable String etag, @Nullable String size, @Nullable String modified) {
    boolean isAnything() {
      return etag == null && size == null && modified == null;
    }

    boolean isMetBy(StoredObject object) {
      return (etag == null || Preconditions.matches(etag, object))
          && (size == null || size.equals(Long.toString(object.size())))
          && (modified == null || object.modified().equals(Preconditions.time(modified)));
    }
  }

  public void deleteOne(Call call) throws IOException {
    Request request = call.request();

    if ("true".equalsIgnoreCase(request.header("x-minio-force-delete"))) {
      throw S3Error.unsupported("MinIO's forced deletion of all versions");
    }
    ObjectReply.Deleted deleted =
        delete(
            call,
            storage.bucket(request.bucket()),
            request.key(),
            RequestedVersion.id(request),
            new Expected(
                request.header("if-match"),
                request.header("x-amz-if-match-size"),
                request.header("x-amz-if-match-last-modified-time")));
    if (!deleted.version().isEmpty()) {
      call.response().headers().set(Response.VERSION_HEADER, deleted.version());
    }
    if (deleted.deleteMarker()) {
      call.response().headers().set(Response.MARKER_HEADER, true);
    }
    call.response().send(204);
  }

  /** A key without an object counts as deleted, unless the request expects one. */
  private ObjectReply.Deleted delete(
      Call call, long bucket, String key, String version, Expected expected) throws IOException {
    if (call.access().limits().noDelete() && !addsOnlyMarker(call, bucket, key, version)) {
      call.access().requireDelete();
    }
    Attr object = expected.isAnything() ? null : findExpected(call, key, version, expected);
    try {
      ObjectReply.Deleted deleted =
          storage.versions(call).delete(bucket, key, version, object, Locks.bypasses(call));
      // A version that an earlier release has stored may have several names.
      return version.isEmpty() ? deleted : new ObjectReply.Deleted(version, deleted.deleteMarker());
    } catch (AshlarException e) {
      Locks.explainIgnoredBypass(call, e);
      if (object == null || (e.code() != ErrorCode.EXISTS && e.code() != ErrorCode.NOT_FOUND)) {
        throw e;
      }
      var _ = findExpected(call, key, version, expected);
      throw Preconditions.conflict(e);
    }
  }

  /** A folder has no versions, and suspended versioning deletes the version "null". */
  private boolean addsOnlyMarker(Call call, long bucket, String key, String version)
      throws IOException {
    if (!version.isEmpty() || key.endsWith("/")) {
      return false;
    }
    ObjectReply.ResolvedObject now = storage.resolve(call.request().bucket(), "", "", List.of());
    return now.found().bucket() == bucket
        && now.settings().versioning() == BucketSettings.Versioning.ENABLED;
  }

  private Attr findExpected(Call call, String key, String version, Expected expected)
      throws IOException {
    ObjectReply.Found found =
        storage.resolve(call.request().bucket(), key, version, StoredObject.DIGEST_ONLY).found();
    if (found.object() != null && StoredObject.of(found) == null) {
      throw Preconditions.failed(); // a delete marker
    }
    StoredObject object = RequestedVersion.require(found, version);
    if (!expected.isMetBy(object)) {
      throw Preconditions.failed();
    }
    return object.attr();
  }

  public void deleteMany(Call call) throws IOException {
    long bucket = storage.bucket(call.request().bucket());
    XmlElement document = call.document("Delete", Call.LARGE_DOCUMENT_BYTES);
    List<XmlElement> objects = document.all("Object");
    if (objects.isEmpty() || objects.size() > Listings.MAX_KEYS) {
      throw S3Error.MALFORMED_XML.because(
          "A request deletes 1 to " + Listings.MAX_KEYS + " objects");
    }
    for (XmlElement object : objects) {
      var _ = object.required("Key");
    }
    Map<Integer, S3Exception> failures = new ConcurrentHashMap<>();
    Map<Integer, ObjectReply.Deleted> results = new ConcurrentHashMap<>();
    Storage.Task<Integer> attempt =
        i -> {
          try {
            results.put(i, delete(call, bucket, objects.get(i)));
            failures.remove(i);

          } catch (S3Exception e) {
            failures.put(i, e);
          } catch (AshlarException e) {
            S3Exception failure = S3Error.translate(e);
            if (failure.error() == S3Error.SERVICE_UNAVAILABLE) {
              throw failure; // each further key would wait as long
            }
            failures.put(i, failure);
          }
        };
    Storage.inParallel(IntStream.range(0, objects.size()).boxed().toList(), attempt);
    // The previous version of a key could not become current while another key was in its way.
    Storage.inParallel(
        failures.entrySet().stream()
            .filter(failure -> failure.getValue().error() == S3Error.KEY_CONFLICT)
            .map(Map.Entry::getKey)
            .toList(),
        attempt);
    XmlWriter xml = new XmlWriter("DeleteResult");
    for (int i = 0; i < objects.size(); i++) {
      S3Exception failure = failures.get(i);
      if (failure != null || !"true".equalsIgnoreCase(document.optional("Quiet"))) {
        xml.start(failure == null ? "Deleted" : "Error")
            .add("Key", objects.get(i).required("Key"))
            .add("VersionId", objects.get(i).optional("VersionId"));
        ObjectReply.Deleted deleted = results.get(i);
        if (deleted != null && deleted.deleteMarker()) {
          xml.add("DeleteMarker", true).add("DeleteMarkerVersionId", deleted.version());
        }
        if (failure != null) {
          xml.add("Code", failure.error().code())
              .addDisplayed("Message", String.valueOf(failure.getMessage()));
        }
        xml.end();
      }
    }
    call.response().send(xml);
  }

  private ObjectReply.Deleted delete(Call call, long bucket, XmlElement object) throws IOException {
    String key = LeadingSlashes.drop(object.required("Key"));
    call.access().requireKey(key);
    return delete(
        call,
        bucket,
        key,
        RequestedVersion.id(object.optional("VersionId")),
        new Expected(
            object.optional("ETag"), object.optional("Size"), object.optional("LastModifiedTime")));
  }
}
