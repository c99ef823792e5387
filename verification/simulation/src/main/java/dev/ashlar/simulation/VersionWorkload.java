package dev.ashlar.simulation;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.CommitOptions;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.ObjectStore;
import dev.ashlar.client.ObjectVersions;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BucketSettings.DefaultRetention;
import dev.ashlar.protocol.message.BucketSettings.Versioning;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectLock.Mode;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectVersion;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Sends an S3 gateway's commands for versions and object locks, and compares every answer with a
 * list of versions. A bucket has one writer and one key, so the model is exact until a change has
 * an unknown outcome. The client then goes on in a new bucket; the old one must keep its locked
 * versions.
 *
 * <p>A retention must hold until its date in true time, whatever the leaders' clocks say. It may
 * last longer, because the cluster does not count the time without a leader.
 */
final class VersionWorkload {
  private static final String ROOT = "/versions";
  private static final String KEY = "dir/key";
  private static final int MAX_VERSIONS = 12;
  private static final long MAX_TERM_MS = 40_000;

  /** The date of a default retention, whose shortest term of a day outlasts the run. */
  private static final long AFTER_THE_RUN = Long.MAX_VALUE;

  private static final class Version {
    final String name;
    final long inode;

    /** Null in a delete marker. */
    final byte @Nullable [] content;

    ObjectLock lock = ObjectLock.NONE;
    @Nullable MasterMachine lockedBy;

    Version(String name, long inode, byte @Nullable [] content) {
      this.name = name;
      this.inode = inode;
      this.content = content;
    }
  }

  private static final class Bucket {
    final String name;
    final long inode;

    /** The newest first. */
    final List<Version> versions = new ArrayList<>();

    Versioning versioning = Versioning.OFF;
    Mode defaultMode = Mode.NONE;
    boolean outcomeUnknown;

    Bucket(String name, long inode) {
      this.name = name;
      this.inode = inode;
    }
  }

  private final String owner;
  private final boolean locks;
  private final Random random;
  private final Scheduler scheduler;
  private final Supplier<@Nullable MasterMachine> leader;
  private final List<Bucket> buckets = new ArrayList<>();

  /**
   * @param locks whether the buckets have object lock; otherwise their versioning is switched
   */
  VersionWorkload(
      String owner,
      boolean locks,
      Random random,
      Scheduler scheduler,
      Supplier<@Nullable MasterMachine> leader) {
    this.owner = owner;
    this.locks = locks;
    this.random = random;
    this.scheduler = scheduler;
    this.leader = leader;
  }

  private static ObjectVersions api(AshlarFileSystem fs) {
    return fs.objects(ROOT).versions();
  }

  void step(AshlarFileSystem fs) throws AshlarException {
    if (fs.featureLevel() < FeatureLevel.LATEST) {
      return;
    }
    if (buckets.isEmpty()
        || buckets.getLast().outcomeUnknown
        || buckets.getLast().versions.size() >= MAX_VERSIONS) {
      addBucket(fs);
    }
    Bucket bucket = buckets.getLast();
    for (int i = 0; i < 3; i++) {
      change(fs, bucket);
    }
    verifyList(fs, bucket);
    if (!bucket.versions.isEmpty()) {
      verifyContent(fs, bucket, pick(bucket.versions));
    }
  }

