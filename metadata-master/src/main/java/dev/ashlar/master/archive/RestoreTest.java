package dev.ashlar.master.archive;

import dev.ashlar.master.backup.BackupFile;
import dev.ashlar.master.backup.BackupPages;
import dev.ashlar.master.backup.Replay;
import dev.ashlar.master.backup.ScratchStores;
import dev.ashlar.master.store.KeyValueStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.master.store.StoreException;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.archive.ArchiveCatalog.Piece;
import dev.ashlar.protocol.internal.archive.ArchiveFile;
import dev.ashlar.protocol.internal.archive.ArchiveReader;
import dev.ashlar.protocol.message.RecoveryReply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Regularly restores the archive into a scratch store, and compares every row with this master's
 * own. It also reads every copy of every file. One thread calls {@link #runIfDue}; the other
 * methods are thread-safe.
 */
final class RestoreTest {
  private static final Logger LOG = LoggerFactory.getLogger(RestoreTest.class);
  private static final long FIRST_DELAY_NS = Duration.ofMinutes(1).toNanos();
  private static final long SLICE_NS = Duration.ofMillis(200).toNanos();
  private static final long MAX_REST_NS = Duration.ofSeconds(2).toNanos();
  private static final long MIN_RETRY_NS = Duration.ofMinutes(1).toNanos();
  private static final long MAX_RETRY_NS = Duration.ofDays(1).toNanos();

  /** A test writes a whole store to the master's disk, so a large archive gets fewer. */
  private static final long SMALL_BYTES = 64 << 20;

  private static final Duration SMALL_INTERVAL = Duration.ofDays(1);
  private static final Duration LARGE_INTERVAL = Duration.ofDays(7);

  /** A test waits until the log is written, and so wakes no disk, but not for longer than this. */
  private static final Duration IDLE_INTERVAL = Duration.ofDays(30);

  private static final long AWAKE_NS = Duration.ofMinutes(2).toNanos();

  private final ArchiveContext context;
  private final ArchiveKeeper keeper;
  private final ScratchStores scratch;
  private long notBeforeNs;
  private long restedNs;
  private long retryNs = MIN_RETRY_NS;
  private volatile boolean requested;
  private volatile boolean running;
  private volatile long succeededMs;
  private volatile String problem = "";

  RestoreTest(ArchiveContext context, ArchiveKeeper keeper, ScratchStores scratch) {
    this.context = context;
    this.keeper = keeper;
    this.scratch = scratch;
    notBeforeNs = context.world.nanoTime() + FIRST_DELAY_NS;
  }

  void request() {
    requested = true;
  }

  boolean isPending() {
    return requested || running;
  }

  /** The time of the last success, or 0. */
  long succeededMs() {
    return succeededMs;
  }

  /** Why the last test failed; empty unless it did. */
  String problem() {
    return problem;
  }

  void runIfDue() throws AshlarException {
    LogArchiver log = keeper.log();
    ArchiveKeeper.Content content = keeper.content();
    if (log == null || content == null) {
      return;
    }
    if (succeededMs == 0) {
      succeededMs =
          ArchiveKeeper.lastSuccess(content.catalog(), log.timeline)
              .map(ArchiveFile::timeMs)
              .orElse(0L);
    }
    Duration interval = content.bytes() < SMALL_BYTES ? SMALL_INTERVAL : LARGE_INTERVAL;
    interval = log.idleNs() < AWAKE_NS ? interval : IDLE_INTERVAL;
    boolean due =
        !problem.isEmpty() || Math.abs(context.world.wallMs() - succeededMs) >= interval.toMillis();
    if (!requested && (!due || context.world.nanoTime() - notBeforeNs < 0)) {
      return;
    }
    running = true;
    restedNs = context.world.nanoTime();
    boolean wasRequested = requested;
    requested = false;
    try {
      run(log);
      problem = "";
      retryNs = MIN_RETRY_NS;
    } catch (IOException | RuntimeException e) {
      context.requireOpen();
      if (isDisturbed()) {
        requested |= wasRequested; // that says nothing about the archive
      } else {
        problem = e instanceof AshlarException ? String.valueOf(e.getMessage()) : e.toString();
        LOG.warn("The restore test of the metadata archive failed: {}", problem);
        retryNs = Math.min(MAX_RETRY_NS, 2 * retryNs);
      }
      notBeforeNs = context.world.nanoTime() + retryNs;
    } finally {
      running = false;
    }
  }

  private void run(LogArchiver log) throws IOException {
    long index;
    long digest;
    try (ReadTxn txn = context.metadata.store().read()) {
      index = txn.applied().index();
      digest = digest(txn);
    }
    keeper.awaitLog(log, index);
    ArchiveKeeper.Content content = keeper.listAgain();
    ArchiveReader reader = new ArchiveReader(context.disks, content.catalog());
    try (ScratchStores.Scratch restored = scratch.open()) {
      try {
        Replay replay = new Replay(restored.store(), restored.applier(), index, this::proceed);
        var _ = reader.read(content.base(), replay);
        requireEqual(restored.store(), index, digest);
      } catch (IOException | RuntimeException e) {
        if (!isDisturbed() && !(e instanceof StoreException) && restored.store().full().isEmpty()) {
          keeper.noteDamage();
        }
        throw e;
      }
    }
    checkCopies(reader, content);
    ArchiveFile marker =
        new FileSeries(context, log.timeline, log.chain, Duration.ofSeconds(10))
            .append(new byte[0], ArchiveFile.Kind.TESTED, index, 0)
            .file();
    succeededMs = marker.timeMs();
  }

  private void requireEqual(KeyValueStore restored, long index, long digest)
      throws AshlarException {
    try (ReadTxn txn = restored.read()) {
      if (txn.applied().index() != index) {
        throw new AshlarException(
            ErrorCode.DATA_LOST,
            "no disk has an intact copy of the log after entry " + txn.applied().index());
      }
      if (digest(txn) != digest) {
        throw new AshlarException(
            ErrorCode.CORRUPT, "the restored metadata differs from that of the leader");
      }
    }
  }

  private void checkCopies(ArchiveReader reader, ArchiveKeeper.Content content)
      throws AshlarException {
    List<Long> readable = context.placement.readable();
    for (Piece piece : content.pieces()) {
      for (long disk : content.catalog().disks(piece)) {
        proceed();
        if (readable.contains(disk) && !reader.isIntact(disk, piece)) {
          LOG.warn(
              "Disk {} has a damaged copy of the metadata archive, which will be replaced",
              context.metadata.topology().diskName(disk));
          context.placement.failed(disk);
          keeper.noteDamage();
          return;
        }
      }
    }
  }

  /** The keeper shares this thread, and the Raft log shares the disk of the scratch store. */
  private boolean isDisturbed() {
    return keeper.isDisturbed() || context.metadata.replicator().slowDisk() != null;
  }

  /** Takes half of the time, and gives up for work that comes first. */
  private void proceed() throws AshlarException {
    context.requireOpen();
    if (isDisturbed()) {
      throw new AshlarException(ErrorCode.RETRY, "the leader has more urgent work");
    }
    long workedNs = context.world.nanoTime() - restedNs;
    if (workedNs >= SLICE_NS) {
      try {
        context.world.sleep(Math.min(workedNs, MAX_REST_NS));
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new AshlarException(ErrorCode.RETRY, "this master is stopping", e);
      }
      restedNs = context.world.nanoTime();
    }
  }

  private long digest(ReadTxn txn) throws AshlarException {
    long digest = 0;
    for (RecoveryReply.BackupPage page = BackupPages.first(txn);
        ;
        page = BackupPages.next(txn, page)) {
      for (RecoveryReply.Row row : BackupFile.withoutKeys(page).rows()) {
        digest = 31 * digest + Checksums.crc(ByteBuffer.wrap(row.key()));
        digest = 31 * digest + Checksums.crc(ByteBuffer.wrap(row.value()));
      }
      proceed();
      if (page.last()) {
        return digest;
      }
    }
  }
}
