package dev.ashlar.s3;

import dev.ashlar.s3.auth.SigningRules;
import dev.ashlar.s3.objects.Buckets;
import dev.ashlar.s3.objects.Completion;
import dev.ashlar.s3.objects.Copies;
import dev.ashlar.s3.objects.Deletes;
import dev.ashlar.s3.objects.Downloads;
import dev.ashlar.s3.objects.KnownLosses;
import dev.ashlar.s3.objects.Listings;
import dev.ashlar.s3.objects.Multipart;
import dev.ashlar.s3.objects.Puts;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.request.Operation;
import dev.ashlar.s3.settings.Acls;
import dev.ashlar.s3.settings.Cors;
import dev.ashlar.s3.settings.Encryption;
import dev.ashlar.s3.settings.Expirations;
import dev.ashlar.s3.settings.Lifecycles;
import dev.ashlar.s3.settings.Locks;
import dev.ashlar.s3.settings.PublicAccess;
import dev.ashlar.s3.settings.PublicAccessBlock;
import dev.ashlar.s3.settings.Tags;
import dev.ashlar.s3.settings.UnsetSettings;
import dev.ashlar.s3.settings.Versioning;
import dev.ashlar.s3.storage.CannedAcl;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/** Finds the operation of a request, and refuses what the gateway does not implement. */
final class Routes {
  private static final List<String> UNSUPPORTED_HEADERS =
      List.of(
          "x-amz-server-side-encryption-",
          "x-amz-copy-source-server-side-encryption",
          "x-amz-grant-",
          "x-amz-website-redirect-location",
          "x-amz-write-offset-bytes",
          "x-amz-rename-",
          "x-amz-meta-snowball-");

  /** The accepted values of these headers. */
  private static final Map<String, Set<String>> SUPPORTED_VALUES =
      Map.of(
          "x-amz-acl", Set.of("", "private", "bucket-owner-full-control", "public-read"),
          "x-amz-bucket-object-lock-enabled", Set.of("false", "true"),
          "x-amz-object-ownership", Set.of("bucketownerenforced"));

  /**
   * The query parameters that select a feature of S3 or MinIO which the gateway lacks. The table
   * has at most their GET.
   */
  private static final Set<String> UNIMPLEMENTED =
      Set.of(
          """
          abac accelerate analytics annotation append events intelligent-tiering inventory logging
          metadataAnnotationTable metadataConfiguration metadataInventoryTable metadataJournalTable
          metadataTable metrics notification ownershipControls policyStatus renameObject replication
          replication-check replication-metrics replication-reset replication-reset-status
          requestPayment restore select session torrent website
          """
              .split("\\s+"));

  record Route(String name, Operation operation) {
    void run(Routes routes, Call call) throws IOException {
      Request request = call.request();
      call.access().require(name, request);
      // If these were ignored, a write would lose its lock, or a part would replace the object.
      for (String parameter : request.query().keySet()) {
        if (!request.isRead()
            && ((SigningRules.isAmzName(parameter) && request.headers().contains("authorization"))
                || (parameter.equals("partNumber") && !name.startsWith("UploadPart"))
                || (parameter.equals("x-id") && !request.parameter(parameter).equals(name)))) {
          throw S3Error.unsupported("The parameter '" + parameter + "'");
        }
      }
      routes.requireSupported(name, call);
      operation.run(call);
    }
  }

  private final Map<String, Route> table = new HashMap<>();

  /** The query parameters that select an operation of the table. */
  private final Set<String> subresources = new HashSet<>();

  private final Storage storage;
  private final Encryption encryption;

