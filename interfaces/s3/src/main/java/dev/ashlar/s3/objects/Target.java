package dev.ashlar.s3.objects;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.ashlar.client.CommitOptions;
import dev.ashlar.client.FileRange;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.client.policy.DefaultPolicyChanges;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BucketSettings;
import dev.ashlar.protocol.message.KeyLimits;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.s3.auth.Payload;
import dev.ashlar.s3.previous.PreviousRelease;
import dev.ashlar.s3.request.Access;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.request.Response;
import dev.ashlar.s3.rules.StorageClasses;
import dev.ashlar.s3.settings.Locks;
import dev.ashlar.s3.storage.CannedAcl;
import dev.ashlar.s3.storage.Digest;
import dev.ashlar.s3.storage.EmptyTrees;
import dev.ashlar.s3.storage.Preconditions;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.storage.StoredObject;
import dev.ashlar.s3.storage.Xattrs;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.S3Names;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Commits a new object under the key of a request, with S3's conditional write semantics.
 *
 * <p>The preconditions are checked against the present object. The commit then requires that very
 * version, or that there is still none, so the masters decide between racing requests.
 */
public final class Target {
  @FunctionalInterface
  private interface Commit {
    Attr run(CommitOptions options) throws AshlarException;
  }

  private final Storage storage;
  private final Request request;
  private final Preconditions preconditions;
  private final Response response;
  private final ObjectReply.Found found;
  private final boolean versioned;
  private final Access access;
  private final boolean isPublic;
  private final ObjectLock lock;
  private final long modifiedNs;
  private final Uploads.@Nullable Upload upload;

  private boolean dependsOnPresent;

  /** Empty for that of the directory. */
  private final String policy;

  public Target(Storage storage, Call call) throws IOException {
    this(storage, call, null);
  }

  /**
   * @param upload has the lock, the policy and the ACL of the object; null for those in the request
   */
  public Target(Storage storage, Call call, Uploads.@Nullable Upload upload) throws IOException {
    access = call.access();
    this.storage = storage;
    this.upload = upload;
    request = call.request();
    response = call.response();
    preconditions = new Preconditions(request);
    modifiedNs = storage.nowNs();
    ObjectReply.ResolvedObject resolved = check();
    found = resolved.found();
    if (upload != null && upload.bucket() != found.bucket()) {
      throw Uploads.missing(); // another bucket has taken the name
    }
    versioned = resolved.settings().versioning() == BucketSettings.Versioning.ENABLED;
    Locks locks = new Locks(storage);
    lock = upload == null ? locks.requested(call, resolved) : locks.allowed(call, upload.lock());
    policy =
        upload == null
            ? storage.classes().policy(request.header(StorageClasses.HEADER))
            : upload.policy();
    isPublic = upload == null ? CannedAcl.isPublic(request) : CannedAcl.isPublic(upload.node());
    if (!versioned && !isDirectory() && StoredObject.of(found) != null) {
      access.requireDelete();
    }
    if (resolved.settings().versioning() == BucketSettings.Versioning.SUSPENDED) {
      access.requireDelete(); // the commit would delete an old null version
    }
  }

  private ObjectReply.ResolvedObject check() throws IOException {
    ObjectReply.ResolvedObject now =
        findFree(
            storage,
            request,
            preconditions.restrictsChange() ? StoredObject.DIGEST_ONLY : List.of());
    preconditions.requireForChange(StoredObject.of(now.found()));
    return now;
  }

  /** Looks up the key, and fails if it conflicts with a file, or a directory that has any. */
  static ObjectReply.ResolvedObject findFree(Storage storage, Request request, List<String> xattrs)
      throws IOException {
    if (("/" + request.key() + "/").contains("/" + Uploads.BUCKET + "/")) {
      throw S3Error.INVALID_KEY.because(
          "Restores and replication leave out the name " + Uploads.BUCKET + ": choose another key");
    }
    ObjectReply.ResolvedObject now = storage.resolve(request.bucket(), request.key(), "", xattrs);
    if (now.found().blocked() && !request.key().endsWith("/")) {
      new EmptyTrees(storage).makeWay(now.found().bucket(), request.key());
      now = storage.resolve(request.bucket(), request.key(), "", xattrs);
    }
    if (now.found().blocked()) {
      throw S3Error.KEY_CONFLICT.because(
          "Objects are files, so a key such as 'a' cannot exist beside 'a/b' or the directory 'a/': delete one, or choose another key");
    }
    return now;
  }

