package dev.ashlar.master.leader;

import dev.ashlar.master.alert.DeliveryBoard;
import dev.ashlar.master.alert.NotifierCredentials;
import dev.ashlar.master.health.Problem;
import dev.ashlar.master.health.UncoveredData;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.raft.Replicator;
import dev.ashlar.master.state.cluster.AlertTables;
import dev.ashlar.master.state.cluster.AlertTables.TargetRow;
import dev.ashlar.master.state.cluster.Roster;
import dev.ashlar.master.state.log.AlertCommand;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import dev.ashlar.protocol.internal.health.ClusterName;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.internal.notify.NotifyTarget;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.AlertReply.Notifier;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.AlertRequest.PollDeliveries;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.security.PeerIdentity;
import java.time.Instant;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Answers the requests about events, notifications and acknowledgements. Thread-safe. */
public final class AlertService {
  /** These report an outage if no master runs at all. */
  private static final int NOTIFYING_CHUNK_SERVERS = 3;

  private final Metadata metadata;
  private final DeliveryBoard board;
  private final DiskLedgerService disks;

  AlertService(Metadata metadata, DiskLedgerService disks, EventService events) {
    this.disks = disks;
    this.metadata = metadata;
    board = new DeliveryBoard(metadata.world()::nanoTime, events::situation);
  }

  /** May wait for the log. */
  public Message answer(AlertRequest request) throws AshlarException {
    return switch (request) {
      case AlertRequest.FindEvents m -> {
        int limit = Math.clamp(m.limit(), 1, AlertRequest.FindEvents.MAX_LIMIT);
        yield new AlertReply.FoundEvents(read(t -> t.find(m.filter(), m.before(), limit)));
      }
      case AlertRequest.AddTarget m -> {
        requireValid(
            m.target().needsOptions() ? "A target with options needs ConfigureTarget" : "");
        yield store(m.target(), new AlertCommand.AddTarget(m.target()));
      }
      case AlertRequest.ConfigureTarget m ->
          store(m.target(), new AlertCommand.ConfigureTarget(m.target()));
      case AlertRequest.ListFailures _ -> new AlertReply.Failures(board.failures());
      case AlertRequest.RemoveTarget m ->
          metadata.proposeAndWait(new AlertCommand.RemoveTarget(m.id()));
      case AlertRequest.ListTargets _ -> read(t -> status(t, t.targets()));
      case AlertRequest.TestTarget m -> {
        board.test(read(t -> t.target(m.id())).target().id());
        yield new MasterReply.Done();
      }
      case AlertRequest.Acknowledge m -> {
        requireValid(m.acknowledgement().fault());
        if (m.acknowledgement().isAboutDrives()) {
          disks.acknowledge(m.acknowledgement(), m.undo());
          yield new MasterReply.Done();
        }
        Message reply = new MasterReply.Done();
        for (Acknowledgement each : byPath(m.acknowledgement(), m.undo())) {
          reply = metadata.proposeAndWait(new AlertCommand.Acknowledge(each, m.undo()));
        }
        yield reply;
      }
      case AlertRequest.ListAcknowledgements _ ->
          new AlertReply.Acknowledgements(
              Stream.concat(
                      read(AlertTables::acknowledgements).stream(),
                      disks.acknowledgements().stream())
                  .toList());
      case AlertRequest.NameCluster m -> {
        requireValid(ClusterName.fault(m.name()));
        yield metadata.proposeAndWait(new AlertCommand.NameCluster(m.name()));
      }

      case PollDeliveries m -> poll(m, null);
      case AlertRequest.GetMasterTold _ ->
          throw new IllegalArgumentException("Every master answers this itself");
    };
  }

  private AlertReply.Targets store(NotifyTarget target, AlertCommand command)
      throws AshlarException {
    requireValid(
        target.fault().isEmpty() ? target.optionsFault() : "The address " + target.fault());
    metadata.proposeAndWait(command);
    return read(t -> status(t, t.find(target).stream().toList()));
  }

  private static void requireValid(String fault) throws AshlarException {
    if (!fault.isEmpty()) {
      throw new AshlarException(ErrorCode.INVALID, fault);
    }
  }