  Routes(Storage storage) {
    this.storage = storage;
    encryption = new Encryption(storage);
    Buckets buckets = new Buckets(storage);
    add("GET /", "ListBuckets", buckets::list);
    add("PUT /bucket", "CreateBucket", buckets::create);
    add("HEAD /bucket", "HeadBucket", buckets::head);
    add("DELETE /bucket", "DeleteBucket", buckets::delete);
    addUnsetSettings(new UnsetSettings(storage));
    Versioning versioning = new Versioning(storage);
    add("GET /bucket?versioning", "GetBucketVersioning", versioning::get);
    add("PUT /bucket?versioning", "PutBucketVersioning", versioning::put);
    PublicAccess policies = new PublicAccess(storage);
    add("GET /bucket?policy", "GetBucketPolicy", policies::get);
    add("GET /bucket?policyStatus", "GetBucketPolicyStatus", policies::status);
    add("PUT /bucket?policy", "PutBucketPolicy", policies::put);
    add("DELETE /bucket?policy", "DeleteBucketPolicy", policies::delete);
    PublicAccessBlock block = new PublicAccessBlock(storage);
    add("GET /bucket?publicAccessBlock", "GetPublicAccessBlock", block::get);
    add("PUT /bucket?publicAccessBlock", "PutPublicAccessBlock", block::put);
    add("DELETE /bucket?publicAccessBlock", "DeletePublicAccessBlock", block::delete);
    Expirations expirations = new Expirations(storage);
    Lifecycles lifecycles = new Lifecycles(storage, expirations);
    add("GET /bucket?lifecycle", "GetBucketLifecycleConfiguration", lifecycles::get);
    add("PUT /bucket?lifecycle", "PutBucketLifecycleConfiguration", lifecycles::put);
    add("DELETE /bucket?lifecycle", "DeleteBucketLifecycle", lifecycles::delete);
    add("GET /bucket?encryption", "GetBucketEncryption", encryption::get);
    add("PUT /bucket?encryption", "PutBucketEncryption", encryption::put);
    add("DELETE /bucket?encryption", "DeleteBucketEncryption", encryption::delete);
    Locks locks = new Locks(storage);
    add("GET /bucket?object-lock", "GetObjectLockConfiguration", locks::getConfiguration);
    add("PUT /bucket?object-lock", "PutObjectLockConfiguration", locks::putConfiguration);
    add("GET /bucket/key?retention", "GetObjectRetention", locks::getRetention);
    add("PUT /bucket/key?retention", "PutObjectRetention", locks::putRetention);
    add("GET /bucket/key?legal-hold", "GetObjectLegalHold", locks::getLegalHold);
    add("PUT /bucket/key?legal-hold", "PutObjectLegalHold", locks::putLegalHold);

    Listings listings = new Listings(storage);
    add("GET /bucket", "ListObjects", listings::listV1);
    add("GET /bucket?list-type", "ListObjectsV2", listings::listV2);
    add("GET /bucket?versions", "ListObjectVersions", listings::listVersions);

    Cors cors = new Cors(storage);
    add("GET /bucket?cors", "GetBucketCors", cors::get);
    add("PUT /bucket?cors", "PutBucketCors", cors::put);
    add("DELETE /bucket?cors", "DeleteBucketCors", cors::delete);

    Tags tags = new Tags(storage);
    Acls acls = new Acls(storage);
    Map.of("/bucket", "Bucket", "/bucket/key", "Object")
        .forEach((path, noun) -> {
          add("GET " + path + "?tagging", "Get" + noun + "Tagging", tags::get);
          add("PUT " + path + "?tagging", "Put" + noun + "Tagging", tags::put);
          add("DELETE " + path + "?tagging", "Delete" + noun + "Tagging", tags::delete);
          add("GET " + path + "?acl", "Get" + noun + "Acl", acls::get);
          add("PUT " + path + "?acl", "Put" + noun + "Acl", acls::put);
        });

    Downloads downloads = new Downloads(storage, expirations, new KnownLosses());
    add("GET /bucket/key", "GetObject", downloads::get);
    add("HEAD /bucket/key", "HeadObject", downloads::get);
    add("GET /bucket/key?attributes", "GetObjectAttributes", downloads::attributes);
    add("PUT /bucket/key", "PutObject", new Puts(storage, expirations)::put);
    add("COPY /bucket/key", "CopyObject", new Copies(storage)::copyObject);
    add("DELETE /bucket/key", "DeleteObject", new Deletes(storage)::deleteOne);
    add("POST /bucket?delete", "DeleteObjects", new Deletes(storage)::deleteMany);

    Multipart multipart = new Multipart(storage);
    add("POST /bucket/key?uploads", "CreateMultipartUpload", multipart::create);
    add("PUT /bucket/key?uploadId", "UploadPart", multipart::uploadPart);
    add("COPY /bucket/key?uploadId", "UploadPartCopy", new Copies(storage)::copyPart);
    add("POST /bucket/key?uploadId", "CompleteMultipartUpload", new Completion(storage)::complete);
    add("DELETE /bucket/key?uploadId", "AbortMultipartUpload", multipart::abort);
    add("GET /bucket/key?uploadId", "ListParts", multipart::listParts);
    add("GET /bucket?uploads", "ListMultipartUploads", multipart::listUploads);
  }

