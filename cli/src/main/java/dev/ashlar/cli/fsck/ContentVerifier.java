package dev.ashlar.cli.fsck;

import dev.ashlar.cli.Program;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ChunkPlace;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Reads and verifies chunks in the background, for {@code fsck --verify}. Only the owning thread
 * may call its methods.
 */
final class ContentVerifier {
  private static final int PARALLEL = 8;

  private final FsckCluster cluster;
  private final Progress progress;
  private final Findings findings;
  private final DamagedChunks damaged;
  private final Tasks tasks;
  private final AtomicLong chunks = new AtomicLong();
  private final AtomicLong bytes = new AtomicLong();
  private volatile boolean foundDamage;

  ContentVerifier(
      FsckCluster cluster, Progress progress, Findings findings, DamagedChunks damaged) {
    this.damaged = damaged;
    this.cluster = cluster;
    this.progress = progress;
    this.findings = findings;
    tasks = new Tasks(PARALLEL, message -> findings.taskFailed(Problem.Kind.UNVERIFIED, message));
  }

  /** Starts to verify a chunk, blocking while too many are in progress. */
  void start(ChunkUse use, ChunkPlace chunk) throws IOException {
    progress.expect(0, chunk.storedLength());
    tasks.start(
        use.path() + ", chunk " + use.index(),
        () -> {
          verify(use, chunk);
          // Report the expected amount, even if the chunk was changed or deleted meanwhile.
          progress.bytes(chunk.storedLength());
        });
  }

  void join() throws IOException {
    tasks.join();
  }

  /** Whether it has found a chunk that may have lost bytes. */
  boolean foundDamage() {
    return foundDamage;
  }

  long chunks() {
    return chunks.get();
  }

  long bytes() {
    return bytes.get();
  }

  /** Follows a chunk that has moved or changed since the scan, and skips one that was deleted. */
  private void verify(ChunkUse use, ChunkPlace scanned) throws IOException {
    ChunkPlace chunk = scanned;
    for (int attempt = 1; chunk != null; attempt++) {
      try {
        recordResult(use, chunk, cluster.verify(use.policy().toString(), chunk));
        return;
      } catch (AshlarException e) {
        boolean gone = e.code() == ErrorCode.VERSION_GONE || e.code() == ErrorCode.NOT_FOUND;
        if (!gone || attempt == ChunkChecker.MAX_ATTEMPTS) {
          suspect(chunk, -1, ""); // its other blocks were not read
          recordResult(use, chunk, List.of(Program.explain(e)));
          return;
        }
        chunk = cluster.inspect(chunk.group(), chunk.chunk());
      }
    }
  }

  private void suspect(ChunkPlace chunk, long blocks, String cause) {
    damaged.suspect(chunk.chunk(), blocks, cause);
    foundDamage = true;
  }

  private void recordResult(ChunkUse use, ChunkPlace chunk, List<String> errors) {
    long unread =
        use.storedBlocks(chunk).stream().filter(i -> !chunk.blocks().get(i).reachable()).count();
    // The masters may have learnt of the damage since the scan, and then name no disks for it.
    long unplaced =
        use.storedBlocks(chunk).stream().filter(i -> !chunk.blocks().get(i).exists()).count();
    boolean beyondPolicy =
        errors.size() + (errors.isEmpty() ? unplaced : unread) > use.policy().m();
    if (beyondPolicy) {
      suspect(
          chunk,
          errors.isEmpty() ? 0 : -1,
          "more blocks are damaged than " + use.policy() + " tolerates");
    }
    for (String error : errors) {
      Problem problem = use.problem(Problem.Kind.UNVERIFIED, chunk, error);
      findings.add(beyondPolicy ? problem.withoutFile() : problem);
    }
    long length = 0;
    for (int i = 0; i < use.policy().width(); i++) {
      length += BlockLayout.blockLength(use.policy(), chunk.storedLength(), i);
    }
    chunks.incrementAndGet();
    bytes.addAndGet(length);
  }
}
