package dev.ashlar.master.leader;

import dev.ashlar.master.journal.JournalService;
import dev.ashlar.master.leader.content.ExtentAllocations;
import dev.ashlar.master.leader.content.FixedChunkAllocations;
import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.leader.liveness.StoppedServers;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.GroupSelector;
import dev.ashlar.master.placement.Narrowing;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.placement.SpacePressure;
import dev.ashlar.master.placement.SpaceReserve;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.query.SpaceHolders;
import dev.ashlar.master.state.LogCommand;
import dev.ashlar.master.state.extent.Relocation;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.protocol.message.JournalCommand;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Chooses the placement groups and the code for new data during one term. Thread-safe. */
@NullMarked
public final class Allocator {
  private static final Logger LOG = LoggerFactory.getLogger(Allocator.class);

  /** The maximum age of the cached {@link Placement}. */
  private static final long PLACEMENT_CACHE_NS = 500_000_000L;

  private final Metadata metadata;
  private final LivenessTracker liveness;
  private final StoppedServers stopped;
  private final BackupService backups;
  private final GroupSelector selector;
  private final Supplier<JournalService> journals;
  private final Object placing = new Object();

  /** By whether the reserved capacity may be used. */
  private final Map<Boolean, CachedPlacement> placed = new HashMap<>();

  private record CachedPlacement(Placement placement, Set<String> avoided, long atNs) {}

  Allocator(
      Metadata metadata,
      LivenessTracker liveness,
      StoppedServers stopped,
      BackupService backups,
      GroupSelector selector,
      Supplier<JournalService> journals) {
    this.metadata = metadata;
    this.liveness = liveness;
    this.stopped = stopped;
    this.backups = backups;
    this.selector = selector;
    this.journals = journals;
  }

  /**
   * Fills in the fields of a command that the leader chooses, such as placement groups. May block
   * while groups are created, so it must not run on a network thread. A failure is retried after a
   * read barrier, because a leader that was deposed unknowingly would reject on stale state.
   *
   * @param acceptsNarrow whether the client can follow an offer of a narrower code
   */
  public Command fill(Command command, boolean acceptsNarrow) throws AshlarException {
    if (command instanceof Command.Allocate a) {
      checkServersOf(a.avoidGroups());
    } else if (command instanceof ExtentCommand.AllocateChunks a) {
      checkServersOf(a.allocation().avoidGroups());
    }
    try {
      return withPlacement(command, acceptsNarrow);
    } catch (AshlarException e) {
      metadata.barrier();
    }
    try {
      return withPlacement(command, acceptsNarrow);
    } catch (AshlarException e) {
      Policy policy = policyOf(command);
      Topology ofClass = metadata.topology().ofClass(policy != null && policy.ssd());
      boolean full =
          e.code() == ErrorCode.NO_SPACE && new SpacePressure(ofClass, liveness).explainsRefusal();
      if (full && backups.canFreeSpace()) {
        throw new AshlarException(
            ErrorCode.RETRY, "The space that backups have pinned is being freed", e);
      }
      boolean useReserve =
          command instanceof ExtentCommand.AllocateChunks a && a.allocation().useReserve();
      Optional<Policy> narrow = policy == null ? Optional.empty() : narrower(policy, useReserve);
      throw narrow.isPresent() ? NarrowPolicy.offer(narrow.get(), e) : full ? withHolders(e) : e;
    }
  }

  private AshlarException withHolders(AshlarException e) throws AshlarException {
    String holders = metadata.read(txn -> SpaceHolders.describe(new Tables(txn)));
    return new AshlarException(e.code(), e.getMessage() + holders, e);
  }

  /** Probes the servers of placement groups that have failed a writer. */
  private void checkServersOf(long[] failedGroups) {
    if (failedGroups.length > 0) {
      Topology topology = metadata.topology();
      check(
          topology,
          Arrays.stream(failedGroups)
              .mapToObj(id -> topology.groups().get(id))
              .filter(Objects::nonNull)
              .flatMap(g -> IntStream.range(0, g.members().length).mapToObj(g::target))
              .map(topology::host));
    }
  }

  private void check(Topology topology, Stream<String> servers) {
    servers
        .map(name -> topology.servers().get(name))
        .filter(Objects::nonNull)
        .forEach(stopped::check);
  }

  private @Nullable Policy policyOf(Command command) throws AshlarException {
    return command instanceof ExtentCommand.AllocateChunks a
        ? Policies.of(a.allocation().policy())
        : metadata.read(txn -> new FixedChunkAllocations(txn).placementPolicy(command));
  }

  /**
   * Chooses a narrower code. A new leader must not treat servers that have yet to report as absent.
   */
  Optional<Policy> narrower(Policy policy, boolean useReserve) {
    Topology topology = metadata.topology();
    List<String> awaited = liveness.awaitedServers();
    if (!stopped.toAvoid(topology).containsAll(awaited)) {
      check(topology, awaited.stream());
      return Optional.empty();
    }
    synchronized (placing) {
      return Narrowing.choose(placement(false, useReserve), policy);
    }
  }

