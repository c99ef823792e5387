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
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.text.ByteSize;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.DiskHold;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.message.KnownHost;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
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

  public String change(AdminRequest.ChangeServer m) throws AshlarException {
    return decide(
        m.force(),
        m.host(),
        actions ->
            switch (m.change()) {
              case DRAIN -> actions.drainServer(m.server());
              case MAINTENANCE ->
                  actions.maintainServer(
                      m.server(), Duration.ofMillis(m.maintenanceMs()), wallMs.getAsLong());
              case RESUME -> actions.resumeServer(m.server());
              case REMOVE -> actions.removeServer(m.server());
            });
  }

  /** Does not serve {@code CLEAR}, which concerns only the disk's record. */
  public String change(AdminRequest.ChangeDisk m) throws AshlarException {
    return switch (m.change()) {
      case DRAIN -> decide(m.force(), null, actions -> actions.drainDisk(m.disk()));
      case FAIL -> decide(m.force(), null, actions -> actions.failDisk(m.disk()));
      case RESUME -> decide(m.force(), null, actions -> actions.resumeDisk(m.disk()));
      case REMOVE -> decide(m.force(), null, actions -> actions.removeDisk(m.disk()));
      case ACCEPT -> accept(m.disk(), currentView(), m.force());
      case CLEAR -> throw new IllegalArgumentException(m.toString());
    };
  }

  @FunctionalInterface
  private interface Decider {
    LifecycleActions.Decision apply(LifecycleActions actions) throws AshlarException;
  }

  private ClusterView currentView() throws AshlarException {
    metadata.barrier();
    liveness.topology(metadata.reload());
    return liveness.snapshot();
  }

  private String decide(boolean force, @Nullable KnownHost host, Decider decider)
      throws AshlarException {
    ClusterView view = currentView();
    LifecycleActions.Decision decision =
        metadata.read(t -> decider.apply(new LifecycleActions(t, view, force)));
    metadata.proposeAndWait(
        host == null ? decision.command() : new LogCommand.SetHostModes(host, decision.command()));
    liveness.topology(metadata.reload());
    decision.command().disks().forEach(row -> liveness.compareSoon(row.disk()));
    decision.message().lines().forEach(line -> LOG.info("{}{}", line, force ? " (forced)" : ""));
    return decision.message();
  }

  public String setDefaultPolicy(String policy) throws AshlarException {
    metadata.proposeAndWait(new LogCommand.SetPolicy(policy));
    String message = "The default policy is now " + metadata.reload().cluster().policy();
    LOG.info(message);
    return message;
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
