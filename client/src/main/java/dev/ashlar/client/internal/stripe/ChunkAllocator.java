package dev.ashlar.client.internal.stripe;

import dev.ashlar.client.internal.read.Extent;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.client.internal.session.ServerHealth;
import dev.ashlar.client.internal.session.Waits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.MasterReply;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Allocates new, uncommitted chunks under one write lease. Each commit also preallocates chunks for
 * the next one, so that an fsync costs one Raft entry. Unused ones are discarded after a few
 * seconds: their locations go stale, and they would hold up the draining of a disk. Thread-safe.
 */
public final class ChunkAllocator implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ChunkAllocator.class);
  private static final long PREALLOCATION_LIFETIME_NS = 5_000_000_000L;
  private static final long CLEANUP_INTERVAL_MS = 1_000;
  private static final int MAX_PREALLOCATED = 4;
  private static final int MAX_PER_COMMAND = 256;

  /** How long a writer uses a narrower policy before it tries its own again. */
  private static final long NARROW_LIFETIME_NS = 3_000_000_000L;

  /** Reports the writer's uncommitted bytes, which count against quotas. */
  @FunctionalInterface
  public interface Demand {
    ExtentCommand.Reservation current() throws AshlarException;
  }

  private record Narrowed(Policy wanted, Policy used, long sinceNs) {}

  private record Preallocated(ChunkPlace place, ExtentCommand.Allocation request, long stagedNs) {}

  private final ClientServices services;
  private final Lease lease;
  private final ArrayDeque<Preallocated> preallocated = new ArrayDeque<>();
  private final Set<Integer> discarded = new LinkedHashSet<>();
  private volatile Demand demand = () -> ExtentCommand.Reservation.NONE;
  private int nextSlot;

  /**
   * Preallocated chunks beyond the need of one commit, for uploads that start while a commit is in
   * progress.
   */
  private int extraPreallocated;

  /**
   * Whether the preallocations follow the commits, so that a lack of them means overlapping
   * uploads.
   */
  private boolean refilling;

  private boolean useReserve;
  private boolean mayNarrow = true;
  private int preferredParity;
  private int requiredParity;
  private volatile boolean declined;
  private @Nullable Narrowed narrowed;
  private boolean cleaning;
  private boolean closed;

  public ChunkAllocator(ClientServices services, Lease lease) {
    this.services = services;
    this.lease = lease;
  }

  /** Includes this quota reservation in every later allocation. */
  public void demand(Demand source) {
    demand = source;
  }

  /** Sends the quota reservation now. Fails with NO_SPACE if it exceeds a quota. */
  public void reserve() throws AshlarException {
    var _ = submit(ExtentCommand.Allocation.NONE, new int[0]);
  }

  /** Sets whether later allocations may use the capacity reserved for freeing space. */
  public synchronized void useReserve(boolean allowed) {
    useReserve = allowed;
  }

  /** For writers whose purpose is the exact policy: they fail instead of using a narrower one. */
  public synchronized void requireExactPolicy() {
    mayNarrow = false;
  }

  /**
   * Limits the narrower codes that are accepted.
   *
   * @param preferred a code with fewer parity blocks is used only if the policy is not writable
   * @param required a code with fewer parity blocks is never used
   */
  public synchronized void keepParity(int preferred, int required) {
    preferredParity = preferred;
    requiredParity = required;
  }

  /**
   * The policy to write with: the wanted one, unless the leader has just offered a narrower one.
   */
  public synchronized Policy effective(Policy wanted) {
    boolean current =
        narrowed != null && services.world().nanoTime() - narrowed.sinceNs < NARROW_LIFETIME_NS;
    return current && narrowed != null && narrowed.wanted.equals(wanted) ? narrowed.used : wanted;
  }

  /**
   * Accepts the narrower policy that a refusal offers, and returns it. The first offer with too
   * little parity is declined, and the wanted policy is returned for another attempt.
   */
  synchronized Optional<Policy> narrow(Policy wanted, AshlarException refusal) {
    Optional<Policy> offered = mayNarrow ? NarrowPolicy.offeredBy(refusal) : Optional.empty();
    if (!declined && offered.isPresent() && offered.get().m() < preferredParity) {
      declined = true;
      return Optional.of(wanted);
    }
    offered = offered.filter(code -> code.m() >= requiredParity);
    offered.ifPresent(used -> narrowed = new Narrowed(wanted, used, services.world().nanoTime()));
    return offered;
  }

  /** A new chunk, whose index is its slot. The caller expects to need {@code expected} in all. */
  ChunkPlace take(Policy policy, int expected) throws AshlarException {
    ChunkPlace ready = takePreallocated(policy);
    return ready != null
        ? ready
        : allocate(policy, Math.clamp(expected, 1, MAX_PER_COMMAND), new long[0]);
  }

  private synchronized @Nullable ChunkPlace takePreallocated(Policy policy) {
    expirePreallocated();
    for (Preallocated chunk = preallocated.poll(); chunk != null; chunk = preallocated.poll()) {
      if (chunk.request().policy().equals(policy.toString())
          && (useReserve || !chunk.request().useReserve())) {
        return chunk.place();
      }
      discard(chunk.place().index());
    }
    extraPreallocated = refilling ? 1 : extraPreallocated;
    return null;
  }

  /** How many blocks of the next chunk have a disk. Preallocates that chunk. */
  public long reachableBlocks(Policy policy) throws AshlarException {
    ExtentCommand.Allocation request = request(policy, 1, new long[0]);
    List<ChunkPlace> places = submit(request, new int[0]);
    addPreallocated(request, places);
    return places.getFirst().blocks().stream().filter(BlockPlace::reachable).count();
  }

  /** Stages {@code count} chunks, returns the first and keeps the others for later. */
  ChunkPlace allocate(Policy policy, int count, long[] avoidGroups) throws AshlarException {
    ExtentCommand.Allocation request = request(policy, count, avoidGroups);
    try {
      List<ChunkPlace> places = submitMakingRoom(request);
      addPreallocated(request, places.subList(1, places.size()));
      return places.getFirst();
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.TIMEOUT) {
        discard(request);
      }
      throw e;
    }
  }

  /** Implements {@link StreamChunks#findDetour}. */
  @Nullable ChunkPlace allocateDetour(Policy policy, long failedGroup) throws AshlarException {
    ChunkPlace place = requestDetour(policy, failedGroup);
    // A disk that was slow a while ago is better than none.
    return place == null && services.writeHealth().forgetDetours()
        ? requestDetour(policy, failedGroup)
        : place;
  }

  private @Nullable ChunkPlace requestDetour(Policy policy, long failedGroup)
      throws AshlarException {
    ServerHealth health = services.writeHealth();
    long[] slowDisks = health.avoidedDisks();
    if (health.hasNoDetour(policy, slowDisks)) {
      return null;
    }
    ExtentCommand.Allocation request = request(policy, 1, new long[] {failedGroup});
    try {
      ChunkPlace place =
          submit(request, new int[0], new ExtentCommand.Detour(slowDisks)).getFirst();
      if (place.blocks().stream()
          .allMatch(block -> block.reachable() && !health.isAvoided(block))) {
        health.recordDetour();
        return place;
      }
      discard(request);
    } catch (AshlarException e) {
      Optional<Policy> offered = NarrowPolicy.offeredBy(e);
      if (offered.isPresent() && mayNarrow()) {
        health.recordDetour();
        throw e;
      }
      if (offered.isPresent()) {
        return null; // other writers of this client may accept it
      }
      if (e.code() != ErrorCode.CONFLICT && e.code() != ErrorCode.NO_SPACE) {
        discard(request); // the outcome may be unknown
        throw e;
      }
    }
    health.recordNoDetour(policy, slowDisks);
    return null;
  }

  private synchronized boolean mayNarrow() {
    return mayNarrow;
  }

  /** The leader waits only for the space of those abandoned chunks that it has been told about. */
  private List<ChunkPlace> submitMakingRoom(ExtentCommand.Allocation request)
      throws AshlarException {
    boolean holdsSpace = slotsToDiscard().length > 0;
    try {
      return submit(request, new int[0]);
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NO_SPACE || !holdsSpace) {
        throw e;
      }
    }
    sendDiscards();
    return submit(request, new int[0]);
  }

  /** The chunks to preallocate with a commit of {@code used} chunks. */
  public synchronized ExtentCommand.Allocation refill(Policy policy, int used) {
    int count =
        Math.min(used == 0 ? 0 : used + extraPreallocated, MAX_PREALLOCATED) - preallocated.size();
    refilling |= count > 0;
    return count > 0
        ? request(effective(policy), count, new long[0])
        : ExtentCommand.Allocation.NONE;
  }

  /** Takes over the chunks that were staged together with the file, in the first slots. */
  synchronized void addInitial(Policy policy, List<ChunkPlace> places) {
    addPreallocated(request(policy, places.size(), new long[0]), places);
  }

  /** Uses new slots each time, so that a delayed request cannot replace a chunk that is in use. */
  private synchronized ExtentCommand.Allocation request(
      Policy policy, int count, long[] avoidGroups) {
    int first = nextSlot < Integer.MAX_VALUE - count ? nextSlot : 0;
    nextSlot = first + count;
    return new ExtentCommand.Allocation(
        policy.toString(), first, count, useReserve, avoidGroups, new long[0]);
  }

  public synchronized void addPreallocated(
      ExtentCommand.Allocation request, List<ChunkPlace> places) {
    places.forEach(
        place -> preallocated.add(new Preallocated(place, request, services.world().nanoTime())));
    startCleanup();
  }

  /** Has the chunk in a slot deleted soon, unless it was committed. */
  synchronized void discard(int slot) {
    discarded.add(slot);
    startCleanup();
  }

  public void discard(ExtentCommand.Allocation request) {
    IntStream.range(request.firstSlot(), request.firstSlot() + request.count())
        .forEach(this::discard);
  }

  public void discard(Extent uploaded) {
    discard(UploadedChunks.slotOf(uploaded));
  }

  public void discard(UploadedChunks upload) {
    upload.chunks().forEach(chunk -> discard(chunk.index()));
  }

  private void expirePreallocated() {
    while (!preallocated.isEmpty()
        && services.world().nanoTime() - preallocated.getFirst().stagedNs()
            > PREALLOCATION_LIFETIME_NS) {
      discard(preallocated.remove().place().index());
      extraPreallocated = 0;
      refilling = false;
    }
  }

  private boolean needsCleanup() {
    return !closed && !(preallocated.isEmpty() && discarded.isEmpty());
  }

  private void startCleanup() {
    if (!cleaning && needsCleanup()) {
      services.world().startLight("ashlar-client-discard", this::cleanUp);
      cleaning = true;
    }
  }

  private void cleanUp() {
    try {
      do {
        Waits.sleep(services.world(), CLEANUP_INTERVAL_MS);
        sendDiscards();
      } while (continueCleanup());
    } catch (AshlarException e) {
      LOG.debug("Unused chunks stay staged until the next write: {}", e.getMessage());
      synchronized (this) {
        cleaning = false;
      }
    }
  }

  private void sendDiscards() throws AshlarException {
    for (int[] slots = slotsToDiscard(); slots.length > 0; slots = slotsToDiscard()) {
      var _ = submit(ExtentCommand.Allocation.NONE, slots);
      synchronized (this) {
        Arrays.stream(slots).forEach(discarded::remove);
      }
    }
  }

  private synchronized boolean continueCleanup() {
    cleaning = needsCleanup();
    return cleaning;
  }

  private synchronized int[] slotsToDiscard() {
    expirePreallocated();
    return discarded.stream()
        .limit(closed ? 0 : MAX_PER_COMMAND)
        .mapToInt(Integer::intValue)
        .toArray();
  }

  private List<ChunkPlace> submit(ExtentCommand.Allocation request, int[] discardSlots)
      throws AshlarException {
    return submit(request, discardSlots, null);
  }

  private List<ChunkPlace> submit(
      ExtentCommand.Allocation request, int[] discardSlots, ExtentCommand.@Nullable Detour detour)
      throws AshlarException {
    Command command =
        new ExtentCommand.AllocateChunks(
            lease.inode(),
            lease.epoch(),
            request,
            discardSlots,
            discardSlots.length == 0 ? demand.current() : null,
            detour);
    MasterReply.Allocated reply =
        declined
            ? services.masters().submitDecliningNarrowCodes(command, MasterReply.Allocated.class)
            : services.masters().submit(command, MasterReply.Allocated.class);
    return reply.chunks();
  }

  /** Stops the cleanup. The end of the lease discards all staged chunks. */
  @Override
  public synchronized void close() {
    closed = true;
  }
}
