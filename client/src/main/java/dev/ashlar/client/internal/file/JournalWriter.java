package dev.ashlar.client.internal.file;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.CodeCache;
import dev.ashlar.client.internal.session.Detached;
import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.client.internal.session.ServerHealth;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.storage.WriteTuning;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.JournalReply;
import dev.ashlar.protocol.message.JournalRequest;
import dev.ashlar.protocol.message.ReplicaRequest;
import dev.ashlar.protocol.rpc.PayloadPool;
import dev.ashlar.protocol.rpc.RpcReply;
import io.netty.buffer.ByteBuf;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Appends the fsyncs of one leased file to a journal. The caller serializes all calls, and keeps
 * the journaled changes pending until it commits them.
 *
 * <pre>
 * none --append--> active --full, old, any failure, or a commit starts--> stopped --commit succeeds--> none
 * </pre>
 */
final class JournalWriter {
  private static final Logger LOG = LoggerFactory.getLogger(JournalWriter.class);

  static final Duration MAX_AGE = Duration.ofSeconds(2);

  /** The longest timeout of an append, which ends the journal. Usually fast servers get less. */
  private static final long MAX_APPEND_NS = 1_000_000_000;

  /** A journal with fewer records costs more than committing each fsync. */
  private static final int BREAK_EVEN_RECORDS = 3;

  /** Bounds the encoded numbers of an entry, and those of each of its writes. */
  private static final int MAX_HEADER_BYTES = 40;

  /** Large fsyncs look for SSDs again this long after a journal was on other disks. */
  private static final long SSD_RETRY_NS = 60_000_000_000L;

  private static final int MIN_SKIPPED = 2;
  private static final int MAX_SKIPPED = 64;

  private final ClientServices services;
  private final Lease lease;
  private @Nullable ChunkPlace active;

  /** Where the last journal was. Before the first, SSDs are worth a try. */
  private boolean onSsds = true;

  private long openedNs;
  private long openedWallNs;
  private int records;
  private int bytes;
  private int ranges;

  /** The fsyncs to commit before the next journal. It doubles while journals do not pay off. */
  private int backoff = MIN_SKIPPED;

  private int skipped;

  JournalWriter(ClientServices services, Lease lease) {
    this.services = services;
    this.lease = lease;
  }

  boolean isActive() {
    return active != null;
  }

  /**
   * Whether a journal is worth sending a large fsync m+1 more times. It is if the journal is on
   * SSDs, and a commit would wait for hard disks.
   */
  boolean takesLargeFsyncs(String policy) throws AshlarException {
    return WriteTuning.LARGE_RECORDS.isOn()
        && !CodeCache.policy(policy).ssd()
        && (onSsds || services.world().nanoTime() - openedNs > SSD_RETRY_NS);
  }

  /** The time until the active journal is due for its commit. */
  long remainingMs() {
    return MAX_AGE.minusNanos(ageNs()).toMillis();
  }

  /**
   * The age of the journal by whichever clock has advanced more. The monotonic clock stands still
   * while the machine is suspended, and the wall clock may be set back.
   */
  private long ageNs() {
    return Math.max(
        services.world().nanoTime() - openedNs, services.world().wallNs() - openedWallNs);
  }

  /**
   * Starts a journal on top of a version that has all earlier changes. Returns false if the caller
   * must commit.
   */
  boolean tryOpen(long baseVersion) throws AshlarException {
    if (skipped++ < backoff) {
      return false;
    }
    records = 0;
    bytes = 0;
    ranges = 0;
    try {
      JournalReply.JournalOpened opened =
          services
              .masters()
              .submit(
                  new JournalCommand.OpenJournal(
                      lease.inode(), lease.epoch(), baseVersion, 0, new long[0]),
                  JournalReply.JournalOpened.class);
      active = opened.place();
      onSsds = opened.ssd();
      openedNs = services.world().nanoTime();
      openedWallNs = services.world().wallNs();
      return true;
    } catch (AshlarException e) {
      if (Retry.isOutage(e)) {
        throw e; // a commit would wait for the masters a second time
      }
      LOG.debug("File {} gets no journal: {}", lease.inode(), e.getMessage());
    }
    adaptBackoff();
    return false;
  }

