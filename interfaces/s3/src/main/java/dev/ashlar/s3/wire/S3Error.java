package dev.ashlar.s3.wire;

import dev.ashlar.client.DirectoryQuotas;
import dev.ashlar.protocol.AshlarException;

/** The error codes that the gateway sends. */
public enum S3Error {
  ACCESS_DENIED("AccessDenied", 403),
  ACCESS_FORBIDDEN("AccessForbidden", 403),
  AUTHORIZATION_HEADER_MALFORMED("AuthorizationHeaderMalformed", 400),
  AUTHORIZATION_QUERY_MALFORMED("AuthorizationQueryParametersError", 400),
  BAD_DIGEST("BadDigest", 400),
  BAD_REQUEST("BadRequest", 400),
  BUCKET_ALREADY_EXISTS("BucketAlreadyExists", 409),
  BUCKET_NOT_EMPTY("BucketNotEmpty", 409),
  CONDITIONAL_REQUEST_CONFLICT("ConditionalRequestConflict", 409),
  DATA_LOST("DataLost", 409),
  ENTITY_TOO_LARGE("EntityTooLarge", 400),
  ENTITY_TOO_SMALL("EntityTooSmall", 400),
  INCOMPLETE_BODY("IncompleteBody", 400),
  INSUFFICIENT_STORAGE("InsufficientStorage", 507),
  INTERNAL_ERROR("InternalError", 500),
  INVALID_ACCESS_KEY_ID("InvalidAccessKeyId", 403),
  INVALID_ARGUMENT("InvalidArgument", 400),
  INVALID_BUCKET_NAME("InvalidBucketName", 400),
  INVALID_BUCKET_STATE("InvalidBucketState", 409),
  INVALID_DIGEST("InvalidDigest", 400),
  INVALID_KEY("InvalidKey", 400),
  INVALID_PART("InvalidPart", 400),
  INVALID_PART_ORDER("InvalidPartOrder", 400),
  INVALID_POLICY_DOCUMENT("InvalidPolicyDocument", 400),
  INVALID_RANGE("InvalidRange", 416),
  INVALID_REQUEST("InvalidRequest", 400),
  INVALID_RETENTION_PERIOD("InvalidRetentionPeriod", 400),
  INVALID_STORAGE_CLASS("InvalidStorageClass", 400),
  INVALID_TAG("InvalidTag", 400),
  INVALID_URI("InvalidURI", 400),
  KEY_CONFLICT("KeyConflict", 409),
  KEY_TOO_LONG("KeyTooLongError", 400),
  MALFORMED_POLICY("MalformedPolicy", 400),
  MALFORMED_POST_REQUEST("MalformedPOSTRequest", 400),
  MALFORMED_XML("MalformedXML", 400),
  METADATA_TOO_LARGE("MetadataTooLarge", 400),
  METHOD_NOT_ALLOWED("MethodNotAllowed", 405),
  MISSING_CONTENT_LENGTH("MissingContentLength", 411),
  NO_SUCH_BUCKET("NoSuchBucket", 404),
  NO_SUCH_BUCKET_POLICY("NoSuchBucketPolicy", 404),
  NO_SUCH_CONFIGURATION("NoSuchConfiguration", 404),
  NO_SUCH_CORS_CONFIGURATION("NoSuchCORSConfiguration", 404),
  NO_SUCH_ENCRYPTION("ServerSideEncryptionConfigurationNotFoundError", 404),
  NO_SUCH_KEY("NoSuchKey", 404),
  NO_SUCH_LIFECYCLE("NoSuchLifecycleConfiguration", 404),
  NO_SUCH_LOCK_CONFIGURATION("ObjectLockConfigurationNotFoundError", 404),
  NO_SUCH_OWNERSHIP_CONTROLS("OwnershipControlsNotFoundError", 404),
  NO_SUCH_PUBLIC_ACCESS_BLOCK("NoSuchPublicAccessBlockConfiguration", 404),
  NO_SUCH_REPLICATION("ReplicationConfigurationNotFoundError", 404),
  NO_SUCH_RETENTION("NoSuchObjectLockConfiguration", 404),
  NO_SUCH_TAG_SET("NoSuchTagSet", 404),
  NO_SUCH_UPLOAD("NoSuchUpload", 404),
  NO_SUCH_VERSION("NoSuchVersion", 404),
  NO_SUCH_WEBSITE("NoSuchWebsiteConfiguration", 404),
  NOT_IMPLEMENTED("NotImplemented", 501),
  PRECONDITION_FAILED("PreconditionFailed", 412),
  QUOTA_EXCEEDED("QuotaExceeded", 403),
  REQUEST_TIME_TOO_SKEWED("RequestTimeTooSkewed", 403),
  REQUEST_TIMEOUT("RequestTimeout", 400),
  SERVICE_UNAVAILABLE("ServiceUnavailable", 503),
  SIGNATURE_DOES_NOT_MATCH("SignatureDoesNotMatch", 403),
  SLOW_DOWN("SlowDown", 503),
  SHA256_MISMATCH("XAmzContentSHA256Mismatch", 400);

  private final String code;
  private final int status;

  S3Error(String code, int status) {
    this.code = code;
    this.status = status;
  }

  public String code() {
    return code;
  }

  public int status() {
    return status;
  }

  public S3Exception because(String message) {
    return new S3Exception(this, message, null);
  }

  public S3Exception because(String message, Throwable cause) {
    return new S3Exception(this, message, cause);
  }

  /** Translates the errors of the cluster that mean the same for every operation. */
  public static S3Exception translate(AshlarException e) {
    S3Error error =
        switch (e.code()) {
          case NOT_DIRECTORY, IS_DIRECTORY -> KEY_CONFLICT;
          case NOT_FOUND -> NO_SUCH_BUCKET;
          case NAME_TOO_LONG -> KEY_TOO_LONG;
          case TOO_LARGE -> ENTITY_TOO_LARGE;
          case INVALID -> INVALID_REQUEST;
          case UNSUPPORTED_VERSION -> NOT_IMPLEMENTED;
          case PERMISSION -> ACCESS_DENIED;
          case NO_SPACE -> DirectoryQuotas.isExceeded(e) ? QUOTA_EXCEEDED : INSUFFICIENT_STORAGE;
          case INTERNAL, CORRUPT -> INTERNAL_ERROR;
          case DATA_LOST -> DATA_LOST; // clients would retry a 5xx
          default -> SERVICE_UNAVAILABLE;
        };
    return error.because(String.valueOf(e.getMessage()), e);
  }

  public static S3Exception unsupported(String feature) {
    return NOT_IMPLEMENTED.because(feature + " is not implemented");
  }
}
