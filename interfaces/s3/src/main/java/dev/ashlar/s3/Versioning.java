package dev.ashlar.s3;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.s3.auth.Authenticator;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.XmlElement;
import dev.ashlar.s3.wire.XmlWriter;
import io.netty.handler.codec.http.HttpHeaders;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** The versioning of buckets, and the version ids in requests and responses. */
record Versioning(Storage storage) {
  static final String ID_HEADER = "x-amz-version-id";
  static final String MARKER_HEADER = "x-amz-delete-marker";

  void get(Call call) throws IOException {
    String status =
        switch (storage.settings(call.request().bucket()).versioning()) {
          case OFF -> null;
          case ENABLED -> "Enabled";
          case SUSPENDED -> "Suspended";
        };
    call.response().send(new XmlWriter("VersioningConfiguration").add("Status", status));
  }

  void put(Call call) throws IOException {
    XmlElement document = call.document("VersioningConfiguration", Call.SMALL_DOCUMENT_BYTES);
    if (!document.texts("MfaDelete").stream().allMatch("Disabled"::equals)) {
      throw Routes.unsupported("MfaDelete");
    }
    if ("true".equals(document.optional("ExcludeFolders"))) {
      throw Routes.unsupported("Excluding objects from versioning");
    }
    String status = document.required("Status");
    if (!status.equals("Enabled") && !status.equals("Suspended")) {
      throw S3Error.MALFORMED_XML.because("Status must be Enabled or Suspended");
    }
    long bucket = storage.bucket(call.request().bucket());
    configure(() -> storage.versions(call).setVersioning(bucket, status.equals("Enabled")));
    call.response().send(200);
  }

  /** Runs a change of a bucket's settings, which its present ones may forbid. */
  static void configure(Calls.Action<AshlarException> change) throws IOException {
    try {
      change.run();
    } catch (AshlarException e) {
      throw e.code() == ErrorCode.CONFLICT
          ? S3Error.INVALID_BUCKET_STATE.because(String.valueOf(e.getMessage()), e)
          : e;
    }
  }

  /** Checks a version id of a request. Returns the empty text for none, and refuses an empty id. */
  static String id(@Nullable String text) throws S3Exception {
    if (text == null || text.equals(ObjectVersion.NULL) || ObjectVersion.parseId(text) >= 0) {
      return text == null ? "" : text;
    }
    throw S3Error.INVALID_ARGUMENT.because(
        "The version id is not one that this gateway has given out");
  }

  static String id(Request request) throws S3Exception {
    return id(request.query().get("versionId"));
  }

  /** The version that a request names, which must have data. The response gets its id. */
  static StoredObject require(Call call, ObjectReply.Found found) throws S3Exception {
    ObjectReply.Node node = Storage.requireBucket(found).object();
    String id = id(call.request());
    if (!call.access().seesMissing()
        && (id.isEmpty() ? StoredObject.of(found) == null : node == null)) {
      throw Authenticator.anonymous();
    }
    HttpHeaders headers = call.response().commonHeaders();
    if (node != null && node.xattr(ObjectVersion.XATTR) != null) {
      headers.set(ID_HEADER, StoredObject.version(node).name());
    }
    boolean marker = node != null && StoredObject.version(node).deleteMarker();
    if (node == null || marker) {
      headers.set(MARKER_HEADER, marker);
    }
    if (node != null && marker && !id.isEmpty()) {
      headers.set("Last-Modified", Response.date(new StoredObject(node).modified()));
      throw S3Error.METHOD_NOT_ALLOWED.because("The version is a delete marker");
    }
    return require(found, id);
  }

  static StoredObject require(ObjectReply.Found found, String id) throws S3Exception {
    ObjectReply.Node node = Storage.requireBucket(found).object();
    if (id.isEmpty() || StoredObject.of(found) != null) {
      return StoredObject.require(found);
    }
    throw node == null
        ? S3Error.NO_SUCH_VERSION.because("The version does not exist")
        : S3Error.INVALID_REQUEST.because("The version is a delete marker");
  }
}
