package dev.ashlar.master.leader;

import dev.ashlar.master.disks.DiskAdmission;
import dev.ashlar.master.health.Problem;
import dev.ashlar.master.leader.blocks.HealingService;
import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.lifecycle.DrainProgress;
import dev.ashlar.master.lifecycle.InventoryBuilder;
import dev.ashlar.master.lifecycle.LifecycleActions;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.DiskAdvice;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Lifecycle;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.text.ByteSize;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.DiskHold;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.message.KnownHost;
import dev.ashlar.protocol.message.MasterRequest;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves {@code ashlar server}, {@code disk} and {@code policy default}, ends maintenance on time,
 * and drains disks that stay ailing. Actions run one at a time on the admin thread, so each safety
 * check sees the result of the previous action.
 */
public final class LifecycleService {
  private static final Logger LOG = LoggerFactory.getLogger(LifecycleService.class);

  private static final long EVACUATION_INTERVAL_NS = 5_000_000_000L;

  private final Metadata metadata;
  private final LivenessTracker liveness;
  private final HealingService healing;
  private final DiskAdmission admission;
  private final LongSupplier wallMs;

  /** Disks whose drain was unfinished in the previous round. Duty thread only. */
  private final Set<Long> draining = new HashSet<>();

  private long evacuatedNs;

  LifecycleService(
      Metadata metadata,
      LivenessTracker liveness,
      HealingService healing,
      DiskAdmission admission,
      LongSupplier wallMs) {
    this.wallMs = wallMs;
    this.metadata = metadata;
    this.liveness = liveness;
    this.healing = healing;
    this.admission = admission;
    evacuatedNs = metadata.world().nanoTime();
  }

  public static boolean handles(MasterRequest.Administer request) {
    return request.action().startsWith("server-")
        || request.action().startsWith("disk-")
        || request.action().equals("default-policy");
  }

  /**
   * Runs an action. Its arguments are the target, for maintenance the milliseconds, and optionally
   * "force" and the condition of a {@link KnownHost}.
   */
  public String administer(MasterRequest.Administer request) throws AshlarException {
    KnownHost host = KnownHost.of(request);
    List<String> arguments =
        request.arguments().subList(0, request.arguments().size() - (host == null ? 0 : 1));
    int operands = request.action().equals("server-maintenance") ? 2 : 1;
    boolean force = arguments.size() == operands + 1 && arguments.getLast().equals("force");
    if (arguments.size() != operands && !force) {
      throw new AshlarException(
          ErrorCode.INVALID, "Wrong number of arguments for " + request.action());
    }
    metadata.barrier();
    liveness.topology(metadata.reload());
    ClusterView view = liveness.snapshot();
    if (request.action().equals("disk-accept")) {
      return accept(arguments.getFirst(), view, force);
    }
    if (request.action().equals("default-policy")) {
      return setDefaultPolicy(arguments.getFirst());
    }
    LifecycleActions.Decision decision =
        metadata.read(t -> decide(new LifecycleActions(t, view, force), request));
    metadata.proposeAndWait(
        host == null ? decision.command() : new LogCommand.SetHostModes(host, decision.command()));
    liveness.topology(metadata.reload());
    decision.command().disks().forEach(row -> liveness.compareSoon(row.disk()));
    decision.message().lines().forEach(line -> LOG.info("{}{}", line, force ? " (forced)" : ""));
    return decision.message();
  }

  private LifecycleActions.Decision decide(
      LifecycleActions actions, MasterRequest.Administer request) throws AshlarException {
    String target = request.arguments().getFirst();
    return switch (request.action()) {
      case "server-drain" -> actions.drainServer(target);
      case "server-maintenance" ->
          actions.maintainServer(target, millis(request.arguments().get(1)), wallMs.getAsLong());
      case "server-resume" -> actions.resumeServer(target);
      case "server-remove" -> actions.removeServer(target);
      case "disk-drain" -> actions.drainDisk(target);
      case "disk-fail" -> actions.failDisk(target);
      case "disk-resume" -> actions.resumeDisk(target);
      case "disk-remove" -> actions.removeDisk(target);
      default ->
          throw new AshlarException(ErrorCode.INVALID, "Unknown action '" + request.action() + "'");
    };
  }

