package dev.ashlar.replication.internal;

import dev.ashlar.client.Snapshots;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.protocol.internal.JobRunner;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BucketSettings.DefaultRetention;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectLock.Mode;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.replication.OrderedTasks;
import dev.ashlar.replication.Replica.Point;
import dev.ashlar.replication.SnapshotDiff;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;

/**
 * Gives a copy the object locks of a round that it has received. They come after the files, so that
 * an unfinished round can be undone.
 */
final class CopyLocks {
  private final Site from;
  private final Site to;
  private final long next;
  private final long base;
  private final Set<String> lacks = new ConcurrentSkipListSet<>();

  private CopyLocks(Site from, Site to, long next, long base) {
    this.from = from;
    this.to = to;
    this.next = next;
    this.base = base;
  }

  /** Returns what the copy lacks, for people. */
  static List<String> copy(Site from, Site to, Point round) throws IOException {
    if (!from.locks().concern(from.top())) {
      return List.of();
    }
    if (!from.managesBuckets() || !to.managesBuckets()) {
      return List.of(
          "the object locks, which need feature level 6 and credentials without limits on both sides");
    }
    // After a failover, the note of the former copy tells what both sides have.
    long base = from.root(CopyNote.read(to.fs(), to.top()).lockedUpTo());
    CopyLocks locks =
        new CopyLocks(
            from,
            to,
            from.root(round.guid()),
            base != 0 ? base : from.root(CopyNote.read(from.fs(), from.top()).lockedUpTo()));
    locks.run();
    return List.copyOf(locks.lacks);
  }

  private void run() throws IOException {
    Map<String, ObjectReply.LockBucket> wanted = from.lockBuckets(next);
    Map<String, ObjectReply.LockBucket> present = to.lockBuckets(to.top());
    if (from.versions().lockBuckets(from.top()).isEmpty()) {
      lacks.add("the object locks, because the job copies only a part of their bucket");
    }
    try (OrderedTasks tasks = new OrderedTasks(from.world())) {
      Snapshots.Visitor<String> each =
          path -> {
            if (Site.bucketOf(path, wanted.keySet()) != null) {
              tasks.run(() -> attempt("some object locks", () -> copyLock(path)));
            }
          };
      for (Map.Entry<String, ObjectReply.LockBucket> bucket : wanted.entrySet()) {
        ObjectReply.LockBucket own = present.get(bucket.getKey());
        DefaultRetention retention = bucket.getValue().retention();
        if (own == null || !own.retention().equals(retention)) {
          long inode = Objects.requireNonNull(to.find(to.top(), bucket.getKey())).inode();
          if (own == null) {
            forgetProgress();
            to.versions().setVersioning(inode, true);
            attempt(
                "some object locks",
                () -> to.versions().setBucketLock(inode, DefaultRetention.NONE));
          }
          attempt("a default retention", () -> to.versions().setBucketLock(inode, retention));
        }
        if (own == null || base == 0) {
          from.forEachBelow(next, bucket.getKey(), each);
        }
      }
      if (base != 0) {
        tasks.drain();
        from.fs().snapshots().compare(base, next, false, changed -> each.visit(changed.newPath()));
        tasks.drain();
        SnapshotDiff.compare(from.fs(), base, next, item -> each.visit(item.path()));
      }
      tasks.drain();
    }
  }

  /**
   * After an interruption, nothing else would tell that a bucket's older files lack their locks.
   */
  private void forgetProgress() throws AshlarException {
    CopyNote note = CopyNote.read(to.fs(), to.top());
    new CopyNote(0, note.quotas(), note.settings(), note.lacks()).write(to.fs(), to.top());
  }

  private void attempt(String what, Calls.Action<AshlarException> change) throws AshlarException {
    try {
      change.run();
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.INVALID && e.code() != ErrorCode.CONFLICT) {
        throw e;
      }
      if (lacks.stream().noneMatch(lack -> lack.startsWith(what))) {
        lacks.add(what + " (" + JobRunner.printable(String.valueOf(e.getMessage())) + ")");
      }
    }
  }

  private void copyLock(String path) throws AshlarException {
    Attr file = from.find(next, path);
    if (file == null) {
      return;
    }
    ObjectLock lock = from.locks().of(file.inode());
    ObjectLock before =
        base == 0
            ? ObjectLock.NONE
            : from.locks()
                .of(SnapshotIds.of(SnapshotIds.slot(base), SnapshotIds.inode(file.inode())));
    Attr copy =
        lock.equals(before) && lock.equals(ObjectLock.NONE) ? null : to.find(to.top(), path);
    if (copy != null) {
      set(to, copy.inode(), lock, before);
    }
  }

  /**
   * Makes a lock at least as strong as another site's.
   *
   * @param before that site's earlier lock. Only what it has lifted since then is lifted here
   */
  static void set(Site site, long inode, ObjectLock lock, ObjectLock before)
      throws AshlarException {
    ObjectLock own = site.locks().of(inode);
    if (lock.legalHold() != own.legalHold() && (lock.legalHold() || before.legalHold())) {
      site.versions().setLegalHold(inode, lock.legalHold());
    }
    boolean isBound =
        own.mode() == Mode.COMPLIANCE && site.locks().inForce(inode).mode() == Mode.COMPLIANCE;
    if (isBound
        ? lock.untilMs() > own.untilMs() && lock.mode() == Mode.COMPLIANCE
        : lock.untilMs() > own.untilMs()
            || (lock.mode() == Mode.COMPLIANCE && own.mode() != Mode.COMPLIANCE)
            || (lock.untilMs() < own.untilMs() && lock.untilMs() < before.untilMs())) {
      try {
        site.versions().setRetention(inode, lock.mode(), lock.untilMs(), true);
      } catch (AshlarException e) {
        long maxMs = site.versions().find("", "", "", List.of()).maxComplianceMs();
        long endMs = site.fs().admin().trustedTime().toEpochMilli() + maxMs - maxMs / 100;
        if (e.code() == ErrorCode.INVALID
            && lock.mode() == Mode.COMPLIANCE
            && endMs > own.untilMs()) {
          site.versions().setRetention(inode, lock.mode(), Math.min(endMs, lock.untilMs()), true);
        }
        throw e;
      }
    }
  }
}
