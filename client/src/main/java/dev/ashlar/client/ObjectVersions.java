package dev.ashlar.client;

import dev.ashlar.client.internal.file.FileCloner;
import dev.ashlar.client.internal.file.PutOptions;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.previous.LevelGates;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BucketSettings;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.protocol.message.SecurityRequest;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The versions, locks and lifecycle of objects. Get this object from {@link ObjectStore#versions}.
 * Thread-safe.
 */
public final class ObjectVersions {
  private final ClientServices services;
  private final ObjectSteps steps;
  private final String root;
  private final @Nullable Sender sender;

  private record Sender(String key, String bucket) {}

  ObjectVersions(ClientServices services, String root) {
    this(services, root, null);
  }

  private ObjectVersions(ClientServices services, String root, @Nullable Sender sender) {
    this.sender = sender;
    this.services = services;
    this.steps = new ObjectSteps(services);
    this.root = root;
  }

  /** A view whose changes the audit log and the history attribute to an access key. */
  public ObjectVersions forKey(String keyName, String bucket) {
    return new ObjectVersions(services, root, new Sender(keyName, bucket));
  }

  private <T extends MasterReply> T submit(Command command, Class<T> reply) throws AshlarException {
    return sender != null
        ? services.masters().submitForKey(sender.key, sender.bucket, command, reply)
        : services.masters().submit(command, reply);
  }

  /** Sets an extended attribute of a bucket or an object, or removes it if the value is null. */
  public void setXattr(long inode, String name, byte @Nullable [] value) throws AshlarException {
    var _ =
        submit(
            value == null
                ? new Command.RemoveXattr(inode, name)
                : new Command.SetXattr(inode, name, value, false, false),
            MasterReply.Done.class);
  }

  /** Fails with INVALID if keys with limits may not lock for so long. */
  public void checkLimitedTerm(long termMs) throws AshlarException {
    services.masters().confirm(new SecurityRequest.CheckLimitedLockTerm(termMs));
  }

  /** See {@link ObjectRequest.ResolveObject}. */
  public ObjectReply.ResolvedObject find(
      String bucket, String key, String version, List<String> xattrs) throws AshlarException {
    return resolve(new ObjectRequest.Find(root, bucket, key, xattrs, 0), version);
  }

  /** Like {@link #find}, and opens the file that was found. */
  public ObjectStore.Opened open(String bucket, String key, String version, List<String> xattrs)
      throws AshlarException {
    ObjectRequest.Find find =
        new ObjectRequest.Find(root, bucket, key, xattrs, services.masters().clientId());
    return steps.opened(key, resolve(find, version).found());
  }

  private ObjectReply.ResolvedObject resolve(ObjectRequest.Find find, String version)
      throws AshlarException {
    return services
        .masters()
        .query(new ObjectRequest.ResolveObject(find, version), ObjectReply.ResolvedObject.class);
  }

  /**
   * Like {@link ObjectStore#list}, with all versions and delete markers, the newest of a key first.
   *
   * @param afterId the {@link ObjectVersion#id} of the key {@code after} that was listed last, or
   *     {@link Long#MAX_VALUE} to start after that key
   */
  public List<ObjectReply.Item> list(
      long bucket, String prefix, String delimiter, String after, long afterId, int limit)
      throws AshlarException {
    return steps.list(
        (from, wanted) ->
            new ObjectRequest.ListVersions(
                new ObjectRequest.ListObjects(bucket, prefix, delimiter, from, wanted)),
        after + '\0' + ObjectVersion.format(afterId),
        limit);
  }

  /**
   * See {@link ObjectCommand.Delete}.
   *
   * @param expected if not null, fails with EXISTS if the version is another file or has changed,
   *     and with NOT_FOUND if it is gone
   */
  public ObjectReply.Deleted delete(
      long bucket, String key, String version, @Nullable Attr expected, boolean bypassGovernance)
      throws AshlarException {
    return delete(bucket, key, version, expected, false, bypassGovernance);
  }

  /**
   * Deletes a version permanently, unless it has changed or is the latest; that fails with EXISTS.
   */
  public void deleteOld(long bucket, String key, String version, Attr expected)
      throws AshlarException {
    var _ = delete(bucket, key, version, expected, true, false);
  }

  private ObjectReply.Deleted delete(
      long bucket,
      String key,
      String version,
      @Nullable Attr expected,
      boolean onlyOld,
      boolean bypass)
      throws AshlarException {
    return submit(
        new ObjectCommand.Delete(
            bucket,
            key,
            version,
            ObjectSteps.condition(expected),
            onlyOld,
            bypass,
            ClockReading.NONE),
        ObjectReply.Deleted.class);
  }

  /** See {@link ObjectCommand.SetLifecycle}. */
  public void setLifecycle(long bucket, byte[] rules) throws AshlarException {
    run(new ObjectCommand.SetLifecycle(bucket, rules));
  }

  public ObjectReply.Lifecycle lifecycle(long bucket) throws AshlarException {
    return services
        .masters()
        .query(new ObjectRequest.GetLifecycle(bucket), ObjectReply.Lifecycle.class);
  }

  /** Lists the buckets with lifecycle rules, below any root. */
  public List<ObjectReply.Lifecycle> lifecycles() throws AshlarException {
    List<ObjectReply.Lifecycle> all = new ArrayList<>();
    for (boolean more = true; more; ) {
      ObjectRequest next =
          new ObjectRequest.ListLifecycles(all.isEmpty() ? 0 : all.getLast().bucket());
      more = all.addAll(services.masters().query(next, ObjectReply.Lifecycles.class).buckets());
    }
    all.removeIf(lifecycle -> lifecycle.path().isEmpty());
    return all;
  }

  /**
   * Like {@link AshlarFileSystem#setPolicy}. A locked version may change too, to no less parity.
   */
  public void transition(long inode, String policy) throws AshlarException {
    var _ =
        services
            .masters()
            .change(new ExtentCommand.Transition(new ExtentCommand.SetFilePolicy(inode, policy)));
  }

  /** Whether all servers of the cluster require encrypted disks. */
  public boolean isEncrypted() throws AshlarException {
    return services
        .masters()
        .query(new ObjectRequest.GetEncryption(), ObjectReply.Encryption.class)
        .required();
  }

  public void setVersioning(long bucket, boolean enabled) throws AshlarException {
    run(new ObjectCommand.SetVersioning(bucket, enabled));
  }

  /** Enables object lock, which cannot be undone, and sets the default retention. */
  public void setBucketLock(long bucket, BucketSettings.DefaultRetention retention)
      throws AshlarException {
    setBucketLock(bucket, retention, false);
  }

  /** If {@code limited}, the masters' --max-limited-lock cuts each retention. */
  public void setBucketLock(long bucket, BucketSettings.DefaultRetention retention, boolean limited)
      throws AshlarException {
    var lock = new ObjectCommand.SetBucketLock(bucket, retention);
    run(limited ? new ObjectCommand.SetLimitedBucketLock(lock) : lock);
  }

  /** Fails with the reason OBJECT_LOCKED if this would shorten a retention or change its mode. */
  public void setRetention(long inode, ObjectLock.Mode mode, long untilMs, boolean bypassGovernance)
      throws AshlarException {
    run(new ObjectCommand.SetRetention(inode, mode, untilMs, bypassGovernance, ClockReading.NONE));
  }

  public void setLegalHold(long inode, boolean on) throws AshlarException {
    run(new ObjectCommand.SetLegalHold(inode, on));
  }

  /** Gives a clone its attributes while it has no name. */
  public interface Preparation {
    /** Changes the file through its inode. */
    void prepare(Attr staged) throws AshlarException;
  }

  /**
   * Clones a file for a restore. It gets its name and {@link #settleRestored} in one step.
   *
   * @param access replaces the list that the file inherits
   */
  public Attr cloneRestored(
      long source,
      long parent,
      String name,
      StageOptions options,
      Acl access,
      Preparation preparation)
      throws AshlarException {
    CommitOptions details = CommitOptions.DEFAULT.withXattr(Acl.ACCESS, access.toBytes());
    if (LevelGates.settlesRestoredFiles(services.level().recent())) {
      details = details.withXattr(ObjectCommand.RESTORED, new byte[0]);
    }
    PutOptions at = options.at(parent, List.of(), name);
    return FileCloner.cloneFile(
        services,
        source,
        new PutOptions(details.applyTo(at.name()), at.mode(), at.policy(), at.expectedSize()),
        () -> options.commitTimeNs(services.world()),
        preparation::prepare);
  }

  /** See {@link ObjectCommand.SettleRestored}. Below feature level 8 it does nothing. */
  public void settleRestored(long inode) throws AshlarException {
    if (LevelGates.settlesRestoredFiles(services.level().recent())) {
      run(new ObjectCommand.SettleRestored(inode));
    }
  }

  /** See {@link ObjectCommand.HideVersion}. Below feature level 8 it adds no delete marker. */
  public ObjectReply.Placed hide(long inode) throws AshlarException {
    return services
        .masters()
        .submit(LevelGates.hideVersion(services.level().recent(), inode), ObjectReply.Placed.class);
  }

  /** See {@link ObjectCommand.MoveVersion}. */
  public ObjectReply.Placed move(long inode, long directory) throws AshlarException {
    return services
        .masters()
        .submit(new ObjectCommand.MoveVersion(inode, directory), ObjectReply.Placed.class);
  }

  /** The buckets with object lock at or below a directory. */
  public List<ObjectReply.LockBucket> lockBuckets(long directory) throws AshlarException {
    List<ObjectReply.LockBucket> all = new ArrayList<>();
    for (boolean more = true; more; ) {
      ObjectRequest next =
          new ObjectRequest.ListLockBuckets(directory, all.isEmpty() ? 0 : all.getLast().inode());
      more = all.addAll(services.masters().query(next, ObjectReply.LockBuckets.class).buckets());
    }
    return all;
  }

  private void run(ObjectCommand command) throws AshlarException {
    var _ = submit(command, MasterReply.Done.class);
  }
}
