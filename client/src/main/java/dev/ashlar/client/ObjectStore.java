package dev.ashlar.client;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.MasterClient;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectRequest;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The directories below a root as buckets, and their files as objects; see {@link ObjectCommand}.
 * Get this object from {@link AshlarFileSystem#objects}. It needs credentials without limits.
 * Thread-safe.
 */
public final class ObjectStore {
  /** The directory of the buckets, unless a gateway is given another. */
  public static final String DEFAULT_ROOT = "/buckets";

  private static final int PRIVATE_MODE = 0777 & ~ObjectCommand.UMASK;

  private final ClientServices services;
  private final ObjectSteps steps;
  private final String root;

  /**
   * The result of {@link #open}.
   *
   * @param reader null unless the object is a file
   */
  public record Opened(ObjectReply.Found found, @Nullable FileReader reader)
      implements AutoCloseable {
    @Override
    public void close() {
      if (reader != null) {
        reader.close();
      }
    }
  }

  ObjectStore(ClientServices services, String root) {
    this.services = services;
    this.steps = new ObjectSteps(services);
    this.root = root;
  }

  public ObjectVersions versions() {
    return new ObjectVersions(services, root);
  }

  /** Creates a private bucket of this client's user. */
  public Attr createBucket(long parent, String name) throws AshlarException {
    return createBucket(parent, name, services.config().uid(), services.config().gid());
  }

  /**
   * Creates a private bucket, and gives it its owner in the same step. Other users cannot list it,
   * but can reach the files in it that they own.
   */
  public Attr createBucket(long parent, String name, int uid, int gid) throws AshlarException {
    Attr bucket =
        services.masters().change(new Command.Mkdir(parent, name, PRIVATE_MODE, uid, gid));
    keepNewFilesPrivate(bucket.inode());
    return bucket;
  }

  /**
   * Sets the default ACL that closes a directory's future files, whichever interface creates them.
   */
  public void keepNewFilesPrivate(long directory) throws AshlarException {
    services
        .masters()
        .run(
            new Command.SetXattr(
                directory, Acl.DEFAULT, Acl.of(PRIVATE_MODE).toBytes(), false, false));
  }

  /** Looks up an object with up to ten extended attributes. The empty key is the bucket's own. */
  public ObjectReply.Found find(String bucket, String key, List<String> xattrs)
      throws AshlarException {
    return services
        .masters()
        .query(new ObjectRequest.Find(root, bucket, key, xattrs, 0), ObjectReply.Found.class);
  }

  /** Like {@link #find}, and opens the version that was found. */
  public Opened open(String bucket, String key, List<String> xattrs) throws AshlarException {
    MasterClient masters = services.masters();
    ObjectReply.Found found =
        masters.query(
            new ObjectRequest.Find(root, bucket, key, xattrs, masters.clientId()),
            ObjectReply.Found.class);
    return steps.opened(key, found);
  }

  /**
   * Lists the first {@code limit} objects and common prefixes after a key. Fewer mean the end.
   *
   * @param delimiter empty for none
   */
  public List<ObjectReply.Item> list(
      long bucket, String prefix, String delimiter, String after, int limit)
      throws AshlarException {
    return steps.list(
        (from, wanted) -> new ObjectRequest.ListObjects(bucket, prefix, delimiter, from, wanted),
        after,
        limit);
  }

  /**
   * Makes a directory an object, and creates it and its parents if they are missing.
   *
   * @param path relative to the bucket, without a final slash
   * @param options must have the {@link ObjectCommand#DIGEST}
   */
  public Attr putDirectory(long bucket, String path, boolean replace, CommitOptions options)
      throws AshlarException {
    CommitFiles.Name name =
        options.applyTo(StageOptions.DEFAULT.withReplace(replace).below(bucket, path).name());
    Command command =
        new ObjectCommand.PutDirectory(name, services.config().uid(), services.config().gid());
    return services.masters().change(command);
  }

  /**
   * Deletes an object. Returns false if there is none.
   *
   * @param expected if not null, fails with EXISTS unless the object still has this version
   */
  public boolean remove(long bucket, String key, @Nullable Attr expected) throws AshlarException {
    return submitRemove(bucket, key, ObjectSteps.condition(expected));
  }

  /**
   * Deletes a directory if it is empty and has no snapshots or settings of its own. Fails with
   * EXISTS if it is an object.
   *
   * @param key ends with a slash
   */
  public void prune(long bucket, String key) throws AshlarException {
    var _ = submitRemove(bucket, key, CommitFiles.Condition.ABSENT);
  }

  private boolean submitRemove(long bucket, String key, CommitFiles.Condition condition)
      throws AshlarException {
    try {
      services.masters().run(new ObjectCommand.Remove(bucket, key, condition));
      return true;
    } catch (AshlarException e) {
      if (e.isMissing(bucket)) {
        return false;
      }
      throw e;
    }
  }
}
