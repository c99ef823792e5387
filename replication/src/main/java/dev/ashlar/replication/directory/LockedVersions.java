package dev.ashlar.replication.directory;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.CommitOptions;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.Paths;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.StageOptions;
import dev.ashlar.client.diff.PathDifferences;
import dev.ashlar.client.transfer.Replica.Point;
import dev.ashlar.client.transfer.VersionEditor;
import dev.ashlar.client.tree.NewDirectories;
import dev.ashlar.client.tree.ObjectLocks;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.client.tree.TreeLock;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Finds the locked versions that a round would remove from its copy. A forced round, such as a
 * failback, first adds them to the old versions of the source, so that both sides keep them.
 */
public final class LockedVersions {
  private static final int BUFFER_BYTES = 1 << 20;

  private final DirectorySide from;
  private final DirectorySide to;
  private final long next;
  private final boolean force;
  private final Map<String, ObjectReply.LockBucket> buckets;
  private @Nullable TreeLock lock;
  private int added;

  private LockedVersions(DirectorySide from, DirectorySide to, long next, boolean force)
      throws AshlarException {
    this.from = from;
    this.to = to;
    this.next = next;
    this.force = force;
    buckets = to.lockBuckets(to.top());
  }

  /** Fails if a file has been locked that a snapshot lacks. */
  public static void requireNoneSince(AshlarFileSystem fs, TreeReply.Snapshot base)
      throws IOException {
    DirectorySide site = new DirectorySide(fs, RealWorld.INSTANCE, base.path(), base.directory());
    forEachSince(
        site,
        base.root(),
        path -> {
          throw ObjectLocks.refusal(
              site.absolute(path),
              site.locks().of(Objects.requireNonNull(site.find(site.top(), path)).inode()),
              ", so the changes cannot be undone: use 'ashlar replicate --force', which keeps it");
        });
  }

  /** Visits the locked files that a snapshot lacks, or has under another key. */
  private static void forEachSince(DirectorySide site, long base, Snapshots.Visitor<String> locked)
      throws IOException {
    Snapshots.Visitor<String> check =
        path -> {
          Attr file = site.find(site.top(), path);
          if (file != null && site.locks().isLocked(file.inode())) {
            locked.visit(path);
          }
        };
    if (site.locks().concern(site.top())) {
      PathDifferences.compare(
          site.fs(),
          base,
          site.top(),
          item -> {
            if (item.from() != null && item.type() == NodeType.DIRECTORY) {
              site.forEachBelow(site.top(), item.path(), check);
            } else if (item.from() == null
                ? isWritten(item, PathDifferences.Kind.ADDED)
                : VersionEditor.changesKey(item.from(), item.path())) {
              check.visit(item.path());
            }
          });
    }
  }

  private static boolean isWritten(PathDifferences.Item item, PathDifferences.Kind how) {
    return item.kind() == how || item.kind() == PathDifferences.Kind.CHANGED;
  }

  /**
   * Returns the number of versions that were added to the source. Fails if there is one to add, but
   * no force.
   */
  public static int secure(
      DirectorySide from, DirectorySide to, @Nullable Point base, Point snapshot, boolean force)
      throws IOException {
    LockedVersions versions = new LockedVersions(from, to, from.root(snapshot.guid()), force);
    try {
      if (!versions.buckets.isEmpty()) {
        versions.search(base);
      }
      return versions.added;
    } catch (AshlarException e) {
      throw e.code() == ErrorCode.NO_SPACE
          ? new AshlarException(
              ErrorCode.CONFLICT,
              "The source has no room for the locked versions that only the copy has: "
                  + e.getMessage(),
              e)
          : e;
    } finally {
      if (versions.lock != null) {
        versions.lock.close();
      }
    }
  }

  private void search(@Nullable Point base) throws IOException {
    if (base == null) {
      for (String bucket : force ? buckets.keySet() : Set.<String>of()) {
        to.forEachBelow(to.top(), bucket, this::keep);
      }
      return;
    }
    long common = to.root(base.guid());
    PathDifferences.compare(
        from.fs(),
        from.root(base.guid()),
        next,
        item -> {
          if (isWritten(item, PathDifferences.Kind.REMOVED)
              && Subtrees.enclosing(item.path(), buckets.keySet()) != null) {
            keepIfBound(to.find(common, item.path()));
          }
        });
    if (force) {
      forEachSince(to, common, this::keep);
    }
  }

  /** The source may lift a lock, unless that is in compliance mode or has never reached it. */
  private void keepIfBound(@Nullable Attr frozen) throws IOException {
    long inode = frozen == null ? 0 : SnapshotIds.inode(frozen.inode());
    ObjectLock now = frozen == null ? ObjectLock.NONE : to.locks().inForce(inode);
    if (frozen != null
        && (now.mode() == ObjectLock.Mode.COMPLIANCE
            || (force && !now.equals(to.locks().inForce(frozen.inode()))))) {
      for (TreeReply.Located place : to.fs().snapshots().locate(to.top(), inode).values()) {
        keep(place.path());
      }
    }
  }

