package dev.ashlar.master.state.log;

import dev.ashlar.master.state.cluster.AlertTables;
import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import dev.ashlar.protocol.internal.notify.NotifyTarget;
import java.util.List;

/** The leader's commands on the {@link AlertTables}. */
public sealed interface AlertCommand extends LogCommand.Alert {
  /** Ignores a problem that is open already and no worse, and the recovery from one that is not. */
  @Tag(5110)
  record AppendEvents(List<Event> events) implements AlertCommand {
    public static final int MAX_EVENTS = 100;
  }

  /** Stores an action of a schedule or a replication round, apart from the other events. */
  @Tag(6450)
  record AppendRoutineEvent(Event event) implements AlertCommand {}

  /** Adds a target with options, or replaces the options of the target with the same address. */
  @Tag(6451)
  record ConfigureTarget(NotifyTarget target) implements AlertCommand {}

  /** Ignores a target that exists. */
  @Tag(5111)
  record AddTarget(NotifyTarget target) implements AlertCommand {}

  @Tag(5112)
  record RemoveTarget(long id) implements AlertCommand {}

  /** Records that a target has received the changes of health up to an event. */
  @Tag(5113)
  record MarkDelivered(long target, long lastEvent, long timeMs) implements AlertCommand {}

  @Tag(5114)
  record Acknowledge(Acknowledgement acknowledgement, boolean undo) implements AlertCommand {}

  @Tag(7300)
  record NameCluster(String name) implements AlertCommand {}
}