  private Command withPlacement(Command command, boolean acceptsNarrow) throws AshlarException {
    if (command instanceof ExtentCommand.Relocate m) {
      return metadata.read(txn -> {
        Relocation.requireAffordable(new Tables(txn), m.moves());
        return m;
      });
    }
    if (command instanceof JournalCommand.OpenJournal open) {
      return journals.get().fill(open);
    }
    if (command instanceof Command.Extension extents) {
      boolean writes =
          !(command instanceof ExtentCommand.SetFilePolicy
              || command instanceof ExtentCommand.Transition);
      return ExtentAllocations.fill(
          extents,
          metadata,
          (policy, a, mayWait) -> {
            if (acceptsNarrow && writes) {
              refuseIfNarrowIsSafer(policy, a.useReserve());
            }
            return groups(policy, a, mayWait);
          });
    }
    Policy policy = metadata.read(txn -> new FixedChunkAllocations(txn).placementPolicy(command));
    if (policy == null) {
      return FixedChunkAllocations.fill(command, null, placement(false), metadata.world().random());
    }
    if (metadata.read(txn -> new FixedChunkAllocations(txn).canExtendExisting(command))) {
      return chooseBetter(command, policy);
    }
    try {
      if (acceptsNarrow) {
        refuseIfNarrowIsSafer(policy, false);
      }
      return choose(command, policy, false);
    } catch (AshlarException e) {
      if (command instanceof Command.CommitPack c) {
        return FixedChunkAllocations.withNextGroups(
            c, new long[0]); // commit anyway, without staging the next pack
      }
      if (!makeGroups(policy, false)) {
        throw e.code() == ErrorCode.RETRY ? unavailable(e) : e;
      }
      return choose(command, policy, true);
    }
  }

  /**
   * Fails if a narrower code is safer, which the caller turns into an offer of that code. Older
   * clients get no offer, and write to groups that crowd the remaining hosts.
   */
  private void refuseIfNarrowIsSafer(Policy policy, boolean useReserve) throws AshlarException {
    synchronized (placing) {
      if (Narrowing.isPreferred(placement(false, useReserve), policy)) {
        throw new AshlarException(
            ErrorCode.UNAVAILABLE, "Too few disks are in service for policy " + policy);
      }
    }
  }

  /** Replaces a degraded chunk with a new one only if the new group has all its disks. */
  private Command chooseBetter(Command command, Policy policy) throws AshlarException {
    try {
      Command better = choose(command, policy, false);
      if (better instanceof Command.Allocate a
          && placement(false).of(policy).allDisksWritable(a.groups())) {
        return better;
      }
    } catch (AshlarException e) {
      LOG.debug("No better place: {}", e.getMessage());
    }
    return FixedChunkAllocations.fill(command, null, placement(false), metadata.world().random());
  }

  private static AshlarException unavailable(AshlarException e) {
    return new AshlarException(ErrorCode.UNAVAILABLE, String.valueOf(e.getMessage()), e);
  }

  private Command choose(Command command, Policy policy, boolean fresh) throws AshlarException {
    synchronized (placing) {
      return FixedChunkAllocations.fill(
          command, policy, placement(fresh), metadata.world().random());
    }
  }

  long[] groups(Policy policy, Allocation a, boolean mayWait) throws AshlarException {
    try {
      return choose(policy, a, false);
    } catch (AshlarException e) {
      if (!mayWait) {
        throw e;
      }
      makeGroups(policy, a.useReserve());
      return choose(policy, a, true);
    }
  }

  private long[] choose(Policy policy, Allocation a, boolean fresh) throws AshlarException {
    synchronized (placing) {
      return placement(fresh, a.useReserve())
          .of(policy)
          .choose(policy, a.count(), a.avoidGroups(), metadata.world().random());
    }
  }

  private Placement placement(boolean fresh) {
    return placement(fresh, false);
  }

  private Placement placement(boolean fresh, boolean useReserve) {
    synchronized (placing) {
      CachedPlacement p = placed.get(useReserve);
      Set<String> avoided = stopped.toAvoid(liveness.topology());
      if (p == null
          || fresh
          || metadata.world().nanoTime() - p.atNs >= PLACEMENT_CACHE_NS
          || !p.avoided.equals(avoided)) {
        Topology t = fresh ? metadata.reload() : metadata.topology();
        liveness.topology(t);
        ClusterView known = liveness.snapshot();
        ClusterView up = d -> avoided.contains(t.host(d)) ? known.disk(d).silent() : known.disk(d);
        ClusterView view = useReserve ? SpaceReserve.includedIn(up) : SpaceReserve.excludedFrom(up);
        p =
            new CachedPlacement(
                new Placement(t, view, selector), avoided, metadata.world().nanoTime());
        placed.put(useReserve, p);
      }
      return p.placement;
    }
  }

  private boolean makeGroups(Policy policy, boolean useReserve) throws AshlarException {
    List<LogCommand.CreateGroup> groups = new ArrayList<>();
    synchronized (placing) {
      groups.addAll(placement(true, useReserve).of(policy).missingGroups(policy, true));
    }
    for (LogCommand.CreateGroup g : groups) {
      metadata.proposeAndWait(g);
    }
    return !groups.isEmpty();
  }
}