  private void keep(String path) throws IOException {
    String bucket = Subtrees.enclosing(path, buckets.keySet());
    Attr file = to.find(to.top(), path);
    if (bucket == null || file == null || !to.locks().isLocked(file.inode())) {
      return;
    }
    if (file.isDirectory()) {
      keepFolder(bucket, path, file);
      return;
    }
    long id = id(to, file);
    String archive = Subtrees.child(bucket, ObjectVersion.DIRECTORY);
    String key =
        path.startsWith(archive + "/")
            ? Paths.parent(path).substring(archive.length())
            : path.substring(bucket.equals("/") ? 0 : bucket.length());
    String old = archive + key + "/" + ObjectVersion.RESERVED + "-" + ObjectVersion.format(id);
    Attr current = from.find(next, Paths.normalize(bucket + key));
    if ((current != null && id(from, current) == id)
        || from.find(from.top(), old) != null
        || from.find(next, old) != null) {
      return;
    }
    long home = prepare(bucket, path, file);
    long directory = makeDirectories(home, "/" + ObjectVersion.DIRECTORY + key);
    from.fs().setxattr(directory, BucketXattrs.MERGED, new byte[0], false, false);
    ObjectVersion version = new ObjectVersion(id, version(to, file).isNull(), false, false);
    long copy = copy(file, version, directory, Paths.name(old));
    if (version.isNull()) {
      byte[] name = ObjectVersion.format(id).getBytes(US_ASCII);
      var _ =
          Calls.attempt(
              () -> from.fs().setxattr(directory, BucketXattrs.NULL_ID, name, true, false),
              ErrorCode.EXISTS,
              ErrorCode.PERMISSION);
    }
    CopyLocks.set(from, copy, to.locks().inForce(file.inode()), ObjectLock.NONE);
  }

  /** A folder has no old versions, so it comes back as it is. */
  private void keepFolder(String bucket, String path, Attr folder) throws IOException {
    Attr known = from.find(next, path);
    if (known != null
        && (!known.isDirectory()
            || from.fs().listxattrs(known.inode()).contains(ObjectCommand.DIGEST))) {
      return;
    }
    long copy =
        makeDirectories(
            prepare(bucket, path, folder),
            path.substring(bucket.equals("/") ? 0 : bucket.length()));
    var _ =
        Calls.attempt(
            () -> from.fs().removexattr(copy, ObjectCommand.IMPLICIT), ErrorCode.NO_ATTRIBUTE);
    for (String xattr : to.fs().listxattrs(folder.inode())) {
      from.fs().setxattr(copy, xattr, to.fs().getxattr(folder.inode(), xattr), false, false);
    }
    CopyLocks.set(from, copy, to.locks().inForce(folder.inode()), ObjectLock.NONE);
  }

  /** Returns the source's bucket for a locked object of the copy. Fails without force. */
  private long prepare(String bucket, String path, Attr object) throws AshlarException {
    if (!force) {
      throw ObjectLocks.refusal(
          to.absolute(path),
          to.locks().inForce(object.inode()),
          " at the copy, but the source has deleted it: wait until then, or add --force, which copies it back");
    }
    if (lock == null) {
      lock = new TreeLock(from.fs(), from.top());
    }
    String place = Paths.normalize(from.path() + bucket);
    NewDirectories created = NewDirectories.upTo(from.fs(), place);
    long home = from.fs().mkdirs(place, NewDirectories.MODE).inode();
    created.follow(to.fs(), to.path() + bucket);
    if (!from.locks().concern(home)) {
      from.versions().setVersioning(home, true);
      ObjectReply.LockBucket setting = Objects.requireNonNull(buckets.get(bucket));
      from.versions().setBucketLock(home, setting.retention(), setting.limited());
    }
    added++;
    return home;
  }

  private static ObjectVersion version(DirectorySide site, Attr file) throws AshlarException {
    return ObjectVersion.parse(
        Calls.orNull(
            () -> site.fs().getxattr(file.inode(), ObjectVersion.XATTR), ErrorCode.NO_ATTRIBUTE));
  }

  /** For a locked file without an id, it is the one that the masters will give it. */
  private static long id(DirectorySide site, Attr file) throws AshlarException {
    long stored = version(site, file).id();
    return stored != 0 ? stored : Long.MAX_VALUE - Math.max(0, file.modifiedNs());
  }

  /** Creates the missing directories of a path in a bucket, as S3 does. */
  private long makeDirectories(long bucket, String path) throws AshlarException {
    long directory = bucket;
    for (String name : path.substring(1).split("/", -1)) {
      Attr found = from.find(directory, "/" + name);
      if (found == null) {
        found =
            from.fs().mkdir(directory, name, name.equals(ObjectVersion.DIRECTORY) ? 0700 : 0755);
        from.fs().setxattr(found.inode(), ObjectCommand.IMPLICIT, new byte[0], false, false);
      }
      directory = found.inode();
    }
    return directory;
  }

  private long copy(Attr file, ObjectVersion version, long directory, String name)
      throws IOException {
    CommitOptions options = CommitOptions.DEFAULT.withXattr(ObjectVersion.XATTR, version.toBytes());
    for (String xattr : to.fs().listxattrs(file.inode())) {
      if (!xattr.equals(ObjectVersion.XATTR)) {
        options = options.withXattr(xattr, to.fs().getxattr(file.inode(), xattr));
      }
    }
    try (FileReader reader = to.fs().reader(file.inode());
        FileWriter writer =
            from.fs()
                .stage(directory, name, StageOptions.DEFAULT.withModified(file.modifiedNs()))) {
      ByteBuffer buffer = ByteBuffer.allocate(BUFFER_BYTES);
      while (writer.size() < file.size()) {
        var _ = reader.read(writer.size(), buffer.clear());
        writer.write(buffer.flip());
      }
      AttrChange rest = AttrChange.NONE.uid(file.uid()).gid(file.gid()).mode(file.mode() & 07777);
      return from.fs().setattr(writer.commit(options).inode(), rest).inode();
    }
  }
}
