package dev.ashlar.master.leader.content;

import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.leader.liveness.StoppedServers;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Detours;
import dev.ashlar.master.placement.GroupSelector;
import dev.ashlar.master.placement.Narrowing;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.placement.SpaceReserve;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.protocol.message.StoreFileRow;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Chooses among the placement groups that can take new data now, and creates missing ones. It
 * caches one view of the cluster with the reserved capacity and one without, which {@code
 * useReserve} selects. Thread-safe.
 */
public final class WritableGroups {
  private static final long MAX_CACHE_AGE_NS = 500_000_000L;

  private record Cached(Placement placement, Set<String> avoided, long atNs) {}

  private final Metadata metadata;
  private final LivenessTracker liveness;
  private final StoppedServers stopped;
  private final GroupSelector selector;
  private final Map<Boolean, Cached> byUseOfReserve = new HashMap<>();

  public WritableGroups(
      Metadata metadata, LivenessTracker liveness, StoppedServers stopped, GroupSelector selector) {
    this.metadata = metadata;
    this.liveness = liveness;
    this.stopped = stopped;
    this.selector = selector;
  }

  /** Implements {@link GroupChooser}. */
  public long[] groups(Policy policy, Allocation a, boolean mayWait) throws AshlarException {
    return creatingMissing(policy, a, mayWait, () -> choose(policy, a));
  }

  /** The same for a copy of a store's index, which avoids the disks of the other copy. */
  public long[] groupsOfIndex(Policy policy, Allocation a, boolean mayWait, StoreFileRow copy)
      throws AshlarException {
    return creatingMissing(
        policy,
        a,
        mayWait,
        () -> {
          synchronized (this) {
            return placement(a.useReserve())
                .of(policy)
                .chooseApart(policy, a.count(), a.avoidGroups(), copy.store(), copy.number() != 0);
          }
        });
  }

  private long[] creatingMissing(
      Policy policy, Allocation a, boolean mayWait, Calls.Call<long[], AshlarException> choice)
      throws AshlarException {
    try {
      return choice.run();
    } catch (AshlarException e) {
      if (!mayWait) {
        throw e;
      }
      createMissing(policy, a.useReserve());
      return choice.run();
    }
  }

  /** Chooses one of the existing groups for each chunk. */
  synchronized long[] choose(Policy policy, Allocation a) throws AshlarException {
    return placement(a.useReserve())
        .of(policy)
        .choose(policy, a.count(), a.avoidGroups(), metadata.world().random());
  }

  /** Creates the groups that a policy lacks, and returns whether it lacked any. May block. */
  boolean createMissing(Policy policy, boolean useReserve) throws AshlarException {
    List<LogCommand.CreateGroup> missing;
    synchronized (this) {
      missing =
          List.copyOf(
              refresh(metadata.reload(), useReserve).of(policy).missingGroups(policy, true));
    }
    for (LogCommand.CreateGroup group : missing) {
      metadata.proposeAndWait(group);
    }
    synchronized (this) {
      refresh(metadata.reload(), useReserve);
    }
    return !missing.isEmpty();
  }

  /**
   * Chooses groups with all of their disks for a writer that would otherwise leave out a block.
   *
   * @throws AshlarException CONFLICT if no disk is free to take the block, or the offer of a
   *     narrower code if a disk is free but is in no such group
   */
  public long[] detour(Policy policy, Allocation a, long[] slowDisks, boolean acceptsNarrow)
      throws AshlarException {
    for (LogCommand.CreateGroup group : detours(a, slowDisks).missingGroups(policy)) {
      metadata.proposeAndWait(group);
      var _ = metadata.reload();
    }
    synchronized (this) {
      return detours(a, slowDisks)
          .choose(policy, a.count(), acceptsNarrow, metadata.world().random());
    }
  }

  private synchronized Detours detours(Allocation a, long[] slowDisks) {
    return new Detours(refresh(metadata.topology(), a.useReserve()), slowDisks, selector);
  }

  /**
   * Fails if a narrower code is safer, so that the client gets an offer of that code. Older clients
   * cannot follow an offer, and write to groups that crowd the remaining hosts.
   */
  public synchronized void refuseIfNarrowIsSafer(Policy policy, boolean useReserve)
      throws AshlarException {
    if (Narrowing.isPreferred(placement(useReserve), policy)) {
      throw new AshlarException(
          ErrorCode.UNAVAILABLE, "Too few disks are in service for policy " + policy);
    }
  }

  /**
   * Chooses a narrower code. A new leader must not treat servers that have yet to report as absent.
   *
   * @param savesSpace whether the writer would give up parity to save space
   */
  public Optional<Policy> narrower(Policy policy, boolean useReserve, boolean savesSpace) {
    Topology topology = metadata.topology();
    List<String> awaited = liveness.awaitedServers();
    if (!stopped.toAvoid(topology).containsAll(awaited)) {
      probe(topology, awaited.stream());
      return Optional.empty();
    }
    synchronized (this) {
      Placement placement = placement(useReserve);
      return savesSpace ? Narrowing.choose(placement, policy) : Narrowing.safest(placement, policy);
    }
  }

  /** Probes the servers of placement groups that have failed a writer. */
  public void probeServersOf(long[] failedGroups) {
    if (failedGroups.length > 0) {
      Topology topology = metadata.topology();
      probe(
          topology,
          Arrays.stream(failedGroups)
              .mapToObj(id -> topology.groups().get(id))
              .filter(Objects::nonNull)
              .flatMap(g -> Arrays.stream(g.targets()).boxed())
              .map(topology::host));
    }
  }

  private void probe(Topology topology, Stream<String> servers) {
    servers
        .map(name -> topology.servers().get(name))
        .filter(Objects::nonNull)
        .forEach(stopped::check);
  }

  private Placement placement(boolean useReserve) {
    Cached cached = byUseOfReserve.get(useReserve);
    return cached != null
            && metadata.world().nanoTime() - cached.atNs < MAX_CACHE_AGE_NS
            && cached.avoided.equals(stopped.toAvoid(liveness.topology()))
        ? cached.placement
        : refresh(metadata.topology(), useReserve);
  }

  /**
   * Builds a view in which the disks of stopped servers are silent before their heartbeat is due.
   */
  private Placement refresh(Topology t, boolean useReserve) {
    Set<String> avoided = stopped.toAvoid(liveness.topology());
    liveness.topology(t);
    ClusterView known = liveness.snapshot();
    ClusterView up = d -> avoided.contains(t.host(d)) ? known.disk(d).silent() : known.disk(d);
    ClusterView view = useReserve ? SpaceReserve.includedIn(up) : SpaceReserve.excludedFrom(up);
    Placement placement = new Placement(t, view, selector);
    byUseOfReserve.put(useReserve, new Cached(placement, avoided, metadata.world().nanoTime()));
    return placement;
  }
}
