package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.event.HistoryEntry;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import dev.ashlar.protocol.internal.health.Bulletin;
import dev.ashlar.protocol.internal.notify.DeliveryFailure;
import dev.ashlar.protocol.internal.notify.NotifyTarget;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Replies to an {@link AlertRequest}. */
public sealed interface AlertReply extends MonitorReply.Alert {

  /** Newest first. */
  @Tag(7450)
  record FoundEvents(List<HistoryEntry> entries) implements AlertReply {}

  /** The last failure of each target that has had one under this leader. */
  @Tag(7451)
  record Failures(List<DeliveryFailure> all) implements AlertReply {}

  @Tag(5121)
  record Targets(List<TargetStatus> targets) implements AlertReply {}

  /**
   * @param waiting the changes of health that it has not received yet
   * @param deliveredMs the time of the last delivery; 0 if there was none
   * @param failures the failed attempts since then, under this leader
   * @param error that of the last attempt
   * @param tests the outcome of the last test
   */
  record TargetStatus(
      NotifyTarget target,
      int waiting,
      long deliveredMs,
      int failures,
      String error,
      List<Test> tests) {}

  /**
   * @param error empty after a success, null until the host has answered
   */
  record Test(String host, @Nullable String error) {}

  @Tag(5122)
  record Acknowledgements(List<Acknowledgement> all) implements AlertReply {}

  /**
   * @param roster null if the sender is none of the notifiers in use
   */
  @Tag(5123)
  record Deliveries(List<Delivery> deliveries, @Nullable Notifiers roster) implements AlertReply {}

  /**
   * {@link Deliveries}, together with the text of their messages.
   *
   * @param cluster the name of the cluster; empty if it has none
   * @param bulletins one for each of the deliveries that have events, in their order
   */
  @Tag(7305)
  record Dispatch(Deliveries deliveries, String cluster, List<Bulletin> bulletins)
      implements AlertReply {}

  /**
   * One message.
   *
   * @param lastEvent what the target has received once this has succeeded
   */
  record Delivery(NotifyTarget target, boolean test, List<Event> events, long lastEvent) {}

  /**
   * What a notifier needs while there is no leader.
   *
   * @param all in the order in which they report an outage
   */
  record Notifiers(long cluster, List<Notifier> all, List<NotifyTarget> targets) {}

  record Notifier(boolean master, String name, String address) {}

  /** The ids of the targets that have received a notifier's report of an outage. */
  @Tag(5124)
  record Told(long[] targets) implements AlertReply {
    public static final Told NOBODY = new Told(new long[0]);
  }
}
