package dev.ashlar.client.previous;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.message.Precondition;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeRequest;
import java.util.List;

/**
 * Checks the conditions of a change by queries, just before it is sent. At level 7 the masters
 * cannot check them in the log entry of the change.
 */
public record ClientSideGuards(Masters masters) {
  /** Sends queries to the leader. */
  public interface Masters {
    <T extends MasterReply> T query(MasterRequest request, Class<T> expected)
        throws AshlarException;
  }

  public static boolean areNeeded(int level) {
    return level < FeatureLevel.GUARDED_CHANGES;
  }

  /** Fails as the masters would if a condition does not hold. */
  public void check(List<Precondition> conditions) throws AshlarException {
    for (Precondition condition : conditions) {
      if (!holds(condition)) {
        throw new AshlarException(
            ErrorCode.CONFLICT, condition.failure(), ErrorReason.TARGET_CHANGED, "");
      }
    }
  }

  private boolean holds(Precondition condition) throws AshlarException {
    return switch (condition) {
      case Precondition.Named m ->
          m.inode()
              == Calls.orElse(
                  () -> attr(new MasterRequest.Lookup(m.parent(), m.name())).inode(),
                  0L,
                  ErrorCode.NOT_FOUND);
      case Precondition.Unchanged m ->
          Calls.orElse(
              () -> attr(new MasterRequest.GetAttr(m.inode())).version() == m.version(),
              false,
              ErrorCode.NOT_FOUND);
      case Precondition.Snapshot m -> Calls.orElse(() -> exists(m), false, ErrorCode.NOT_FOUND);
      case Precondition.Untouched m ->
          Calls.orElse(
              () -> attr(new MasterRequest.GetAttr(m.inode())).changedNs() == m.changedNs(),
              false,
              ErrorCode.NOT_FOUND);
      case Precondition.LifecycleRules m ->
          masters
                  .query(new ObjectRequest.GetLifecycle(m.bucket()), ObjectReply.Lifecycle.class)
                  .revision()
              == m.revision();
      case Precondition.Leased _ -> true; // no query tells; the guard has confirmed the lease
    };
  }

  private Attr attr(MasterRequest request) throws AshlarException {
    return masters.query(request, MasterReply.AttrReply.class).attr();
  }

  /** Both listings start with the snapshot: one goes down from an id, and the other up. */
  private boolean exists(Precondition.Snapshot m) throws AshlarException {
    var plain = new TreeRequest.ListSnapshots(m.directory(), m.id() + 1);
    var safety = new TreeRequest.ListSafetySnapshots(m.directory(), m.id() - 1);
    return masters.query(plain, TreeReply.SnapshotPage.class).snapshots().stream()
            .anyMatch(each -> each.id() == m.id())
        || masters.query(safety, TreeReply.SafetySnapshots.class).snapshots().stream()
            .anyMatch(each -> each.snapshot().id() == m.id());
  }
}
