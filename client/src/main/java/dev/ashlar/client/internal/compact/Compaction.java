package dev.ashlar.client.internal.compact;

import dev.ashlar.client.internal.read.Extent;
import dev.ashlar.client.internal.read.StoredChunk;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.CodeCache;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.bounded.BoundedMap;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.ChunkCandidate;
import dev.ashlar.protocol.message.ExtentReply.ChunkCandidates;
import dev.ashlar.protocol.message.ExtentRequest;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Runs rounds of compaction: merges fragmented files, and empties sparse chunks. Not thread-safe.
 */
public final class Compaction {
  private static final int PAGE = 1_000;
  private static final int MAX_REMEMBERED_FILES = 100_000;

  /** Bounds write amplification: the most bytes that are copied to save one extent. */
  private static final long MAX_BYTES_PER_SAVED_EXTENT = 256 << 10;

  /** One file gets this much of a round, so that it cannot keep space from being reclaimed. */
  private static final long MAX_BYTES_PER_FILE = 4L << 30;

  private interface BatchStep<T> {
    void run(List<T> batch) throws AshlarException;
  }

  /**
   * @param version the file's version when the pass began. Later ones may have new extents before
   *     {@code offset}
   */
  private record Cursor(long offset, long version) {}

  private final ClientServices services;
  private final FailedItems failed;

  /**
   * The version of each file that was last merged. Merging one of two diverged clones fragments the
   * other, so without this they would take turns for ever.
   */
  private final SequencedMap<Long, Long> mergedVersions = new BoundedMap<>(MAX_REMEMBERED_FILES);

  /** Where to continue in files that took more than one round. */
  private final SequencedMap<Long, Cursor> cursors = new BoundedMap<>(MAX_REMEMBERED_FILES);

  /** The policies that lacked disks in this round. */
  private final Set<String> unwritable = new HashSet<>();

  private LongPredicate inShare = _ -> true;
  private boolean narrowUsesReserve;
  private boolean narrowOnly;
  private long compacted;
  private @Nullable Exception failure;

  public Compaction(ClientServices services) {
    this.services = services;
    failed = new FailedItems(services.masters());
  }

  /** The failures of the last round, by the names of their files and chunks. */
  public Map<String, Exception> failures() {
    return failed.byName();
  }

  /** The number of files and chunks that all rounds have compacted, including failed rounds. */
  public long totalCompacted() {
    return compacted;
  }

  /** Limits re-encoding to the small files and the chunks of large files with these ids. */
  public void limitNarrowRoundsTo(LongPredicate ids, boolean useReserve) {
    inShare = ids;
    narrowUsesReserve = useReserve;
  }

  /** Visits either the data that has a narrow policy, or all other candidates. */
  public int round(BooleanSupplier proceed, boolean narrowOnly) throws AshlarException {
    this.narrowOnly = narrowOnly;
    return round(() -> {
      compactFiles(proceed);
      if (!narrowOnly) {
        unwritable.clear(); // unlike files, chunks may be copied under a stand-in for their policy
        compactChunks(proceed);
      } else {
        reencodeSnapshotChunks(proceed);
      }
    });
  }

  private int round(Calls.Action<AshlarException> steps) throws AshlarException {
    long before = compacted;
    failure = null;
    unwritable.clear();
    failed.beginRound();
    try {
      steps.run();
    } catch (AshlarException | RuntimeException e) {
      failed.add("", e);
      throw e;
    }
    return switch (failure) {
      case null -> (int) (compacted - before);
      case AshlarException e -> throw e;
      default -> throw (RuntimeException) failure;
    };
  }

  private <T> void attempt(
      BooleanSupplier proceed, String policy, List<T> batch, BatchStep<T> step) {
    failed.divide(batch).forEach(part -> bisect(proceed, policy, part, step));
  }

  /** Halves a batch that fails, until the items with a defect are found and the rest are done. */
  private <T> void bisect(
      BooleanSupplier proceed, String policy, List<T> batch, BatchStep<T> step) {
    try {
      if (!unwritable.contains(policy) && proceed.getAsBoolean()) {
        step.run(batch);
      }
    } catch (AshlarException | RuntimeException e) {
      if (e instanceof AshlarException known) {
        if (known.reason() == ErrorReason.NO_SUCH_INODE) {
          return; // a deleted file needs no compaction
        }
        if (known.code() == ErrorCode.UNAVAILABLE || NarrowPolicy.offeredBy(known).isPresent()) {
          unwritable.add(policy);
        }
      }
      if (batch.size() > 1 && FailedItems.isDefect(e)) {
        bisect(proceed, policy, batch.subList(0, batch.size() / 2), step);
        bisect(proceed, policy, batch.subList(batch.size() / 2, batch.size()), step);
      } else {
        failed.add(batch.getFirst(), e);
      }
      failure = failure instanceof RuntimeException ? failure : e;
    }
  }

  private void compactFiles(BooleanSupplier proceed) throws AshlarException {
    long after = 0;
    do {
      ExtentReply.FileCandidates page =
          services
              .masters()
              .query(
                  new ExtentRequest.ListFileCandidates(after, PAGE),
                  ExtentReply.FileCandidates.class);
      Map<String, List<Attr>> smallByPolicy = new TreeMap<>();
      for (ExtentReply.FileUsage file : page.files()) {
        Attr attr = file.attr();
        if (file.usage().foreignBytes() == 0
            && (narrowOnly || Objects.equals(mergedVersions.get(attr.inode()), attr.version()))) {
          continue;
        }
        if (!isSmall(attr)) {
          attempt(proceed, attr.policy(), List.of(attr), one -> rewrite(one, proceed));
        } else if (!narrowOnly || inShare.test(attr.inode())) {
          smallByPolicy.computeIfAbsent(attr.policy(), _ -> new ArrayList<>()).add(attr);
        }
      }
      smallByPolicy.forEach(
          (policy, files) -> attempt(proceed, policy, files, part -> rewrite(part, proceed)));
      after = page.next();
    } while (after != 0 && proceed.getAsBoolean());
  }

