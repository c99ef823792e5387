package dev.ashlar.client;

import dev.ashlar.client.internal.file.MutableFile;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.Precondition;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;

/**
 * Ties the steps of an operation to the objects that it began with, however long its process
 * pauses.
 *
 * <p>While a thread is in {@link #run} or {@link #call}, each change of a name, an attribute or a
 * snapshot that it requests from this client carries the conditions. The masters check them in the
 * log entry of the change. If one does not hold, the change fails with CONFLICT and {@link
 * ErrorReason#TARGET_CHANGED}. Nested guards add their conditions. Writes and commits of files are
 * not affected.
 *
 * <p>Below feature level 8 the client checks the conditions itself, just before each change.
 * Immutable and thread-safe.
 */
public final class Guard {
  private final ClientServices services;
  private final List<Precondition> conditions;

  /** The steps of an operation that has a result. */
  @FunctionalInterface
  public interface Call<T, E extends IOException> {
    /** Takes the steps. */
    T run() throws E;
  }

  /** The steps of an operation without a result. */
  @FunctionalInterface
  public interface Action<E extends IOException> {
    /** Takes the steps. */
    void run() throws E;
  }

  Guard(ClientServices services, List<Precondition> conditions) {
    this.services = services;
    this.conditions = conditions;
  }

  /**
   * Adds that a name still refers to an inode, or is still free if {@code inode} is 0. A name in a
   * snapshot adds nothing, so that its change is refused as read-only.
   */
  public Guard named(long parent, String name, long inode) {
    return SnapshotIds.isFrozen(parent) ? this : and(new Precondition.Named(parent, name, inode));
  }

  /** Adds that a file's content, or a directory's set of entries, is still as in {@code seen}. */
  public Guard unchanged(Attr seen) {
    return and(new Precondition.Unchanged(seen.inode(), seen.version()));
  }

  /** Adds that a file's content, attributes and name are still as in {@code seen}. */
  public Guard untouched(Attr seen) {
    return and(new Precondition.Untouched(seen.inode(), seen.changedNs()));
  }

  /** Adds that a bucket still has these lifecycle rules. */
  public Guard lifecycle(ObjectReply.Lifecycle seen) {
    return and(new Precondition.LifecycleRules(seen.bucket(), seen.revision()));
  }

  /** Adds that the snapshot of a directory still exists, and is not another of the same name. */
  public Guard snapshot(TreeReply.Snapshot seen) {
    return and(new Precondition.Snapshot(seen.directory(), seen.name(), seen.id()));
  }

  /** Adds that a handle still has its write lease. Fails if it has lost that lease already. */
  public Guard leased(FileHandle handle) throws AshlarException {
    MutableFile file = handle.writable();
    file.checkLease();
    return and(new Precondition.Leased(handle.inode(), file.leaseEpoch()));
  }

  private Guard and(Precondition condition) {
    return new Guard(services, Stream.concat(conditions.stream(), Stream.of(condition)).toList());
  }

  /** Runs the steps under the conditions, and returns their result. */
  public <T, E extends IOException> T call(Call<T, E> steps) throws E {
    return services.masters().guards().call(conditions, steps::run);
  }

  /** Runs the steps under the conditions. */
  public <E extends IOException> void run(Action<E> steps) throws E {
    var _ =
        this.<Boolean, E>call(() -> {
          steps.run();
          return true;
        });
  }

  /** Like {@link #run}, but returns false if a condition has stopped the steps. */
  public boolean attempt(Action<AshlarException> steps) throws AshlarException {
    try {
      run(steps);
      return true;
    } catch (AshlarException e) {
      if (e.reason() != ErrorReason.TARGET_CHANGED) {
        throw e;
      }
      return false;
    }
  }
}