  /**
   * Returns whether the entry is durable on every replica. If not, the journal is stopped and the
   * caller must commit.
   */
  boolean tryAppend(JournalFormat.Entry entry) {
    ChunkPlace journal = Objects.requireNonNull(active);
    boolean durable = false;
    int dataBytes = 0;
    for (JournalFormat.Write write : entry.writes()) {
      dataBytes += write.bytes().length;
    }
    ByteBuf record = PayloadPool.buffer(dataBytes + (1 + entry.writes().size()) * MAX_HEADER_BYTES);
    try {
      RecordCodec.encode(entry, record);
      bytes += record.readableBytes();
      ranges += entry.writes().size();
      if ((onSsds || record.readableBytes() <= JournalFormat.MAX_RECORD_BYTES)
          && records < JournalFormat.MAX_RECORDS
          && bytes <= JournalFormat.maxBytes(onSsds)
          && ranges <= JournalFormat.MAX_RANGES
          && remainingMs() > 0) {
        replicate(journal, record);
        if (ageNs() > MAX_AGE.toNanos() + MAX_APPEND_NS) {
          // During a pause, the masters may have gone back to a state without this journal.
          return false;
        }
        WriteTuning.LARGE_RECORDS.count(dataBytes > UnsyncedWrites.LARGE_BYTES ? dataBytes : 0);
        if (records == 0) {
          // A replica cannot tell the first record of a new journal from that of a deleted one.
          services.masters().confirm(new JournalRequest.ConfirmJournal(journal.chunk()));
        }
        records++;
        durable = true;
      }
    } catch (AshlarException e) {
      LOG.debug("The journal of file {} ends: {}", lease.inode(), e.getMessage());
    } finally {
      record.release();
      if (!durable) {
        stop();
      }
    }
    return durable;
  }

  private void replicate(ChunkPlace journal, ByteBuf record) throws AshlarException {
    ServerHealth health = services.writeHealth();
    if (journal.blocks().stream()
        .anyMatch(replica -> !replica.reachable() || health.isAvoided(replica))) {
      throw new AshlarException(ErrorCode.UNAVAILABLE, "A replica is unavailable");
    }
    long patienceNs =
        journal.blocks().stream().mapToLong(health::writePatienceNs).max().orElseThrow();
    Duration timeout = Duration.ofNanos(Math.min(patienceNs, MAX_APPEND_NS));
    long sentNs = services.world().nanoTime();
    int[] crcs = Checksums.slices(record.nioBuffer());
    CompletableFuture<?>[] stored = new CompletableFuture<?>[journal.blocks().size()];
    for (int i = 0; i < stored.length; i++) {
      BlockPlace replica = journal.blocks().get(i);
      stored[i] =
          services
              .blocks()
              .send(
                  replica.server(),
                  new ReplicaRequest.AppendJournal(
                      replica.disk(), journal.token(), records + 1, crcs),
                  record.retainedDuplicate(),
                  timeout)
              .thenAccept(RpcReply::close);
    }
    try {
      var _ =
          Detached.await(
              services.world(),
              CompletableFuture.allOf(stored),
              timeout,
              "Appending to the journal");
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.TIMEOUT && services.world().nanoTime() - sentNs >= patienceNs) {
        avoidLaggards(journal, stored);
      }
      throw e;
    }
  }

  /** Marks the slow replicas as failed, so that the commit avoids them, unless all are slow. */
  private void avoidLaggards(ChunkPlace journal, CompletableFuture<?>[] stored) {
    List<BlockPlace> laggards =
        IntStream.range(0, stored.length)
            .filter(i -> stored[i].state() != Future.State.SUCCESS)
            .mapToObj(i -> journal.blocks().get(i))
            .toList();
    if (laggards.size() < stored.length) {
      laggards.forEach(disk -> services.writeHealth().recordFailure(disk, ErrorCode.TIMEOUT));
    }
  }

  /** No record may follow the start of a commit, because the commit ends the journal. */
  void stop() {
    if (active != null) {
      active = null;
      adaptBackoff();
    }
  }

  private void adaptBackoff() {
    backoff =
        records >= BREAK_EVEN_RECORDS ? 0 : Math.clamp(2L * backoff, MIN_SKIPPED, MAX_SKIPPED);
    skipped = 0;
  }
}