  private void addBucket(AshlarFileSystem fs) throws AshlarException {
    String name = owner + "-" + Long.toHexString(random.nextLong());
    Bucket bucket = new Bucket(name, fs.mkdirs(ROOT + "/" + name, 0755).inode());
    if (locks) {
      api(fs).setVersioning(bucket.inode, true);
      api(fs).setBucketLock(bucket.inode, DefaultRetention.NONE);
      bucket.versioning = Versioning.ENABLED;
    }
    buckets.add(bucket);
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private void change(AshlarFileSystem fs, Bucket bucket) throws AshlarException {
    int roll = random.nextInt(16);
    if (roll < 4 || bucket.versions.isEmpty()) {
      put(fs, bucket);
      return;
    }
    Version version = pick(bucket.versions);
    if (roll == 4) {
      deleteCurrent(fs, bucket);
    } else if (roll == 5 || (roll == 6 && !locks)) {
      configure(fs, bucket);
    } else if (roll == 6 && version.content != null) {
      boolean on = !version.lock.legalHold();
      attempt(bucket, () -> api(fs).setLegalHold(version.inode, on));
      version.lock = new ObjectLock(version.lock.mode(), version.lock.untilMs(), on);
    } else if (roll < 9 && locks && version.content != null) {
      setRetention(fs, bucket, version);
    } else if (locks || roll < 11) {
      var _ = tryDelete(fs, bucket, version, random.nextInt(3) == 0);
    }
  }

  /** The bucket's state stays unknown if the process dies in the change, or gets no answer. */
  private static void attempt(Bucket bucket, Workload.Change change) throws AshlarException {
    bucket.outcomeUnknown = true;
    try {
      change.make();
      bucket.outcomeUnknown = false;
    } catch (AshlarException e) {
      bucket.outcomeUnknown = Workload.unknown(e);
      throw e;
    }
  }

  /** Returns false if a lock refuses the change. */
  private static boolean attemptUnlessLocked(Bucket bucket, Workload.Change change)
      throws AshlarException {
    try {
      attempt(bucket, change);
      return true;
    } catch (AshlarException e) {
      if (e.reason() != ErrorReason.OBJECT_LOCKED) {
        throw e;
      }
      return false;
    }
  }

  private void configure(AshlarFileSystem fs, Bucket bucket) throws AshlarException {
    if (locks) {
      Mode mode = bucket.defaultMode == Mode.NONE ? randomMode() : Mode.NONE;
      DefaultRetention retention = new DefaultRetention(mode, mode == Mode.NONE ? 0 : 1, 0);
      attempt(bucket, () -> api(fs).setBucketLock(bucket.inode, retention));
      bucket.defaultMode = mode;
    } else {
      boolean enable = bucket.versioning != Versioning.ENABLED;
      attempt(bucket, () -> api(fs).setVersioning(bucket.inode, enable));
      bucket.versioning = enable ? Versioning.ENABLED : Versioning.SUSPENDED;
    }
  }

  private Mode randomMode() {
    return random.nextBoolean() ? Mode.COMPLIANCE : Mode.GOVERNANCE;
  }

  private long nowMs() {
    return SimClock.EPOCH_MS + scheduler.nowNs() / 1_000_000;
  }

  private long randomDate() {
    return nowMs() + random.nextLong(MAX_TERM_MS / 4, MAX_TERM_MS);
  }

  private void put(AshlarFileSystem fs, Bucket bucket) throws AshlarException {
    byte[] content = Content.of(random.nextLong(), 1 + random.nextInt(500));
    boolean requestsLock = locks && random.nextBoolean();
    ObjectLock lock =
        requestsLock
            ? new ObjectLock(randomMode(), randomDate(), random.nextInt(4) == 0)
            : new ObjectLock(
                bucket.defaultMode, bucket.defaultMode == Mode.NONE ? 0 : AFTER_THE_RUN, false);
    CommitOptions object = CommitOptions.DEFAULT.withImplicitDirectories();
    attempt(
        bucket,
        () -> {
          try (FileWriter writer = fs.stageBelow(bucket.inode, KEY, StageOptions.DEFAULT)) {
            var _ = writer.write(ByteBuffer.wrap(content));
            Attr file =
                writer.commit(
                    requestsLock ? object.withXattr(ObjectLock.XATTR, lock.toBytes()) : object);
            String name =
                bucket.versioning == Versioning.ENABLED
                    ? ObjectVersion.format(ObjectVersion.idOf(file))
                    : ObjectVersion.NULL;
            Version version = new Version(name, file.inode(), content);
            version.lock = lock;
            version.lockedBy = leader.get();
            add(bucket, version);
          }
        });
  }

  private void add(Bucket bucket, Version version) {
    if (bucket.versions.removeIf(old -> old.name.equals(version.name))) {
      if (!version.name.equals(ObjectVersion.NULL)) {
        throw new Violation(bucket.name + " has reused the version id " + version.name);
      }
      scheduler.trace().count(Coverage.NULL_VERSION_REPLACED);
    }
    bucket.versions.addFirst(version);
  }

  private void deleteCurrent(AshlarFileSystem fs, Bucket bucket) throws AshlarException {
    attempt(
        bucket,
        () -> {
          ObjectReply.Deleted deleted = api(fs).delete(bucket.inode, KEY, "", null, false);
          if (bucket.versioning == Versioning.OFF) {
            bucket.versions.clear();
          } else {
            boolean suspended = bucket.versioning == Versioning.SUSPENDED;
            add(bucket, new Version(suspended ? ObjectVersion.NULL : deleted.version(), 0, null));
            scheduler.trace().count(Coverage.DELETE_MARKER);
          }
        });
  }

  private static boolean hasRetention(Version version, boolean bypass) {
    return version.lock.mode() == Mode.COMPLIANCE
        || (version.lock.mode() == Mode.GOVERNANCE && !bypass);
  }

  /** Whether a retention must still hold, although every clock may have run 1 % fast. */
  private boolean isRetained(Version version, boolean bypass) {
    long driftMs = scheduler.nowNs() / 100_000_000;
    return hasRetention(version, bypass) && nowMs() + driftMs < version.lock.untilMs();
  }

  private void setRetention(AshlarFileSystem fs, Bucket bucket, Version version)
      throws AshlarException {
    ObjectLock old = version.lock;
    ObjectLock next = new ObjectLock(randomMode(), randomDate(), old.legalHold());
    boolean bypass = random.nextBoolean();
    boolean extension = next.mode() == old.mode() && next.untilMs() >= old.untilMs();
    if (attemptUnlessLocked(
        bucket, () -> api(fs).setRetention(version.inode, next.mode(), next.untilMs(), bypass))) {
      if (!extension && isRetained(version, bypass)) {
        throw violation(bucket, version, "has lost its retention early");
      }
      version.lock = next;
      version.lockedBy = leader.get();
    } else if (extension || !hasRetention(version, bypass)) {
      throw violation(bucket, version, "refuses a retention that it must accept");
    }
  }

  /** Returns false if a lock refuses the deletion. */
  private boolean tryDelete(AshlarFileSystem fs, Bucket bucket, Version version, boolean bypass)
      throws AshlarException {
    Trace trace = scheduler.trace();
    boolean held = version.lock.legalHold();
    if (attemptUnlessLocked(
        bucket, () -> api(fs).delete(bucket.inode, KEY, version.name, null, bypass))) {
      if (held || isRetained(version, bypass)) {
        throw violation(bucket, version, "was deleted while it was locked");
      }
      bucket.versions.remove(version);
      trace.count(
          hasRetention(version, bypass) ? Coverage.RETENTION_EXPIRED : Coverage.VERSION_DELETED);
      return true;
    }
    if (held) {
      trace.count(Coverage.LEGAL_HOLD_ENFORCED);
    } else if (!hasRetention(version, bypass)) {
      throw violation(bucket, version, "has no lock, but cannot be deleted");
    } else {
      boolean byDefault = version.lock.untilMs() == AFTER_THE_RUN;
      trace.count(byDefault ? Coverage.DEFAULT_RETENTION_ENFORCED : Coverage.RETENTION_ENFORCED);
      if (version.lockedBy != leader.get()) {
        trace.count(Coverage.RETENTION_ENFORCED_AFTER_FAILOVER);
      }
    }
    return false;
  }

  private static Violation violation(Bucket bucket, Version version, String problem) {
    return new Violation(
        "Version %s of %s with %s %s".formatted(version.name, bucket.name, version.lock, problem));
  }

  private static void verifyList(AshlarFileSystem fs, Bucket bucket) throws AshlarException {
    List<String> listed = new ArrayList<>();
    for (ObjectReply.Item item : api(fs).list(bucket.inode, "", "", "", Long.MAX_VALUE, 100)) {
      ObjectVersion version =
          ObjectVersion.parse(Objects.requireNonNull(item.node()).xattr(ObjectVersion.XATTR));
      listed.add(version.name() + (version.deleteMarker() ? " marker" : ""));
    }
    List<String> expected =
        bucket.versions.stream().map(v -> v.name + (v.content == null ? " marker" : "")).toList();
    if (!listed.equals(expected)) {
      throw new Violation(bucket.name + " lists the versions " + listed + ", but has " + expected);
    }
  }

  private static void verifyContent(AshlarFileSystem fs, Bucket bucket, Version version)
      throws AshlarException {
    if (version.content == null) {
      return;
    }
    try (ObjectStore.Opened opened = api(fs).open(bucket.name, KEY, version.name, List.of())) {
      FileReader reader = opened.reader();
      ByteBuffer content = ByteBuffer.allocate(reader == null ? 0 : Math.toIntExact(reader.size()));
      if (reader != null) {
        var _ = reader.read(0, content);
      }
      if (!Arrays.equals(version.content, content.array())) {
        throw violation(bucket, version, "is gone, or has other bytes");
      }
    }
  }

  /** Reads every version that must exist. */
  boolean verifyAll(AshlarFileSystem fs) throws AshlarException {
    for (Bucket bucket : buckets) {
      if (!bucket.outcomeUnknown) {
        verifyList(fs, bucket);
      }
      for (Version version : bucket.versions) {
        if (!bucket.outcomeUnknown || isRetained(version, /* bypass= */ true)) {
          verifyContent(fs, bucket, version);
        }
      }
    }
    return true;
  }

  /**
   * Tries to delete every version. The cluster must have been healthy for longer than any term, so
   * that only legal holds and default retentions remain.
   */
  boolean deleteAll(AshlarFileSystem fs) throws AshlarException {
    for (Bucket bucket : buckets) {
      for (Version version : List.copyOf(bucket.versions)) {
        if (!bucket.outcomeUnknown
            && !tryDelete(fs, bucket, version, /* bypass= */ false)
            && !version.lock.legalHold()
            && version.lock.untilMs() != AFTER_THE_RUN) {
          throw violation(bucket, version, "is still locked long after its date");
        }
      }
    }
    return true;
  }
}
