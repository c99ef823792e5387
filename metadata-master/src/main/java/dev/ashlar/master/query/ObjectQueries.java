package dev.ashlar.master.query;

import dev.ashlar.master.state.object.AccessKeyTable;
import dev.ashlar.master.state.object.KeyPath;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectRequest;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/** Answers S3 gateways' queries about objects and access keys over one read transaction. */
@NullMarked
public record ObjectQueries(Tables t) {
  private static final int MAX_XATTRS = 8;

  public MasterReply answer(ObjectRequest request) {
    t.requireLevel(FeatureLevel.OBJECTS, "Object storage");
    return switch (request) {
      case ObjectRequest.Find m -> find(m);
      case ObjectRequest.ListObjects m -> new ObjectListing(t, m).page();
      case ObjectRequest.ListAccessKeys _ -> new ObjectReply.AccessKeys(AccessKeyTable.list(t));
      case ObjectRequest.Verify m -> AccessKeyTable.verify(t, m);
    };
  }

  /** Looks up an object. The reply has no extents: the caller adds them. */
  public ObjectReply.Found find(ObjectRequest.Find m) {
    long bucket = KeyPath.bucket(t, m, _ -> {});
    if (bucket == 0) {
      return new ObjectReply.Found(0, null, false, "", null);
    }
    KeyPath path = KeyPath.of(t, bucket, m.key());
    Attr object = path.object(t);
    return new ObjectReply.Found(
        bucket,
        object == null ? null : node(t, object, m.xattrs()),
        path.isBlocked(),
        m.reader() == 0 ? Inodes.policyFor(t, path.deepestDirectory(), "").toString() : "",
        null);
  }

  static ObjectReply.Node node(Tables t, Attr attr, List<String> wanted) {
    List<CommitFiles.Xattr> xattrs = new ArrayList<>();
    for (String name : wanted.subList(0, Math.min(wanted.size(), MAX_XATTRS))) {
      byte[] value =
          FileNames.toBytes(name).length > Keys.MAX_NAME_BYTES
              ? null
              : t.bytes(Inodes.xattrKey(attr.inode(), name));
      if (value != null) {
        xattrs.add(new CommitFiles.Xattr(name, value));
      }
    }
    return new ObjectReply.Node(attr, xattrs);
  }
}