  private boolean isSmall(Attr file) {
    return file.size() <= services.config().packBytes();
  }

  /** Merges and re-encodes files of one policy into shared chunks. */
  private void rewrite(List<Attr> files, BooleanSupplier proceed) throws AshlarException {
    boolean useReserve = narrowOnly && narrowUsesReserve;
    Relocator relocator =
        new Relocator(services, CodeCache.policy(files.getFirst().policy()), useReserve, _ -> {});
    Map<Long, Long> finished = new LinkedHashMap<>();
    for (Attr file : files) {
      Calls.unlessMissing(
          file.inode(),
          () -> {
            Cursor from =
                Objects.requireNonNullElse(
                    cursors.remove(file.inode()), new Cursor(0, file.version()));
            if (queue(file, from, relocator, proceed)) {
              finished.put(file.inode(), from.version());
            }
          });
    }
    relocator.finish();
    if (!narrowOnly) {
      finished.forEach(mergedVersions::putLast);
    }
    compacted += relocator.movedBytes() > 0 ? files.size() : 0;
  }

  /** Returns whether the scan reached the end of the file. */
  private boolean queue(Attr file, Cursor from, Relocator relocator, BooleanSupplier proceed)
      throws AshlarException {
    Policy policy = relocator.policy();
    long large = RunScanner.largeExtentBytes(policy);
    Predicate<Extent> hasOtherPolicy = extent -> !extent.chunk().policy().equals(policy);
    Predicate<Extent> narrow =
        hasOtherPolicy.and(extent -> NarrowPolicy.isNarrow(extent.chunk().policy()));
    Predicate<Extent> selected =
        narrowOnly
            ? narrow.and(extent -> isSmall(file) || inShare.test(extent.chunk().id()))
            : narrow.negate().and(hasOtherPolicy.or(extent -> extent.length() < large));

    RunScanner scanner =
        new RunScanner(
            services.masters(),
            file.inode(),
            policy,
            from.offset(),
            selected.and(extent -> !extent.chunk().isLost()));
    for (List<Extent> run = scanner.next(); !run.isEmpty(); run = scanner.next()) {
      if (!proceed.getAsBoolean() || relocator.movedBytes() >= MAX_BYTES_PER_FILE) {
        cursors.putLast(file.inode(), new Cursor(run.getFirst().offset(), from.version()));
        return false;
      }
      if (run.stream().anyMatch(hasOtherPolicy)
          || RunScanner.worthMerging(run, MAX_BYTES_PER_SAVED_EXTENT)) {
        relocator.add(run);
      }
    }
    return true;
  }

  private void compactChunks(BooleanSupplier proceed) throws AshlarException {
    ChunkPlan plan = new ChunkPlan();
    long after = 0;
    do {
      ChunkCandidates page =
          services
              .masters()
              .query(new ExtentRequest.ListChunkCandidates(after, PAGE), ChunkCandidates.class);
      for (List<ChunkCandidate> batch : plan.next(page)) {
        attempt(
            proceed,
            batch.getFirst().policy(),
            batch,
            part -> {
              Policy policy = CodeCache.policy(part.getFirst().policy());
              relocate(
                  part, new Relocator(services, policy, true, _ -> {}).allowNarrow(), () -> true);
              compacted += part.size();
            });
      }
      after = page.next();
    } while (after != 0 && proceed.getAsBoolean());
  }

  private void reencodeSnapshotChunks(BooleanSupplier proceed) throws AshlarException {
    long after = 0;
    do {
      ChunkCandidates page =
          services
              .masters()
              .query(new ExtentRequest.ListFrozenNarrowChunks(after, PAGE), ChunkCandidates.class);
      page.chunks().stream()
          .filter(candidate -> inShare.test(candidate.chunk()))
          .collect(Collectors.groupingBy(ChunkCandidate::policy, TreeMap::new, Collectors.toList()))
          .forEach((policy, batch) ->
              attempt(
                  proceed,
                  policy,
                  batch,
                  part -> {
                    Relocator relocator =
                        new Relocator(
                            services, CodeCache.policy(policy), narrowUsesReserve, _ -> {});
                    relocate(part, relocator, proceed);
                    compacted += relocator.movedBytes() > 0 ? part.size() : 0;
                  }));
      after = page.next();
    } while (after != 0 && proceed.getAsBoolean());
  }

  private void relocate(List<ChunkCandidate> batch, Relocator relocator, BooleanSupplier proceed)
      throws AshlarException {
    for (ChunkCandidate candidate : batch) {
      ExtentReply.LiveRanges live =
          proceed.getAsBoolean()
              ? Relocator.liveRanges(services.masters(), candidate.group(), candidate.chunk())
              : null;
      if (live != null) {
        StoredChunk chunk = StoredChunk.of(live.chunk());
        for (ExtentReply.Range range : live.ranges()) {
          relocator.add(List.of(new Extent(0, range.length(), chunk, range.offset())));
        }
      }
    }
    relocator.finish();
  }
}
