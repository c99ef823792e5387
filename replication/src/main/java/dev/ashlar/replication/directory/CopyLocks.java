package dev.ashlar.replication.directory;

import dev.ashlar.client.Snapshots;
import dev.ashlar.client.diff.PathDifferences;
import dev.ashlar.client.transfer.Replica.Point;
import dev.ashlar.client.tree.OrderedTasks;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BucketSettings.DefaultRetention;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectLock.Mode;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Gives a copy the object locks of a round that it has received. They come after the files, so that
 * an unfinished round can be undone.
 */
public final class CopyLocks {

  private final DirectorySide from;
  private final DirectorySide to;
  private final long next;
  private final long base;

  /** Why the first lock could not be set. */
  private final AtomicReference<@Nullable String> failure = new AtomicReference<>();

  private CopyLocks(DirectorySide from, DirectorySide to, long next, long base) {
    this.from = from;
    this.to = to;
    this.next = next;
    this.base = base;
  }

  /** See {@link CopyNote}. */
  public record Result(List<String> lacks, boolean hasGaps) {
    public static final Result COMPLETE = new Result(List.of(), false);
  }

  /**
   * @param force whether the copy may have lifted locks by itself
   */
  public static Result copy(DirectorySide from, DirectorySide to, Point round, boolean force)
      throws IOException {
    if (!from.locks().concern(from.top())) {
      return Result.COMPLETE;
    }
    if (!from.managesBuckets() || !to.managesBuckets()) {
      return new Result(
          List.of("the object locks, which need credentials without limits on both sides"), true);
    }
    if (from.versions().lockBuckets(from.top()).isEmpty()) {
      return new Result(
          List.of("the object locks, because the job copies only a part of their bucket"), true);
    }
    // After a failover, the note of the former copy tells what both sides have.
    CopyNote note = CopyNote.read(to.fs(), to.top());
    long base = from.root(note.lockedUpTo());
    CopyLocks locks =
        new CopyLocks(
            from,
            to,
            from.root(round.guid()),
            base != 0 ? base : from.root(CopyNote.read(from.fs(), from.top()).lockedUpTo()));
    locks.run(force || note.hasGaps());
    String failure = locks.failure.get();
    return failure == null
        ? Result.COMPLETE
        : new Result(List.of("some object locks (" + failure + ")"), true);
  }

  private void run(boolean hasGaps) throws IOException {
    Set<String> wanted = from.lockBuckets(next).keySet();
    Set<String> present = to.lockBuckets(to.top()).keySet();

    try (OrderedTasks tasks = new OrderedTasks(from.world())) {
      Snapshots.Visitor<String> each =
          path -> {
            if (Subtrees.enclosing(path, wanted) != null) {
              tasks.run(() -> attempt(() -> copyLock(path)));
            }
          };
      for (String bucket : wanted) {
        boolean isNew = !present.contains(bucket);
        if (isNew) {
          long inode = Objects.requireNonNull(to.find(to.top(), bucket)).inode();
          forgetProgress();
          to.versions().setVersioning(inode, true);
          attempt(() -> to.versions().setBucketLock(inode, DefaultRetention.NONE));
        }
        if (isNew || base == 0 || hasGaps) {
          from.forEachBelow(next, bucket, each);
        }
      }
      if (base != 0) {
        tasks.drain();
        from.fs().snapshots().compare(base, next, false, changed -> each.visit(changed.newPath()));
        tasks.drain();
        PathDifferences.compare(from.fs(), base, next, item -> each.visit(item.path()));
      }
      tasks.drain();
    }
  }

  /**
   * After an interruption, nothing else would tell that a bucket's older files lack their locks.
   */
  private void forgetProgress() throws AshlarException {
    CopyNote note = CopyNote.read(to.fs(), to.top());
    new CopyNote(note.lockedUpTo(), note.quotas(), note.settings(), note.lacks(), true)
        .write(to.fs(), to.top());
  }

  private void attempt(Calls.Action<AshlarException> change) throws AshlarException {
    try {
      change.run();
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.INVALID && e.code() != ErrorCode.CONFLICT) {
        throw e;
      }
      failure.compareAndSet(null, SafeText.of(String.valueOf(e.getMessage())));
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
  static void set(DirectorySide site, long inode, ObjectLock lock, ObjectLock before)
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
      boolean bypass =
          own.mode() == Mode.GOVERNANCE
              && (lock.mode() != own.mode() || lock.untilMs() < own.untilMs());
      try {
        site.versions().setRetention(inode, lock.mode(), lock.untilMs(), bypass);
      } catch (AshlarException e) {
        long maxMs = site.maxLockMs();
        long endMs = site.fs().admin().trustedTime().toEpochMilli() + maxMs - maxMs / 100;
        if (e.code() == ErrorCode.INVALID
            && lock.mode() == Mode.COMPLIANCE
            && endMs - own.untilMs() > maxMs / 100) {
          site.versions().setRetention(inode, lock.mode(), Math.min(endMs, lock.untilMs()), bypass);
        }
        throw e;
      }
    }
  }
}
