package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.message.Precondition;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeRequest;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;

/** The conditions under which each thread of a client changes metadata. Thread-safe. */
public final class GuardScope {
  private final ScopedValue<Active> active = ScopedValue.newInstance();
  private final MasterClient masters;

  private record Active(List<Precondition> conditions, ClusterLevel level) {}

  GuardScope(MasterClient masters) {
    this.masters = masters;
  }

  /** Adds conditions to those of the calling thread for the duration of a call. */
  public <T, E extends IOException> T call(
      List<Precondition> conditions, ClusterLevel level, Calls.Call<T, E> call) throws E {
    List<Precondition> outer = active.isBound() ? active.get().conditions() : List.of();
    List<Precondition> all = Stream.concat(outer.stream(), conditions.stream()).distinct().toList();
    return ScopedValue.where(active, new Active(all, level)).call(call::run);
  }

  /** Returns the command to send in place of {@code command}. */
  Command apply(Command command) throws AshlarException {
    if (!active.isBound()
        || active.get().conditions().isEmpty()
        || !Command.Guarded.accepts(command)) {
      return command;
    }
    Active scope = active.get();
    if (scope.level().recentlyAtLeast(FeatureLevel.GUARDED_CHANGES)) {
      return new Command.Guarded(scope.conditions(), command);
    }
    for (Precondition condition : scope.conditions()) {
      if (!holds(condition)) {
        throw new AshlarException(
            ErrorCode.CONFLICT, condition.failure(), ErrorReason.TARGET_CHANGED, "");
      }
    }
    return command;
  }

  /** Asks masters that cannot check a condition themselves. */
  private boolean holds(Precondition condition) throws AshlarException {
    return switch (condition) {
      case Precondition.Named m ->
          m.inode()
              == Calls.orElse(
                  () -> masters.lookup(m.parent(), m.name()).inode(), 0L, ErrorCode.NOT_FOUND);
      case Precondition.Unchanged m ->
          Calls.orElse(
              () -> masters.getattr(m.inode()).version() == m.version(),
              false,
              ErrorCode.NOT_FOUND);
      case Precondition.Snapshot m -> Calls.orElse(() -> exists(m), false, ErrorCode.NOT_FOUND);
      case Precondition.Untouched m ->
          Calls.orElse(
              () -> masters.getattr(m.inode()).changedNs() == m.changedNs(),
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

  /** Both listings start with the snapshot: one goes down from an id, and the other up. */
  private boolean exists(Precondition.Snapshot m) throws AshlarException {
    var plain = new TreeRequest.ListSnapshots(m.directory(), m.id() + 1);
    var safety = new TreeRequest.ListSafetySnapshots(m.directory(), m.id() - 1);
    return masters.query(plain, TreeReply.SnapshotPage.class).snapshots().stream()
            .anyMatch(each -> each.id() == m.id())
        || Calls.orElse(
            () ->
                masters.query(safety, TreeReply.SafetySnapshots.class).snapshots().stream()
                    .anyMatch(each -> each.snapshot().id() == m.id()),
            false,
            ErrorCode.UNSUPPORTED_VERSION);
  }
}
