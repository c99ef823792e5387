package dev.ashlar.s3;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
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
record Deletes(Storage storage) {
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

  void deleteOne(Call call) throws IOException {
    Request request = call.request();
    if (request.headers().contains("if-none-match")
        || request.headers().contains("if-unmodified-since")) {
      throw Routes.unsupported("A deletion with If-None-Match or If-Unmodified-Since");
    }
    delete(
        request.bucket(),
        storage.bucket(request.bucket()),
        request.key(),
        new Expected(
            request.header("if-match"),
            request.header("x-amz-if-match-size"),
            request.header("x-amz-if-match-last-modified-time")));
    call.response().send(204);
  }

  /** A key without an object counts as deleted. */
  private void delete(String bucket, long inode, String key, Expected expected) throws IOException {
    if (expected.isAnything()) {
      var _ = storage.objects().remove(inode, key, null);
      return;
    }
    StoredObject object = findExpected(bucket, key, expected);
    try {
      if (object != null) {
        var _ = storage.objects().remove(inode, key, object.attr());
      }
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.EXISTS) {
        throw e;
      }
      var _ = findExpected(bucket, key, expected);
      throw Preconditions.conflict(e);
    }
  }

  private @Nullable StoredObject findExpected(String bucket, String key, Expected expected)
      throws IOException {
    StoredObject object = StoredObject.of(storage.find(bucket, key, StoredObject.DIGEST_ONLY));
    if (object != null && !expected.isMetBy(object)) {
      throw Preconditions.failed();
    }
    return object;
  }

  void deleteMany(Call call) throws IOException {
    String bucket = call.request().bucket();
    long inode = storage.bucket(bucket);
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
    Storage.inParallel(
        IntStream.range(0, objects.size()).boxed().toList(),
        i -> {
          try {
            delete(bucket, inode, objects.get(i));
          } catch (S3Exception e) {
            failures.put(i, e);
          } catch (AshlarException e) {
            S3Exception failure = S3Exception.of(e);
            if (failure.error() == S3Error.SERVICE_UNAVAILABLE) {
              throw failure; // each further key would wait as long
            }
            failures.put(i, failure);
          }
        });
    XmlWriter xml = new XmlWriter("DeleteResult");
    for (int i = 0; i < objects.size(); i++) {
      S3Exception failure = failures.get(i);
      if (failure != null || !"true".equalsIgnoreCase(document.optional("Quiet"))) {
        xml.start(failure == null ? "Deleted" : "Error")
            .add("Key", objects.get(i).required("Key"))
            .add("VersionId", objects.get(i).optional("VersionId"));
        if (failure != null) {
          xml.add("Code", failure.error().code())
              .addDisplayed("Message", String.valueOf(failure.getMessage()));
        }
        xml.end();
      }
    }
    call.response().send(xml);
  }

  private void delete(String bucket, long inode, XmlElement object) throws IOException {
    S3Names.requireKey(object.required("Key"));
    Routes.requireNullVersion(object.optional("VersionId"));
    delete(
        bucket,
        inode,
        object.required("Key"),
        new Expected(
            object.optional("ETag"), object.optional("Size"), object.optional("LastModifiedTime")));
  }
}
