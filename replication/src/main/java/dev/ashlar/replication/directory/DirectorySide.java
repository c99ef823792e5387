package dev.ashlar.replication.directory;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ObjectVersions;
import dev.ashlar.client.Paths;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.tree.ObjectLocks;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Reads the source or the copy of a replicated directory, for the steps that copy its settings and
 * object locks. It finds the directory's snapshots, the paths in them, and its buckets with object
 * lock. An instance caches its lookups, and serves one step of one round.
 *
 * @param directories a cache of the directories that were looked up, by their tree and path
 */
public record DirectorySide(
    AshlarFileSystem fs, World world, String path, long top, Map<String, Long> directories) {
  private static final int MAX_CACHED = 4_096;

  DirectorySide(AshlarFileSystem fs, World world, String path, long top) {
    this(fs, world, path, top, new ConcurrentHashMap<>());
  }

  public static DirectorySide of(ReplicatedDirectory side) throws AshlarException {
    return new DirectorySide(
        side.fs(), side.world(), side.path(), side.fs().resolve(side.path()).attr().inode());
  }

  public ObjectVersions versions() {
    return fs.objects("/").versions();
  }

  public ObjectLocks locks() {
    return new ObjectLocks(fs);
  }

  /** Whether its level and the job's credentials allow the commands of S3. */
  public boolean managesBuckets() throws AshlarException {
    Credentials credentials = fs.credentials();
    return (credentials == null || !Caller.of(credentials.identity()).isRestricted());
  }

  /** The longest term of a lock in compliance mode. */
  long maxLockMs() throws AshlarException {
    return versions().find("", "", "", List.of()).maxComplianceMs();
  }

  /** The top of the snapshot with an identity, or 0. */
  public long root(long guid) throws AshlarException {
    return fs.snapshots().list(top).stream()
        .filter(snapshot -> snapshot.guid() == guid)
        .mapToLong(TreeReply.Snapshot::root)
        .findAny()
        .orElse(0);
  }

  public @Nullable Attr find(long tree, String below) throws AshlarException {
    String parent = Paths.parent(below);
    if (parent.equals("/")) {
      return Subtrees.find(fs, tree, below);
    }
    Long directory = directories.get(tree + parent);
    if (directory == null) {
      Attr found = find(tree, parent);
      if (found == null) {
        return null;
      }
      if (directories.size() >= MAX_CACHED) {
        directories.clear();
      }
      directory = found.inode();
      directories.put(tree + parent, directory);
    }
    return Subtrees.find(fs, directory, "/" + Paths.name(below));
  }

  String absolute(String below) {
    return SafeText.of(Paths.normalize(path + below));
  }

  /**
   * Maps the path of each directory in one state of the tree to its setting. Settings of other
   * directories are left out.
   */
  public <T> Map<String, T> byPath(long tree, List<T> settings, ToLongFunction<T> directory)
      throws AshlarException {
    Map<Long, TreeReply.Located> found =
        fs.snapshots().locate(tree, settings.stream().mapToLong(directory).toArray());
    Map<String, T> byPath = new TreeMap<>();
    for (T setting : settings) {
      TreeReply.Located place = found.get(directory.applyAsLong(setting));
      if (place != null) {
        byPath.put(place.path(), setting);
      }
    }
    return byPath;
  }

  Map<String, ObjectReply.LockBucket> lockBuckets(long tree) throws AshlarException {
    return byPath(tree, versions().lockBuckets(top), ObjectReply.LockBucket::inode);
  }

  void forEachBelow(long tree, String bucket, Snapshots.Visitor<String> visitor)
      throws IOException {
    Subtrees.walk(
        Subtrees.committed(fs),
        0,
        bucket,
        new MasterReply.Entry("", Objects.requireNonNull(find(tree, bucket))),
        (_, below, entry) -> {
          visitor.visit(below);
          return entry.attr().isDirectory();
        });
  }
}
