package dev.ashlar.s3.storage;

import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.s3.auth.Authenticator;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.request.Response;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import io.netty.handler.codec.http.HttpHeaders;
import org.jspecify.annotations.Nullable;

/** Finds the version of an object that a request names. */
public final class RequestedVersion {
  private RequestedVersion() {}

  /** Checks a version id of a request. Returns the empty text for none, and refuses an empty id. */
  public static String id(@Nullable String text) throws S3Exception {
    if (text == null || text.equals(ObjectVersion.NULL) || ObjectVersion.parseId(text) >= 0) {
      return text == null ? "" : text;
    }
    throw S3Error.INVALID_ARGUMENT.because(
        "The version id is not one that this gateway has given out");
  }

  public static String id(Request request) throws S3Exception {
    return id(request.query().get("versionId"));
  }

  /** The version that a request names, which must have data. The response gets its id. */
  public static StoredObject require(Call call, ObjectReply.Found found) throws S3Exception {
    ObjectReply.Node node = StoredObject.requireBucket(found).object();
    String id = id(call.request());
    if (!call.access().seesMissing()
        && (id.isEmpty() ? StoredObject.of(found) == null : node == null)) {
      throw Authenticator.anonymous();
    }
    HttpHeaders headers = call.response().commonHeaders();
    if (node != null && node.xattr(ObjectVersion.XATTR) != null) {
      headers.set(Response.VERSION_HEADER, StoredObject.version(node).name());
    }
    boolean marker = node != null && StoredObject.version(node).deleteMarker();
    if (node == null || marker) {
      headers.set(Response.MARKER_HEADER, marker);
    }
    if (node != null && marker && !id.isEmpty()) {
      headers.set("Last-Modified", Response.date(new StoredObject(node).modified()));
      throw S3Error.METHOD_NOT_ALLOWED.because("The version is a delete marker");
    }
    return require(found, id);
  }

  public static StoredObject require(ObjectReply.Found found, String id) throws S3Exception {
    ObjectReply.Node node = StoredObject.requireBucket(found).object();
    if (id.isEmpty() || StoredObject.of(found) != null) {
      return StoredObject.require(found);
    }
    throw node == null
        ? S3Error.NO_SUCH_VERSION.because("The version does not exist")
        : S3Error.INVALID_REQUEST.because("The version is a delete marker");
  }
}
