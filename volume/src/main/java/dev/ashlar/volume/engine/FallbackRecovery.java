package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.engine.Recovery.Change;
import dev.ashlar.volume.log.Footer;
import dev.ashlar.volume.log.RangeSet;
import dev.ashlar.volume.log.RangeSet.Range;
import dev.ashlar.volume.log.SegmentTable;
import dev.ashlar.volume.map.Extent;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/**
 * Rebuilds the state of a volume from a log that {@link Recovery} cannot read. Each batch of the
 * log ends with a <i>footer</i> that lists its writes and trims, and a <i>checkpoint</i> saves the
 * block map. If the volume has a store, the log's <i>base</i> in it includes everything before a
 * position, the <i>floor</i>.
 *
 * <ol>
 *   <li>Walk back through the readable footers to the newest readable checkpoint, if there is one.
 *       The floor of the base counts as a checkpoint with an empty map.
 *   <li>Rebuild the ranges of lost map pages from all earlier footers. This finds every live block,
 *       because a live block's segment is never punched, but it can miss trims.
 *   <li>Replay the later footers: all of them, or only those before the first lost one.
 * </ol>
 */
final class FallbackRecovery {
  /**
   * @param isDamaged false if {@link Recovery} would have succeeded
   */
  record Result(VolumeState state, Damage damage, boolean isDamaged) {}

  /** A readable footer, and the step back to the previous readable one. */
  private record Link(Footer footer, DamagedLog.Step back) {}

  private final DamagedLog log;
  private final VolumeConfig config;

  /** The footers after the checkpoint, oldest first. */
  private final Deque<Link> chain = new ArrayDeque<>();

  private VolumeState state;
  private RangeSet rebuilt = new RangeSet();
  private boolean historyLost;
  private boolean historyPunched;

  private FallbackRecovery(DamagedLog log, VolumeConfig config) {
    this.log = log;
    this.config = config;
    state = emptyState();
  }

  /**
   * @param keepLaterWrites also apply writes that follow lost ones, at the cost of consistency
   */
  static Result recover(DamagedLog log, VolumeConfig config, boolean keepLaterWrites)
      throws AshlarException {
    return new FallbackRecovery(log, config).run(keepLaterWrites);
  }

  private VolumeState emptyState() {
    return new VolumeState(log, config, log.newest().segmentBlocks());
  }

  private Result run(boolean keepLaterWrites) throws AshlarException {
    List<Link> manifest = restoreNewestCheckpoint();
    List<Footer> footers = chain.stream().map(Link::footer).toList();
    int intact = (int) chain.stream().takeWhile(link -> !link.back.skippedLost()).count();
    int replayCount = footers.size();
    Footer origin = manifest.isEmpty() ? log.floor() : manifest.getLast().footer;
    if (!keepLaterWrites && origin != null) {
      Footer beforeLoss = intact == 0 ? origin : footers.get(intact - 1);
      // After a punch, the state before the loss has lost blocks too.
      replayCount = log.isPunchedSince(beforeLoss) ? replayCount : intact;
    }
    List<Footer> replayed = footers.subList(0, replayCount);
    Footer last = replayCount == 0 ? Objects.requireNonNull(origin) : replayed.getLast();
    state.change(() -> {
      state.tail.setBase(log.base());
      addStoredSegments();
      if (!manifest.isEmpty()) {
        rebuildLostPages(manifest.getFirst().back);
      }
      for (Footer footer : replayed) {
        Recovery.apply(Recovery.changes(footer), state);
      }
      state.tail.resumeAfter(withFinalSize(last), replayed.size());
    });

    boolean holesMayHideChanges =
        log.isPunchedSince(last) || state.map.mappedBlocks() != last.mappedBlocks();
    boolean skippedHole =
        chain.stream().limit(replayCount).anyMatch(link -> link.back.skippedHole());
    RangeSet uncertain = new RangeSet();
    if (replayCount > intact || (skippedHole && holesMayHideChanges)) {
      uncertain = RangeSet.of(0, Long.MAX_VALUE);
    } else if (historyLost || (historyPunched && holesMayHideChanges)) {
      uncertain = rebuilt;
    }
    long size = state.tail.volumeBytes();
    return new Result(
        state,
        new Damage(
            log.storedBlocks(last.position() + 1, Long.MAX_VALUE) * BLOCK_BYTES,
            footers.stream()
                .skip(replayCount)
                .anyMatch(footer -> !Recovery.changes(footer).isEmpty()),
            uncertain.within(0, Math.ceilDiv(size, BLOCK_BYTES)).stream()
                .map(r -> new Range(r.start() * BLOCK_BYTES, Math.min(size, r.end() * BLOCK_BYTES)))
                .toList()),
        log.newest().position() + 1 < log.size() / BLOCK_BYTES
            || manifest.isEmpty()
            || manifest.getFirst().footer.start() != log.newest().checkpoint()
            || intact < footers.size()
            || !rebuilt.isEmpty());
  }