  private void addUnsetSettings(UnsetSettings unset) {
    add("GET /bucket?location", "GetBucketLocation", unset.empty("LocationConstraint"));
    add("GET /bucket?abac", "GetBucketAbac", unset.withDefault("AbacStatus", "Status", "Disabled"));
    add(
        "GET /bucket?accelerate",
        "GetBucketAccelerateConfiguration",
        unset.empty("AccelerateConfiguration"));
    add("GET /bucket?logging", "GetBucketLogging", unset.empty("BucketLoggingStatus"));
    add(
        "GET /bucket?notification",
        "GetBucketNotificationConfiguration",
        unset.empty("NotificationConfiguration"));
    add(
        "GET /bucket?requestPayment",
        "GetBucketRequestPayment",
        unset.withDefault("RequestPaymentConfiguration", "Payer", "BucketOwner"));
    add(
        "GET /bucket?ownershipControls",
        "GetBucketOwnershipControls",
        unset.missing(S3Error.NO_SUCH_OWNERSHIP_CONTROLS, "ownership controls"));
    add(
        "GET /bucket?replication",
        "GetBucketReplication",
        unset.missing(S3Error.NO_SUCH_REPLICATION, "replication rules"));
    add(
        "GET /bucket?website",
        "GetBucketWebsite",
        unset.missing(S3Error.NO_SUCH_WEBSITE, "website configuration"));
    add(
        "GET /bucket?analytics",
        "GetBucketAnalyticsConfiguration",
        unset.emptyList("ListBucketAnalyticsConfigurationResult"));
    add(
        "GET /bucket?intelligent-tiering",
        "GetBucketIntelligentTieringConfiguration",
        unset.emptyList("ListBucketIntelligentTieringConfigurationsOutput"));
    add(
        "GET /bucket?inventory",
        "GetBucketInventoryConfiguration",
        unset.emptyList("ListInventoryConfigurationsResult"));
    add(
        "GET /bucket?metrics",
        "GetBucketMetricsConfiguration",
        unset.emptyList("ListMetricsConfigurationsResult"));
  }

  private void add(String pattern, String name, Operation operation) {
    table.put(pattern, new Route(name, operation));
    String[] parts = pattern.split("\\?", 2);
    if (parts.length == 2 && !UNIMPLEMENTED.contains(parts[1])) {
      subresources.add(parts[1]);
    }
  }

  Route find(Request request) throws S3Exception {
    boolean copies = request.method().equals("PUT") && request.headers().contains(Copies.SOURCE);
    StringBuilder pattern =
        new StringBuilder(copies ? "COPY" : request.method())
            .append(
                !request.key().isEmpty()
                    ? " /bucket/key"
                    : request.bucket().isEmpty() ? " /" : " /bucket");
    request.query().keySet().stream()
        .filter(name -> selectsOperation(request, name))
        .forEach(name -> pattern.append('?').append(name));
    Route route = table.get(pattern.toString());
    if (route == null) {
      throw S3Error.unsupported(pattern.toString());
    }
    return route;
  }

  /** Links to objects may have any parameter with a value. */
  boolean selectsOperation(Request request, String name) {
    boolean isLink = request.isRead() && !request.key().isEmpty();
    return subresources.contains(name)
        || (UNIMPLEMENTED.contains(name) && (!isLink || request.parameter(name).isEmpty()))
        || Understood.isUnknownSubresource(request, name);
  }

  void requireSupported(String operation, Call call) throws IOException {
    if (!call.request().isRead()) {
      Understood.requireHeaders(operation, call.request());
    }
    encryption.negotiate(call);
    if (CannedAcl.isPublic(call.request())) {
      new PublicAccess(storage).requireAllowed(call, PublicAccessBlock.BLOCK_ACLS);
    }
    for (Map.Entry<String, String> header : call.request().headers()) {
      String name = header.getKey().toLowerCase(Locale.ROOT);
      Set<String> values = SUPPORTED_VALUES.get(name);
      if (values != null && !values.contains(header.getValue().toLowerCase(Locale.ROOT))) {
        throw S3Error.unsupported(name + ": " + header.getValue());
      }
      if (UNSUPPORTED_HEADERS.stream().anyMatch(name::startsWith)) {
        throw S3Error.unsupported(name);
      }
      if (name.endsWith("-expected-bucket-owner") && !header.getValue().equals(Call.OWNER)) {
        throw S3Error.ACCESS_DENIED.because("All buckets belong to '" + Call.OWNER + "'");
      }
    }
  }
}
