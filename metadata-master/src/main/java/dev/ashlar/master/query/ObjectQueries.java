package dev.ashlar.master.query;

import dev.ashlar.master.state.bucket.BucketTable;
import dev.ashlar.master.state.bucket.KeyPath;
import dev.ashlar.master.state.bucket.LifecycleTable;
import dev.ashlar.master.state.bucket.VersionChain;
import dev.ashlar.master.state.object.AccessKeyTable;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BucketSettings;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.message.ObjectVersion;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Answers S3 gateways' queries about objects and access keys over one read transaction. */
public record ObjectQueries(Tables t) {

  public MasterReply answer(ObjectRequest request) {
    return switch (request) {
      case ObjectRequest.Find m -> find(m, null, 0).found();
      case ObjectRequest.ResolveObject m -> find(m.find(), m.version(), Long.MAX_VALUE);
      case ObjectRequest.ListObjects m ->
          new ObjectListing(t, m, ObjectListing.Kind.OBJECTS).page();
      case ObjectRequest.ListVersions m -> ObjectListing.versions(t, m.range());
      case ObjectRequest.ListAccessKeys _ -> new ObjectReply.AccessKeys(AccessKeyTable.list(t));
      case ObjectRequest.Verify m -> AccessKeyTable.verify(t, m);
      case ObjectRequest.Authenticate m -> AccessKeyTable.authenticate(t, m.signature());
      case ObjectRequest.ListKeyLimits _ -> AccessKeyTable.limits(t);
      case ObjectRequest.ExportAccessKeys _ -> AccessKeyTable.export(t);
      case ObjectRequest.GetLifecycle m -> LifecycleTable.get(t, m.bucket());
      case ObjectRequest.ListLifecycles m -> LifecycleTable.list(t, m.after());
      case ObjectRequest.ListLockBuckets m -> BucketTable.withLock(t, m);
      case ObjectRequest.GetEncryption _ ->
          throw new IllegalArgumentException("Only the leader knows");
    };
  }

  /**
   * Looks up an object. The reply has no extents: the caller adds them.
   *
   * @param version as in {@link ObjectRequest.ResolveObject}; null for a client that knows no
   *     versions
   */
  public ObjectReply.ResolvedObject find(
      ObjectRequest.Find m, @Nullable String version, long maxLockMs) {
    long bucket = KeyPath.bucket(t, m, _ -> {});
    if (bucket == 0) {
      return new ObjectReply.ResolvedObject(
          new ObjectReply.Found(0, null, false, "", null), BucketSettings.NONE, maxLockMs);
    }
    BucketSettings settings = BucketTable.of(t, bucket);
    KeyPath path = KeyPath.of(t, bucket, m.key());
    ObjectReply.Node node;
    if (settings.isVersioned() && VersionChain.isReserved(path.names())) {
      node = null;
    } else if (settings.isVersioned() && version != null && !path.wantsDirectory()) {
      VersionChain.Entry entry = VersionChain.of(t, path).find(version);
      node =
          entry == null ? null : ObjectListing.node(t, entry.attr(), m.xattrs(), entry.version());
    } else {
      Attr object =
          version == null || VersionChain.namesUnversioned(version)
              ? path.object(t, ObjectVersion.NULL.equals(version))
              : null;
      node = object == null ? null : ObjectListing.node(t, object, m.xattrs(), null);
    }
    if (node != null && m.xattrs().contains(BucketXattrs.MOVED)) {
      node = withLastMove(node, path);
    }
    String policy =
        m.reader() == 0 ? Inodes.policyFor(t, path.deepestDirectory(), "").toString() : "";
    return new ObjectReply.ResolvedObject(
        new ObjectReply.Found(bucket, node, path.isBlocked(), policy, null), settings, maxLockMs);
  }

  /** An object gets its key anew whenever a directory between it and its bucket is renamed. */
  private ObjectReply.Node withLastMove(ObjectReply.Node node, KeyPath path) {
    List<CommitFiles.Xattr> xattrs = new ArrayList<>(node.xattrs());
    xattrs.removeIf(xattr -> xattr.name().equals(BucketXattrs.MOVED));
    path.rows().stream()
        .limit(path.names().size())
        .skip(1)
        .map(directory -> t.bytes(Inodes.xattrKey(directory.attr().inode(), BucketXattrs.MOVED)))
        .filter(Objects::nonNull)
        .max(Comparator.comparingLong(BucketXattrs::timeMs))
        .ifPresent(last -> xattrs.add(new CommitFiles.Xattr(BucketXattrs.MOVED, last)));
    return new ObjectReply.Node(node.attr(), xattrs);
  }
}