  /**
   * A volume has the maximum size until its import ends. If that end is lost, the size is derived
   * from the data.
   */
  private Footer withFinalSize(Footer last) throws AshlarException {
    if (last.volumeBytes() < Volume.MAX_BYTES || last.position() + 1 == log.size() / BLOCK_BYTES) {
      return last;
    }
    long newest = log.newest().volumeBytes();
    boolean sizeKnown =
        newest < Volume.MAX_BYTES || log.newest().position() + 1 == log.size() / BLOCK_BYTES;
    return new Footer(
        last.segmentBlocks(),
        last.position(),
        last.previous(),
        last.checkpoint(),
        sizeKnown ? newest : Math.max(1, state.map.end()) * BLOCK_BYTES,
        last.mappedBlocks(),
        last.logBlocks(),
        last.entries());
  }

  /**
   * Restores the newest readable checkpoint. Returns the batches of its manifest, or none if no
   * checkpoint is left.
   */
  private List<Link> restoreNewestCheckpoint() throws AshlarException {
    if (log.newest().equals(log.floor())) {
      return List.of();
    }
    Set<Long> checkpoints = new HashSet<>();
    for (Footer footer = log.newest(); footer != null; footer = chain.getFirst().back.footer()) {
      chain.addFirst(new Link(footer, log.before(footer)));
      checkpoints.add(footer.checkpoint());
      List<Link> manifest = checkpoints.contains(footer.start()) ? leadingManifest() : List.of();
      if (!manifest.isEmpty() && tryRestore(manifest)) {
        manifest.forEach(_ -> chain.removeFirst());
        return manifest;
      }
    }
    return List.of();
  }

  /** The batches of the manifest that starts the chain, or none if one of them is missing. */
  private List<Link> leadingManifest() {
    List<Link> batches = new ArrayList<>();
    for (Link link : chain) {
      if (!batches.isEmpty() && link.footer.previous() != batches.getLast().footer.position()) {
        break;
      }
      batches.add(link);
      if (link.footer.checkpoint() == chain.getFirst().footer.start()) {
        return batches;
      }
    }
    return List.of();
  }

  private boolean tryRestore(List<Link> manifest) throws AshlarException {
    try {
      var numbers = Recovery.readManifest(log, manifest.stream().map(Link::footer).toList());
      state.change(() -> state.map.restore(numbers));
      return true;
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.DATA_LOST) {
        throw e;
      }
      state = emptyState();
      return false;
    }
  }

  /** Extends the table to the end of the log, including segments without a readable footer. */
  private void addStoredSegments() {
    SegmentTable segments = state.segments;
    for (Range range : log.stored().within(segments.end(), Long.MAX_VALUE)) {
      for (long at = range.start(); at < range.end(); at = segments.end()) {
        segments.extendThrough(
            Math.min(range.end(), segments.segmentOf(at) + segments.segmentBlocks()) - 1);
      }
    }
  }

  private void rebuildLostPages(DamagedLog.Step beforeCheckpoint) throws AshlarException {
    rebuilt = state.map.dropLostPages();
    if (rebuilt.isEmpty()) {
      return;
    }
    Deque<Change> history = new ArrayDeque<>();
    for (DamagedLog.Step step = beforeCheckpoint; ; ) {
      historyLost |= step.skippedLost();
      historyPunched |= step.skippedHole();
      if (step.footer() == null) {
        break;
      }
      for (Change change : Recovery.changes(step.footer()).reversed()) {
        long end = change.block() + change.extent().count();
        for (Range part : rebuilt.within(change.block(), end)) {
          long position = change.extent().skip((int) (part.start() - change.block())).position();
          history.addFirst(new Change(part.start(), new Extent(position, (int) part.length())));
        }
      }
      step = log.before(Objects.requireNonNull(step.footer()));
    }
    state.map.recount();
    Recovery.apply(history, state);
  }
}
