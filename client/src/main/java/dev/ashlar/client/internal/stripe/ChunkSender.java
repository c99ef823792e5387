package dev.ashlar.client.internal.stripe;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Mailbox;
import dev.ashlar.client.internal.session.StallTimer;
import dev.ashlar.client.internal.session.Waits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.rpc.RpcReply;
import io.netty.buffer.ByteBuf;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Sends the chunks of one writer to their chunk servers until they are sealed. It keeps requests in
 * flight for each block, drops servers that fail or lag, and relocates a chunk to another placement
 * group when too few are left. The writer's thread does all the work, in {@link #processReplies},
 * {@link #awaitReplies} and {@link #allocateBatch}.
 */
final class ChunkSender implements AutoCloseable {
  /** How often a waiting writer checks for lagging servers. */
  private static final Duration TICK = Duration.ofMillis(20);

  /** The relocations of one chunk that are tried before the master deadline applies. */
  private static final int MAX_RESTARTS = 6;

  /** After so many relocations, a chunk leaves a slow disk out. This bounds the delay. */
  private static final int MAX_DETOURS = 3;

  /** The placement groups that are tried to find one without recently failed servers. */
  private static final int MAX_GROUPS_TRIED = 4;

  /** The time for the masters to learn that a disk is full. */
  private static final int FULL_DISK_REPORT_MS = 1_500;

  /**
   * The first delay before a relocation. It doubles to some seconds in all, because servers may be
   * starting.
   */
  private static final long RESTART_PAUSE_MS = 25;

  /** After this wait for memory, a writer falls back to a single-stripe batch. */
  private static final long SINGLE_STRIPE_AFTER_NS = 1_000_000_000L;

  private final String name;
  private final ClientServices services;
  private final Policy policy;
  private final StreamChunks places;
  private final StripeCoder coder;
  private final WriteErrors errors;
  private final Mailbox<BlockStream.Send> mailbox;
  private final List<ChunkWrite> inFlight = new ArrayList<>();
  private final TreeMap<Integer, CommittedChunk> sealed = new TreeMap<>();
  private final Set<Long> failedGroups = new LinkedHashSet<>();
  private final Map<ChunkWrite, Long> firstFailureNs = new HashMap<>();
  private final List<ChunkWrite> abandoned = new ArrayList<>();
  private boolean restarting;

  ChunkSender(String name, ClientServices services, Policy policy, StreamChunks places) {
    this.name = name;
    this.services = services;
    this.mailbox = new Mailbox<>(services.world());
    this.policy = policy;
    this.places = places;
    this.errors = new WriteErrors(name, policy);
    this.coder = new StripeCoder(policy, services.codes().of(policy));
  }

  /** The number of chunks that are started and not yet sealed. */
  int inFlight() {
    return inFlight.size();
  }

  int sealedChunks() {
    return sealed.size();
  }

  /** Removes and returns the sealed chunks that precede the first one still in flight. */
  List<CommittedChunk> takeSealed() {
    int end = inFlight.stream().mapToInt(ChunkWrite::index).min().orElse(Integer.MAX_VALUE);
    Map<Integer, CommittedChunk> contiguous = sealed.headMap(end);
    List<CommittedChunk> taken = List.copyOf(contiguous.values());
    contiguous.clear();
    return taken;
  }

  /**
   * Starts a chunk. Disks may have filled up or failed since the leader chose them, so a chunk with
   * too few is relocated now, before it has any data.
   */
  void begin(ChunkWrite chunk) throws AshlarException {
    dropAvoidedDisks(chunk);
    inFlight.add(chunk);
    if (chunk.hasTooFewBlocks() || hasRecentFailures(chunk.place())) {
      restart(chunk, null);
    }
    while (needsDetour(chunk)) {
      detour(chunk);
    }
  }

  private boolean needsDetour(ChunkWrite chunk) {
    return chunk.restarts() < MAX_DETOURS && chunk.needsDetour() && inFlight.contains(chunk);
  }

  /** Moves a chunk that would lack the block of a slow disk, if other disks can take all blocks. */
  private void detour(ChunkWrite chunk) throws AshlarException {
    chunk.detourConsidered();
    ChunkPlace other;
    try {
      other = places.findDetour(chunk.place().group());
    } catch (AshlarException e) {
      chunk.supersede(); // it is handed over, if anything
      throw e;
    }
    if (other != null) {
      chunk.supersede();
      restart(chunk, other);
    }
  }

  private void dropAvoidedDisks(ChunkWrite chunk) {
    chunk.avoid(services.writeHealth()::isAvoided);
  }

  /** Forgets a chunk that turned out to have no bytes. */
  void drop(ChunkWrite chunk) {
    inFlight.remove(chunk);
    chunk.free();
  }

  /** Sends all requests of this chunk that are ready. */
  void push(ChunkWrite chunk) {
    for (BlockStream stream : chunk.streams()) {
      for (BlockStream.Send next = stream.next(now()); next != null; next = stream.next(now())) {
        StripeBatch batch = next.batch();
        ByteBuf payload = batch == null ? null : batch.toSend(stream.index());
        mailbox.expect(
            next,
            services
                .blocks()
                .send(
                    stream.place().server(),
                    next.request(),
                    payload,
                    services.config().blockTimeout()));
      }
    }
  }

  private long now() {
    return services.world().nanoTime();
  }

  /** Processes the replies that have arrived, without waiting. */
  void processReplies() throws AshlarException {
    Mailbox.Answer<BlockStream.Send> answer = mailbox.poll();
    if (answer != null) {
      do {
        onReply(answer);
        answer = mailbox.poll();
      } while (answer != null);
      collectFinished();
    }
  }

  /** Processes replies, waiting briefly for one, and drops lagging servers. */
  void awaitReplies() throws AshlarException {
    Mailbox.Answer<BlockStream.Send> answer = inFlight.isEmpty() ? null : mailbox.poll(TICK);
    if (answer != null) {
      onReply(answer);
      processReplies();
    }
    long now = now();
    for (ChunkWrite chunk : inFlight) {
      push(chunk); // the backoff for a busy server may have ended
      for (BlockStream late = chunk.laggingStream(now, services.writeHealth()::writePatienceNs);
          late != null;
          late = chunk.laggingStream(now, services.writeHealth()::writePatienceNs)) {
        services.writeHealth().recordFailure(late.place(), ErrorCode.TIMEOUT);
        chunk.noteSlowDisk();
        dropDisk(
            chunk,
            late,
            "timed out after "
                + (now - late.sentAtNs()) / 1_000_000
                + " ms while the other disks had finished");
      }
    }
    collectFinished();
  }

  /** Waits until the memory of all batches is free or evictable. */
  void awaitBatches() throws AshlarException {
    while (inFlight.stream()
        .flatMap(chunk -> chunk.batches().stream())
        .anyMatch(StripeBatch::isInFlight)) {
      awaitReplies();
    }
  }

  /**
   * Allocates an empty batch, processing replies while it waits for memory. If other writers keep
   * taking the memory, it settles for one stripe.
   *
   * @param stripes the desired capacity
   */
  StripeBatch allocateBatch(long blockOffset, int stripes, long chunkLeft) throws AshlarException {
    StripeBatch batch = new StripeBatch(policy, services.pool(), blockOffset, stripes, chunkLeft);
    long start = now();
    StallTimer stall = memoryTimer();
    while (!batch.tryReserve(false)) {
      waitForMemory(stall);
      if (now() - start > SINGLE_STRIPE_AFTER_NS) {
        batch = new StripeBatch(policy, services.pool(), blockOffset, 1, chunkLeft);
      }
    }
    return batch;
  }

  /** Reserves memory to resend a batch. This is urgent, because its data already holds memory. */
  private void reserveUrgently(StripeBatch batch) throws AshlarException {
    StallTimer stall = memoryTimer();
    while (!batch.tryReserve(true)) {
      waitForMemory(stall);
    }
  }

  private StallTimer memoryTimer() {
    return new StallTimer(services, services.config().blockTimeout().multipliedBy(2));
  }

  /** Processes replies briefly. Fails if the writes that hold the memory have stalled. */
  private void waitForMemory(StallTimer stall) throws AshlarException {
    if (stall.expired()) {
      throw services.pool().exhausted();
    }
    if (inFlight.isEmpty()) {
      Mailbox.Answer<BlockStream.Send> late = mailbox.poll(TICK);
      if (late != null) {
        onReply(late);
      }
    } else {
      awaitReplies();
    }
  }

  private void onReply(Mailbox.Answer<BlockStream.Send> answer) throws AshlarException {
    BlockStream.Send send = answer.request();
    BlockStream stream = send.stream();
    ChunkWrite chunk = stream.chunk();
    try (RpcReply reply = answer.reply()) {
      if (!chunk.owns(stream) || stream.failure() != null || abandoned.contains(chunk)) {
        return; // a reply from a server that was already dropped
      }
      AshlarException error = answer.error();
      if (error != null) {
        onFailure(chunk, send, error, answer.tookNs());
      } else if (reply != null && reply.message() instanceof ChunkReply message) {
        StripeBatch sent = send.batch();
        String mismatch = stream.onReply(send, message, answer.tookNs());
        services.writeHealth().recordLatency(stream.place(), answer.tookNs());
        if (mismatch != null) {
          dropDisk(chunk, stream, "failed: " + mismatch);
        } else if (sent != null) {
          sent.settled(stream.index());
          if (chunk.isReceived(send.upTo())) {
            services.stats().uploads.increment();
          }
        }
      } else {
        dropDisk(chunk, stream, "sent an unexpected reply");
      }
    }
    push(chunk);
  }

  private void onFailure(
      ChunkWrite chunk, BlockStream.Send send, AshlarException error, long afterNs)
      throws AshlarException {
    BlockStream stream = send.stream();
    switch (error.code()) {
      case STALE_EPOCH, LEASE_LOST ->
          throw new AshlarException(
              ErrorCode.LEASE_LOST,
              "Lost the lease on "
                  + name
                  + " and with it all writes since the last fsync: "
                  + error.getMessage(),
              error);
      case UNAVAILABLE, TIMEOUT, INTERNAL, DISK_FAILED, DATA_AWAY -> {
        if (error.code() == ErrorCode.TIMEOUT) {
          chunk.noteSlowDisk();
        }
        services.writeHealth().recordFailure(stream.place(), error.code());
        dropDisk(chunk, stream, "failed: " + error.getMessage());
      }
      case NO_SPACE -> {
        chunk.full(String.valueOf(error.getMessage()));
        dropDisk(chunk, stream, "failed: " + error.getMessage());
      }
      case BAD_TOKEN -> {
        if (stream.progress()
            > 0) { // the token was valid earlier, so it expired during a slow write
          chunk.expire();
        }
        dropDisk(chunk, stream, "failed: " + error.getMessage());
      }
      case RETRY, CONFLICT, VERSION_GONE -> {
        // A busy server counts as slow, not as failed.
        boolean busy = error.code() == ErrorCode.RETRY;
        if (!stream.scheduleRetry(send, busy, afterNs, now())
            || stream.refusedForNs() > services.config().blockTimeout().toNanos()) {
          dropDisk(chunk, stream, "failed: " + error.getMessage());
          if (busy) {
            chunk.noteSlowDisk();
            services.writeHealth().recordFailure(stream.place(), error.code());
          }
        }
      }
      default -> dropDisk(chunk, stream, "failed: " + error.getMessage());
    }
  }

  private void dropDisk(ChunkWrite chunk, BlockStream stream, String reason) {
    chunk.fail(stream, reason);
    services.stats().givenUpBlocks.increment();
  }

  /** Collects the finished chunks, and relocates those that lack servers. */
  private void collectFinished() throws AshlarException {
    for (ChunkWrite chunk : restarting ? List.<ChunkWrite>of() : List.copyOf(inFlight)) {
      while (needsDetour(chunk)) {
        detour(chunk);
      }
    }
    Iterator<ChunkWrite> all = inFlight.iterator();
    ChunkWrite stuck = null;
    while (all.hasNext()) {
      ChunkWrite chunk = all.next();
      if (chunk.hasTooFewBlocks()) {
        stuck = chunk;
      } else if (chunk.ended() && !needsDetour(chunk)) {
        all.remove();
        firstFailureNs.remove(chunk);
        sealed.put(chunk.index(), chunk.committed());
        chunk.free();
      }
    }
    if (stuck != null && !restarting) {
      restart(stuck, null);
    }
  }

  /**
   * @param detour the new place, or null to find one
   */
  private void restart(ChunkWrite chunk, @Nullable ChunkPlace detour) throws AshlarException {
    restarting = true;
    try {
      relocate(chunk, detour);
    } finally {
      restarting = false;
    }
  }

  private void relocate(ChunkWrite chunk, @Nullable ChunkPlace detour) throws AshlarException {
    String failures = chunk.describeFailures();
    String full = chunk.full();
    if (!chunk.reclaim()) {
      if (detour != null) {
        places.declineDetour(detour);
      } else if (full != null) {
        // The data was evicted, so the caller must write it again. If no other disk has space, the
        // leader says so here, once it has learned of the full ones.
        Waits.sleep(services.world(), FULL_DISK_REPORT_MS);
        avoidGroupOf(chunk);
        places.requireReplacement(avoidedGroups());
      }
      throw errors.dataEvicted(chunk, failures);
    }
    List<StripeBatch> batches = List.copyOf(chunk.batches());
    boolean complete = chunk.complete();
    try {
      if (detour != null) {
        moveTo(chunk, places.takeDetour(chunk.index(), detour));
      }
      // Batches that were added to a doomed chunk could be evicted, so they are held until a group
      // works.
      for (boolean isPlaced = detour != null;
          !isPlaced || chunk.hasTooFewBlocks();
          isPlaced = true) {
        if (chunk.restarts() >= MAX_RESTARTS && (full != null || waitedLongEnough(chunk))) {
          throw full != null ? errors.noSpace(chunk, full) : errors.tooFewServers(chunk, failures);
        }
        place(chunk);
      }
    } catch (Throwable e) {
      chunk.retain(batches);
      throw e;
    }
    try {
      resend(chunk, batches, complete);
    } catch (Throwable e) { // including OutOfMemoryError
      batches.forEach(
          StripeBatch::free); // the batches that were not added again have no other owner
      throw e;
    }
  }

  /** The leader takes a while to notice a dead server, and only then offers other disks. */
  private boolean waitedLongEnough(ChunkWrite chunk) {
    return now() - firstFailureNs.computeIfAbsent(chunk, _ -> now())
        > services.config().masterDeadline().toNanos();
  }

  /**
   * Stops sending after a failure, and returns the chunks that cannot be committed. Each of them
   * either has all its batches in memory, or has ended and can be read back.
   */
  List<ChunkWrite> abandon() throws AshlarException {
    restarting = true; // disables further relocation
    for (ChunkWrite chunk : List.copyOf(inFlight)) {
      if (chunk.reclaim()) {
        inFlight.remove(chunk);
        abandoned.add(chunk);
      } else {
        chunk.finish();
      }
    }
    while (!inFlight.isEmpty()) {
      awaitReplies();
      for (ChunkWrite chunk : List.copyOf(inFlight)) {
        if (needsDetour(chunk)) {
          chunk.supersede();
        }
        if (!chunk.decodable()) {
          throw errors.unrecoverable(chunk);
        }
        if (chunk.ended() && chunk.hasTooFewBlocks()) {
          inFlight.remove(chunk);
          abandoned.add(chunk);
          chunk.free();
        }
      }
    }
    return List.copyOf(abandoned);
  }

  private void resend(ChunkWrite chunk, List<StripeBatch> batches, boolean complete)
      throws AshlarException {
    for (int i = 0; i < batches.size(); i++) {
      StripeBatch batch = batches.get(i);
      if (!batch.hasParity()) {
        reserveUrgently(batch);
        coder.encodeAll(batch);
      }
      chunk.add(batch, complete && i == batches.size() - 1);
      push(chunk);
    }
    if (complete && !chunk.complete()) {
      chunk.finish();
      push(chunk);
    }
  }

  /** Moves a chunk to a newly allocated placement group, after a delay if it has failed before. */
  private void place(ChunkWrite chunk) throws AshlarException {
    if (chunk.restarts() > 0) {
      Waits.sleep(
          services.world(), RESTART_PAUSE_MS << Math.min(chunk.restarts(), MAX_RESTARTS - 1));
    }
    moveTo(chunk, chooseOtherGroup(chunk));
  }

  private void moveTo(ChunkWrite chunk, ChunkPlace place) {
    services.stats().restartedChunks.increment();
    chunk.restart(place);
    dropAvoidedDisks(chunk);
  }

  private ChunkPlace chooseOtherGroup(ChunkWrite chunk) throws AshlarException {
    avoidGroupOf(chunk);
    ChunkPlace place = reallocate(chunk);
    for (int i = 0; i < MAX_GROUPS_TRIED && hasRecentFailures(place); i++) {
      if (!failedGroups.add(place.group())) {
        return place; // the leader has no other group
      }
      place = reallocate(chunk);
    }
    return place;
  }

  private ChunkPlace reallocate(ChunkWrite chunk) throws AshlarException {
    return places.reallocate(chunk.index(), avoidedGroups());
  }

  private void avoidGroupOf(ChunkWrite chunk) {
    failedGroups.add(chunk.place().group());
  }

  private long[] avoidedGroups() {
    return failedGroups.stream().mapToLong(Long::longValue).toArray();
  }

  /** Whether the group has enough reachable disks only if recently failed ones are counted. */
  private boolean hasRecentFailures(ChunkPlace place) {
    List<BlockPlace> disks = place.blocks().stream().filter(BlockPlace::reachable).toList();
    long healthy = disks.size() - disks.stream().filter(services.writeHealth()::isAvoided).count();
    return disks.size() >= policy.minimumBlocks() && healthy < policy.minimumBlocks();
  }

  /** Releases all memory. Later replies are discarded. */
  @Override
  public void close() {
    mailbox.close();
    inFlight.forEach(ChunkWrite::free);
    abandoned.forEach(ChunkWrite::free);
    inFlight.clear();
  }
}
