package dev.ashlar.master.archive;

import dev.ashlar.master.state.cluster.HistoryTable;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.archive.ArchiveCatalog;
import dev.ashlar.protocol.internal.archive.ArchiveCatalog.Base;
import dev.ashlar.protocol.internal.archive.ArchiveCatalog.Piece;
import dev.ashlar.protocol.internal.archive.ArchiveFile;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.message.ChunkReply;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the archive restorable and small: it finds the chain to continue, takes bases, and deletes
 * the files that they replace. A new base is also the only repair, whatever has been lost. One
 * thread calls {@link #round}; the other methods are thread-safe.
 */
final class ArchiveKeeper {
  private static final Logger LOG = LoggerFactory.getLogger(ArchiveKeeper.class);

  /** How long a new leader waits for the disks that may have an archive. */
  private static final long DISK_WAIT_NS = Duration.ofSeconds(4).toNanos();

  /** How long it waits for those that may have the rest of one, while it continues the log. */
  private static final long BASE_WAIT_NS = Duration.ofMinutes(2).toNanos();

  private static final long LIST_INTERVAL_NS = Duration.ofMinutes(1).toNanos();
  private static final Duration LOG_WAIT = Duration.ofSeconds(15);

  /** A base is due when the log has this size, and half that of the last base. */
  private static final long MIN_LOG_BYTES = 1 << 20;

  /** Bases that only improve the archive take at most a tenth of the time. */
  private static final int REST_FACTOR = 10;

  private static final long MIN_REST_NS = Duration.ofSeconds(2).toNanos();

  /** The files that a restore needs. */
  record Content(ArchiveCatalog catalog, Base base, List<Piece> logs) {
    List<Piece> pieces() {
      return Stream.concat(base.pieces().stream(), logs.stream()).toList();
    }

    long bytes() {
      return pieces().stream().mapToLong(Piece::bytes).sum();
    }
  }

  private final ArchiveContext context;
  private final Runnable wakeLog;

  private final long startIndex;
  private final Map<Long, ChunkReply.ArchiveFiles> listings = new TreeMap<>();
  private final AtomicLong bases = new AtomicLong();

  private @Nullable Inputs listed;
  private long listedNs;
  private long restEndNs;
  private boolean damaged;

  /** Since when some disks have answered, but have not shown a complete archive. */
  private long waitingSinceNs;

  private boolean listedAll;

  /** Whether the chain was found on the disks, or has had a base. */
  private boolean hadBase;

  /** The files up to this one may belong to a base that is complete. */
  private long lastBaseId;

  private volatile @Nullable LogArchiver log;
  private volatile @Nullable Content content;

  private volatile boolean startingTimeline;
  private boolean triedFirstBase;

  /** The disks are listed again when one of these changes. */
  private record Inputs(
      List<Long> readable,
      List<Long> suspect,
      @Nullable ArchiveFile tail,
      long tailMib,
      boolean retaining) {}

  /**
   * @param wakeLog has the log written soon
   */
  ArchiveKeeper(ArchiveContext context, Runnable wakeLog) {
    this.context = context;
    this.wakeLog = wakeLog;
    restEndNs = context.world.nanoTime();
    waitingSinceNs = restEndNs;
    startIndex = context.metadata.replicator().appliedIndex();
  }

  /** Null until a chain has been chosen. */
  @Nullable LogArchiver log() {
    return log;
  }

  /** Null unless the disks have a base, and all of the log from there on. */
  @Nullable Content content() {
    return content;
  }

  /** Whether the first attempt to write the base of a recovered cluster is under way. */
  boolean isStartingTimeline() {
    return startingTimeline;
  }

  long bases() {
    return bases.get();
  }

  /** Has the next round replace all files. For the thread of the rounds. */
  void noteDamage() {
    damaged = true;
  }

  /** Whether a round would have something to look at. */
  boolean isDue() {
    LogArchiver current = log;
    return current == null
        || current.isBroken()
        || content == null
        || damaged
        || !inputs(recovery()).equals(listed)
        || context.world.nanoTime() - listedNs >= LIST_INTERVAL_NS;
  }

  /** Whether the chain has ended, or a disk has come or gone, since the last round. */
  boolean isDisturbed() {
    LogArchiver current = log;
    return current == null
        || current.isBroken()
        || listed == null
        || !listed.readable.equals(context.placement.readable());
  }

  private HistoryTable.RecoveryRow recovery() {
    return context.metadata.read(t -> new HistoryTable(t).recovery());
  }

  private Inputs inputs(HistoryTable.RecoveryRow recovery) {
    LogArchiver current = log;
    Piece tail = current == null ? null : current.tail();
    return new Inputs(
        context.placement.readable(),
        context.placement.suspect(),
        tail == null ? null : tail.file(),
        tail == null ? 0 : tail.bytes() / MIN_LOG_BYTES,
        recovery.retaining());
  }

  /** Forgets the chain, because the metadata may be of another history than the disks. */
  void stop() {
    content = null;
    log = null;
  }

  void round() throws AshlarException {
    HistoryTable.RecoveryRow recovery = recovery();
    LogArchiver current = log;
    if (current != null && (current.isBroken() || current.timeline != recovery.firstChunk())) {
      stop();
      current = null;
    }
    Piece tail = current == null ? null : current.tail(); // before the listing, which must have it
    ArchiveCatalog catalog = list(recovery);
    boolean seesAll = listings.keySet().containsAll(context.placement.suspect());
    long now = context.world.nanoTime();
    waitingSinceNs = listings.isEmpty() ? now : waitingSinceNs;
    if (current == null) {
      current = resume(catalog, recovery.firstChunk()).orElse(null);
      hadBase = current != null;
      if (current == null
          && (listings.isEmpty() || (!seesAll && now - waitingSinceNs < DISK_WAIT_NS))) {
        return;
      }
      current = current == null ? LogArchiver.start(context, recovery.firstChunk()) : current;
      tail = current.tail();
      log = current;
    }
    Content found = tail == null ? null : find(catalog, tail);
    wakeLog.run();
    if (found != null) {
      content = found;
      hadBase = true;
      waitingSinceNs = now;
      lastBaseId = Math.max(lastBaseId, found.base.end().id());
      improve(current, found, seesAll, recovery);
    } else if (hadBase && !(seesAll && listedAll) && now - waitingSinceNs < BASE_WAIT_NS) {
      listed = null; // the missing files are probably on the disks that have not answered
    } else {
      content = null;
      if (!context.placement.readable().isEmpty()) {
        deleteAbandonedBases(catalog);
        takeBase(current, null);
      }
    }
  }

  private void improve(
      LogArchiver current, Content found, boolean seesAll, HistoryTable.RecoveryRow recovery)
      throws AshlarException {
    if (needsBase(found, seesAll) && isRested()) {
      deleteAbandonedBases(found.catalog);
      takeBase(current, found);
    } else if (current.safeIndex() < startIndex) {
      listed = null;
    } else {
      deleteUnneeded(found, recovery, seesAll && !isWeak(found));
    }
  }

  private boolean isWeak(Content found) {
    return found.pieces().stream().map(found.catalog::disks).anyMatch(context.placement.weakness());
  }

  private ArchiveCatalog list(HistoryTable.RecoveryRow recovery) {
    Inputs inputs = inputs(recovery);
    listed = inputs;
    listedNs = context.world.nanoTime();
    Map<Long, ChunkReply.ArchiveFiles> answers =
        context.disks.list(inputs.readable, context::failed);
    listedAll = answers.size() == inputs.readable.size();
    listings
        .keySet()
        .removeIf(disk -> !inputs.readable.contains(disk) && !inputs.suspect.contains(disk));
    listings.putAll(answers);
    return new ArchiveCatalog(listings);
  }

  /** Returns the content with the newest files of the log. For the thread of the rounds. */
  Content listAgain() throws AshlarException {
    LogArchiver current = log;
    Piece tail = current == null ? null : current.tail();
    Content found = tail == null ? null : find(list(recovery()), tail);
    listed = found == null ? null : listed;
    if (found == null) {
      throw new AshlarException(ErrorCode.RETRY, "the disks have changed");
    }
    return found;
  }

  /** Continues the chain that was written last, if possible. */
  private Optional<LogArchiver> resume(ArchiveCatalog catalog, long timeline) {
    return catalog.files().reversed().stream()
        .filter(file ->
            file.timeline() == timeline
                && file.kind() == ArchiveFile.Kind.LOG
                && !context.isOfLaterTerm(file))
        .findFirst()
        .flatMap(file -> LogArchiver.resume(context, catalog.logs(file.chain()).getLast()));
  }

  private static @Nullable Content find(ArchiveCatalog catalog, Piece tail) {
    return catalog.bases().stream()
        .filter(base -> base.end().chain() == tail.file().chain())
        .flatMap(base ->
            catalog
                .path(tail, file -> file.index() <= base.end().index())
                .map(logs -> new Content(catalog, base, logs))
                .stream())
        .findFirst()
        .orElse(null);
  }

  private boolean needsBase(Content found, boolean seesAll) {
    long baseBytes = found.base.pieces().stream().mapToLong(Piece::bytes).sum();

    return damaged
        || found.bytes() - baseBytes > Math.max(MIN_LOG_BYTES, baseBytes / 2)
        || (seesAll && isWeak(found));
  }

  private boolean isRested() {
    if (context.world.nanoTime() - restEndNs < 0) {
      listedNs = restEndNs - LIST_INTERVAL_NS; // look again then
      return false;
    }
    return true;
  }

  private void takeBase(LogArchiver current, @Nullable Content found) throws AshlarException {
    long beganNs = context.world.nanoTime();
    listed = null;
    try {
      current.closeFile(); // so that the base needs none of the present files
      context.metadata.proposeAndWait(new LogCommand.Tick());
      awaitLog(current, context.metadata.replicator().appliedIndex());
      if (found != null && !needsBase(found, true)) {
        return; // that write has shown that no better disks are available
      }
      startingTimeline = !hadBase && !triedFirstBase && recovery().retaining();
      triedFirstBase |= startingTimeline;
      new BaseWriter(context, current).write();
      lastBaseId = context.nextFileId();
      damaged = false;
      bases.incrementAndGet();
    } finally {
      startingTimeline = false;
      long now = context.world.nanoTime();
      restEndNs = now + Math.max(MIN_REST_NS, REST_FACTOR * (now - beganNs));
    }
    if (found == null) {
      LOG.info("The disks have an archive of the metadata");
    }
  }

  /** Waits until the disks have the log up to an index. */
  void awaitLog(LogArchiver current, long index) throws AshlarException {
    current.hurry(index);
    wakeLog.run();
    Deadline deadline = new Deadline(context.world, LOG_WAIT);
    while (current.writtenIndex() < index) {
      context.requireOpen();
      if (current.isBroken() || !deadline.pause()) {
        throw new AshlarException(ErrorCode.TIMEOUT, "the log cannot be written");
      }
    }
  }

  /**
   * The files of other timelines stay for as long as the blocks of those do.
   *
   * @param redundant whether the content is known to have all its copies, and so replaces any chain
   */
  private void deleteUnneeded(Content found, HistoryTable.RecoveryRow recovery, boolean redundant)
      throws AshlarException {
    ArchiveFile tail = found.logs.getLast().file();
    Set<ArchiveFile> needed =
        found.pieces().stream().map(Piece::file).collect(Collectors.toCollection(HashSet::new));
    lastSuccess(found.catalog, tail.timeline()).ifPresent(needed::add);
    delete(
        found.catalog,
        file -> {
          if (file.chain() != tail.chain() && !redundant) {
            return false;
          }
          if (file.timeline() != tail.timeline()) {
            return file.timeline() < tail.timeline() && !recovery.retaining();
          }
          boolean followsTail = file.kind() == ArchiveFile.Kind.LOG && file.id() > tail.id();
          return !needed.contains(file) && !followsTail && !context.isOfLaterTerm(file);
        });
  }

  /** Attempts that keep failing must not fill the disks. */
  private void deleteAbandonedBases(ArchiveCatalog catalog) throws AshlarException {

    long timeline = recovery().firstChunk();
    delete(
        catalog,
        file ->
            file.kind() == ArchiveFile.Kind.BASE
                && file.timeline() == timeline
                && context.isOfThisTerm(file)
                && file.id() > lastBaseId);
  }

  private void delete(ArchiveCatalog catalog, Predicate<ArchiveFile> unneeded)
      throws AshlarException {
    Map<Long, List<ArchiveFile>> byDisk = new TreeMap<>();
    for (ArchiveFile file : catalog.files().stream().filter(unneeded).toList()) {
      catalog
          .copies(file)
          .keySet()
          .forEach(disk -> byDisk.computeIfAbsent(disk, _ -> new ArrayList<>()).add(file));
    }
    byDisk.keySet().retainAll(context.placement.readable());
    if (!byDisk.isEmpty()) {
      context.metadata.barrier(); // so every later leader has seen the base that replaces them
      byDisk.forEach((disk, files) -> context.disks.delete(disk, context.cluster(), files));
    }
  }

  static Optional<ArchiveFile> lastSuccess(ArchiveCatalog catalog, long timeline) {
    return catalog.files().reversed().stream()
        .filter(file -> file.kind() == ArchiveFile.Kind.TESTED && file.timeline() == timeline)
        .findFirst();
  }
}