  /** Makes the commit depend on the present object, of which the new one is a changed copy. */
  void replaceOnly(ObjectReply.Found source) throws S3Exception {
    StoredObject present = StoredObject.of(found);
    Attr read = StoredObject.require(source).attr();
    if (present == null || present.attr().inode() != read.inode()) {
      throw S3Error.CONDITIONAL_REQUEST_CONFLICT.because(
          "The object changed during the request: try again");
    }
    dependsOnPresent = true;
  }

  long bucket() {
    return found.bucket();
  }

  Instant modified() {
    return Instant.EPOCH.plusNanos(modifiedNs);
  }

  private boolean isDirectory() {
    return request.key().endsWith("/");
  }

  private StageOptions stageOptions() {
    return StageOptions.DEFAULT
        .withModified(modifiedNs)
        .withPolicy(policy)
        .withReplace(
            StoredObject.of(found) != null
                || (!preconditions.restrictsChange()
                    && (versioned || !access.limits().noDelete())));
  }

  /** Stores the payload of a call. */
  public Digest put(Call call, Metadata metadata) throws IOException {
    Payload payload = call.payload();
    if (isDirectory()) {
      for (ByteBuffer data = payload.next(); data != null; data = payload.next()) {
        requireEmpty(data.remaining());
      }
      Digest digest = Digest.of(payload.result());
      compose(List.of(), digest, metadata.toOptions());
      return digest;
    }
    try (FileWriter writer =
        storage
            .fs()
            .stageBelow(
                found.bucket(), request.key(), stageOptions().withExpectedSize(payload.length()))) {
      Digest digest = IncomingData.receive(call, writer);
      commit(digest.addTo(metadata.toOptions(), writer.size(), modifiedNs), writer::commit);
      return digest;
    }
  }

  /** Stores an object that shares the data of other files. */
  void compose(List<FileRange> ranges, Digest digest, CommitOptions options) throws IOException {
    long size = ranges.stream().mapToLong(FileRange::length).sum();
    CommitOptions withDigest = digest.addTo(options, size, modifiedNs);
    if (isDirectory()) {
      requireEmpty(size);
      commit(
          withDigest,
          all ->
              storage
                  .objects()
                  .putDirectory(
                      found.bucket(), S3Names.path(request.key()), stageOptions().replace(), all));
    } else {
      commit(
          withDigest,
          all -> storage.fs().compose(ranges, found.bucket(), request.key(), stageOptions(), all));
    }
  }

  private static void requireEmpty(long bytes) throws S3Exception {
    if (bytes > 0) {
      throw S3Error.INVALID_KEY.because(
          "A key that ends with a slash is a directory, and cannot have data");
    }
  }

  private void commit(CommitOptions options, Commit commit) throws IOException {
    StoredObject old = StoredObject.of(found);
    CommitOptions all =
        lock.equals(ObjectLock.NONE)
            ? options
            : options.withXattr(ObjectLock.XATTR, lock.toBytes());
    if (!isDirectory()) {
      all = new DefaultPolicyChanges(storage.fs()).withChoice(all, policy);
    }
    if (isPublic) {
      all = all.withXattr(Xattrs.ACL, CannedAcl.PUBLIC);
    }
    if (!access.limits().owner().isEmpty()) {
      all = all.withXattr(KeyLimits.OWNER_XATTR, access.limits().owner().getBytes(US_ASCII));
    }
    if (upload != null && !PreviousRelease.keepsCompletedUploads(storage.fs())) {
      all =
          all.withXattr(
              ObjectCommand.COMPLETED_UPLOAD,
              ByteBuffer.allocate(Long.BYTES).putLong(upload.directory()).array());
    }
    try {
      Attr file =
          commit.run(
              (dependsOnPresent || preconditions.restrictsChange()) && old != null
                  ? all.ifUnchanged(old.attr())
                  : all);
      if (versioned) {
        response
            .headers()
            .set(
                Response.VERSION_HEADER,
                isDirectory()
                    ? ObjectVersion.NULL
                    : ObjectVersion.format(ObjectVersion.idOf(file)));
      }

    } catch (AshlarException e) {
      if (e.code() != ErrorCode.EXISTS && e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
      if (upload != null) {
        var _ = new Uploads(storage).require(request);
      }
      var _ = check();
      throw Preconditions.conflict(e);
    }
  }
}