  /** Without a path, DATA_NOT_COPIED means the present cases, so that it hides no later one. */
  private List<Acknowledgement> byPath(Acknowledgement given, boolean undo) throws AshlarException {
    if (!given.code().equals(Acknowledgement.DATA_NOT_COPIED)) {
      return List.of(given);
    }
    if (!given.path().isEmpty()) {
      return List.of(given);
    }
    return undo
        ? read(AlertTables::acknowledgements).stream()
            .filter(each -> each.code().equals(given.code()))
            .toList()
        : metadata.read(UncoveredData::find).stream()
            .map(path -> new Acknowledgement(given.code(), path))
            .toList();
  }

  private <T> T read(Function<AlertTables, T> query) {
    return metadata.read(t -> query.apply(new AlertTables(t)));
  }

  private AlertReply.Targets status(AlertTables tables, List<TargetRow> rows) {
    return new AlertReply.Targets(rows.stream().map(row -> board.status(row, tables)).toList());
  }

  /**
   * Answers a notifier. The reply has the secrets of the targets, so it is empty unless the
   * credentials are those of a notifier in use.
   *
   * @param peer null in a cluster without credentials
   */
  public AlertReply.Dispatch poll(PollDeliveries poll, @Nullable PeerIdentity peer)
      throws AshlarException {
    List<Notifier> all = notifiers();
    Notifier sender =
        all.stream()
            .filter(each -> each.master() == poll.master() && each.name().equals(poll.name()))
            .filter(each ->
                peer == null
                    || NotifierCredentials.belongTo(
                        peer, each, metadata.topology().servers().keySet()))
            .findAny()
            .orElse(null);
    String host = SafeText.of(poll.host(), 100);
    long nowMs = metadata.world().wallMs();
    if (poll.outageSinceMs() != 0) {
      recordOutage(host, poll.outageSinceMs(), nowMs);
    }
    if (sender == null) {
      return new AlertReply.Dispatch(new AlertReply.Deliveries(List.of(), null), "", List.of());
    }
    List<NotifyTarget> targets =
        read(AlertTables::targets).stream().map(TargetRow::target).toList();
    for (AlertRequest.Result result : poll.results()) {
      NotifyTarget target =
          targets.stream().filter(each -> each.id() == result.target()).findAny().orElse(null);
      if (target != null) {
        // A ping stays out of the log, so that the disks of an idle cluster can rest.
        if (target.kind() != NotifyTarget.Kind.PING && !result.test() && result.error().isEmpty()) {
          metadata.proposeAndWait(
              new AlertCommand.MarkDelivered(result.target(), result.lastEvent(), nowMs));
        }
        board.finished(sender, host, target, result, nowMs);
      }
    }
    // Without a leader, the notifiers report the outage to these targets, and the pings stop.
    List<NotifyTarget> receivers =
        targets.stream().filter(target -> target.kind() != NotifyTarget.Kind.PING).toList();
    var roster = new AlertReply.Notifiers(metadata.topology().cluster().cluster(), all, receivers);
    synchronized (board) { // a transaction from before another's success would send that again
      return read(t -> {
        List<AlertReply.Delivery> deliveries = board.assign(sender, host, t);
        return new AlertReply.Dispatch(
            new AlertReply.Deliveries(deliveries, roster),
            t.clusterName(),
            deliveries.stream()
                .filter(d -> !d.events().isEmpty())
                .map(d -> board.bulletin(d, t))
                .toList());
      });
    }
  }

  /** Several notifiers may report one outage, and each repeats that if the answer is lost. */
  private synchronized void recordOutage(String host, long sinceMs, long nowMs)
      throws AshlarException {
    if (!read(t -> t.hasOutageSince(sinceMs))) {
      String message =
          host + " reached no leading master since " + Instant.ofEpochSecond(sinceMs / 1000);
      Event outage =
          Event.problem(sinceMs, HealthReason.error(PollDeliveries.OUTAGE, message, ""), "");
      metadata.proposeAndWait(
          new AlertCommand.AppendEvents(List.of(outage, outage.recovery(nowMs))));
    }
  }

  private List<Notifier> notifiers() {
    List<String> members =
        metadata.replicator().members().stream().map(Replicator.Member::name).toList();
    return Stream.concat(
            metadata.read(Roster::all).stream()
                .filter(master -> members.contains(master.name()))
                .map(master -> new Notifier(true, master.name(), master.clientAddress())),
            metadata.topology().servers().values().stream()
                .limit(NOTIFYING_CHUNK_SERVERS)
                .map(server -> new Notifier(false, server.server(), server.address())))
        .toList();
  }

  List<Problem> healthReasons() {
    return read(board::reasons);
  }
}
