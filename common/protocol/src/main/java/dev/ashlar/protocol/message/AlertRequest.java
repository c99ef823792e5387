package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.internal.event.EventFilter;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import dev.ashlar.protocol.internal.notify.NotifyTarget;
import java.time.Duration;
import java.util.List;

/**
 * Requests about events, notifications and acknowledgements. They serve Ashlar's own commands and
 * servers.
 */
public sealed interface AlertRequest extends MonitorRequest.Alert {

  /**
   * The newest matching events with an id below {@code before}. Answered by {@link
   * AlertReply.FoundEvents}.
   */
  @Tag(7401)
  @Needs(Privilege.OBSERVE)
  record FindEvents(EventFilter filter, long before, int limit) implements AlertRequest {
    public static final int MAX_LIMIT = 250;
  }

  /**
   * Adds a target with options, or replaces the options of the target with the same address.
   * Answered by {@link AlertReply.Targets} with this target.
   */
  @Tag(7402)
  @Needs(Privilege.ADMIN)
  record ConfigureTarget(NotifyTarget target) implements AlertRequest {}

  /** Answered by {@link AlertReply.Failures}. */
  @Tag(7403)
  @Needs(Privilege.ADMIN)
  record ListFailures() implements AlertRequest {}

  /** Adding a target twice has no effect. Answered by {@link AlertReply.Targets} with this one. */
  @Tag(5111)
  @Needs(Privilege.ADMIN)
  record AddTarget(NotifyTarget target) implements AlertRequest {}

  /** Answered by {@link MasterReply.Done}. */
  @Tag(5112)
  @Needs(Privilege.ADMIN)
  record RemoveTarget(long id) implements AlertRequest {}

  /** Answered by {@link AlertReply.Targets}. */
  @Tag(5113)
  @Needs(Privilege.ADMIN)
  record ListTargets() implements AlertRequest {}

  /** Has each host send a test to a target. Answered by {@link MasterReply.Done}. */
  @Tag(5114)
  @Needs(Privilege.ADMIN)
  record TestTarget(long id) implements AlertRequest {}

  /** Answered by {@link MasterReply.Done}. */
  @Tag(5115)
  @Needs(Privilege.ADMIN)
  record Acknowledge(Acknowledgement acknowledgement, boolean undo) implements AlertRequest {}

  /** Answered by {@link AlertReply.Acknowledgements}. */
  @Tag(5116)
  @Needs(Privilege.READ_ALL)
  record ListAcknowledgements() implements AlertRequest {}

  /** Answered by {@link MasterReply.Done}. */
  @Tag(7302)
  @Needs(Privilege.ADMIN)
  record NameCluster(String name) implements AlertRequest {}

  /**
   * A server's notifier asks for deliveries. Answered by {@link AlertReply.Dispatch}.
   *
   * @param results of the deliveries that no leader has heard of yet
   * @param outageSinceMs when the outage began that this notifier has reported; 0 if none did
   * @param readsBulletins is always true; a leader of 0.7.0 answers in an older form without it
   */
  @Tag(5117)
  @Needs(Privilege.SERVER)
  record PollDeliveries(
      boolean master,
      String name,
      String host,
      List<Result> results,
      long outageSinceMs,
      boolean readsBulletins)
      implements AlertRequest {
    public static final Duration INTERVAL = Duration.ofSeconds(3);

    /** The one problem that notifiers send by themselves. */
    public static final String OUTAGE = "NO_LEADER";
  }

  /**
   * Asks a master's notifier, also without a leader, whom it has told of an outage that began at or
   * after a time. Answered by {@link AlertReply.Told}.
   */
  @Tag(5118)
  @Needs(Privilege.SERVER)
  record GetMasterTold(long sinceMs) implements AlertRequest {}

  /**
   * @param error empty after a success
   */
  record Result(long target, boolean test, long lastEvent, String error) {}
}