  private String setDefaultPolicy(String policy) throws AshlarException {
    metadata.proposeAndWait(new LogCommand.SetPolicy(policy));
    String message = "The default policy is now " + metadata.reload().cluster().policy();
    LOG.info(message);
    return message;
  }

  private static Duration millis(String text) throws AshlarException {
    try {
      return Duration.ofMillis(Long.parseLong(text));
    } catch (NumberFormatException e) {
      throw new AshlarException(
          ErrorCode.INVALID, "'" + text + "' is not a number of milliseconds", e);
    }
  }

  private String accept(String target, ClusterView view, boolean force) throws AshlarException {
    List<DiskHold> holds = admission.held();
    DiskHold hold =
        metadata.read(t -> new LifecycleActions(t, view, force).acceptable(target, holds));
    admission.accept(hold.server(), hold.path());
    return "Accepted " + hold.path() + " on " + hold.server() + " as a new, empty disk";
  }

  public Inventory inventory(ClusterStatus status) {
    return new InventoryBuilder(metadata.topology(), healing.movement())
        .build(status, admission.held(), wallMs.getAsLong());
  }

  void run(Topology topology) {
    Lifecycle lifecycle = topology.lifecycle();
    for (String server : topology.servers().keySet()) {
      long untilMs = lifecycle.maintenanceUntilMs(server);
      if (untilMs != 0 && untilMs <= wallMs.getAsLong()) {
        var _ =
            metadata
                .propose(new LogCommand.EndMaintenance(server, untilMs))
                .thenRun(() -> LOG.info("The maintenance period of server {} has ended", server));
      }
    }
    evacuate(topology);
    draining.retainAll(lifecycle.drainingDisks());
    if (!lifecycle.drainingDisks().isEmpty()) {
      DrainProgress progress = new DrainProgress(topology, Map.of());
      for (long disk : lifecycle.drainingDisks()) {
        if (progress.inUse(disk)) {
          draining.add(disk);
        } else if (draining.remove(disk)) {
          LOG.info("Disk {} is drained and can be removed", topology.diskName(disk));
        }
      }
    }
  }

  /** Starts one drain at a time, so that each forecast includes the earlier ones. */
  private void evacuate(Topology topology) {
    long nowNs = metadata.world().nanoTime();
    if (nowNs - evacuatedNs < EVACUATION_INTERVAL_NS) {
      return;
    }
    evacuatedNs = nowNs;
    topology.disks().keySet().stream()
        .filter(liveness::staysAiling)
        .map(disk -> {
          ClusterView view = liveness.snapshot();
          return metadata.read(t -> new LifecycleActions(t, view, false).evacuateDisk(disk));
        })
        .flatMap(Optional::stream)
        .findFirst()
        .ifPresent(decision -> {
          var _ = metadata.propose(decision.command()).thenRun(() -> LOG.warn(decision.message()));
        });
  }

  List<Problem> healthReasons(Topology topology) {
    List<Problem> reasons = new ArrayList<>();
    for (String server : topology.servers().keySet()) {
      long untilMs = topology.lifecycle().maintenanceUntilMs(server);
      if (untilMs != 0) {
        reasons.add(
            Problem.of(
                    HealthCode.SERVER_IN_MAINTENANCE,
                    "Server "
                        + server
                        + " is in maintenance until "
                        + Instant.ofEpochSecond(untilMs / 1000)
                        + ": its blocks are not rebuilt while it is away",
                    "Run "
                        + ShellWords.command("ashlar server resume %s", server)
                        + " when the work is done")
                .about(server));
      }
    }
    healing
        .movement()
        .blockedDrains()
        .forEach((disk, reason) ->
            reasons.add(
                Problem.of(
                        HealthCode.DRAIN_BLOCKED,
                        "Disk "
                            + topology.diskName(disk)
                            + " cannot be drained: "
                            + reason
                            + ". It still holds "
                            + ByteSize.of(liveness.disk(disk).usedBytes()),
                        DiskAdvice.replace(topology, liveness, List.of(disk))
                            + ", or end the drain with 'ashlar server resume' or 'ashlar disk resume'")
                    .about(DiskName.id(disk))));
    return reasons;
  }
}
