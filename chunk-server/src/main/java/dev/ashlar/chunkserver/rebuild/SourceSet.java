package dev.ashlar.chunkserver.rebuild;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ChunkReply.BlockInfo;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * The sources of one rebuild: as many as needed are in use, and the rest are unused. A source is
 * used only after its slice checksums were verified against the committed root. A source that fails
 * is replaced for the rest of the rebuild. Not thread-safe.
 */
final class SourceSet {
  private final RebuildPlan plan;
  private final Peers peers;
  private final BoundedWait wait;
  private final Consumer<BadBlock> bad;
  private final Deque<Integer> unused = new ArrayDeque<>();
  private final List<Source> inUse = new ArrayList<>();
  private final List<Source> verified = new ArrayList<>();
  private final List<String> failures = new ArrayList<>();
  private boolean exhausted;

  /**
   * @param bad receives the sources that are damaged or missing from their recorded location
   */
  SourceSet(RebuildPlan plan, Peers peers, BoundedWait wait, Consumer<BadBlock> bad) {
    this.wait = wait;
    this.plan = plan;
    this.peers = peers;
    this.bad = bad;
    unused.addAll(plan.candidates());
  }

  /** Fetches and verifies the checksums of as many sources as are needed, in parallel. */
  void open() throws AshlarException {
    record Asked(int index, CompletableFuture<BlockInfo> answer) {}
    while (inUse.size() < plan.needed()) {
      List<Asked> requests = new ArrayList<>();
      for (int n = inUse.size(); n < plan.needed(); n++) {
        int i = takeUnused();
        requests.add(new Asked(i, requestChecksums(i)));
      }
      for (Asked a : requests) {
        try {
          inUse.add(use(a.index(), a.answer()));
        } catch (AshlarException e) {
          recordFailure(a.index(), e);
        }
      }
    }
  }

  Source get(int slot) {
    return inUse.get(slot);
  }

  /**
   * Replaces a failed source with an unused one.
   *
   * @throws AshlarException if no unused source is left; the message lists every failure
   */
  void replace(int slot, AshlarException cause) throws AshlarException {
    recordFailure(inUse.get(slot).index(), cause);
    while (true) {
      int i = takeUnused();
      try {
        inUse.set(slot, use(i, requestChecksums(i)));
        return;
      } catch (AshlarException e) {
        recordFailure(i, e);
      }
    }
  }

  /** Whether a source failed when no unused one was left. */
  boolean exhausted() {
    return exhausted;
  }

  /**
   * Returns every source whose checksums were verified, although its bytes may be damaged. The
   * block's own old copy, if there is one, comes first.
   */
  List<Source> verified() {
    List<Source> all = new ArrayList<>();
    int own = plan.task().block().index();
    if (plan.place(own).exists()) {
      try {
        all.add(original());
      } catch (AshlarException e) {
        failures.add("the old copy (" + e.getMessage() + ")"); // the others may suffice
      }
    }
    all.addAll(verified);
    return all;
  }

  /** The block itself at its old place, verified against the committed root. */
  private Source original() throws AshlarException {
    int own = plan.task().block().index();
    return verifyChecksums(own, wait.await(requestChecksums(own)));
  }

  private CompletableFuture<BlockInfo> requestChecksums(int i) {
    return peers.stat(plan.place(i), plan.source(i), plan.task().token());
  }

  private Source use(int i, CompletableFuture<BlockInfo> answer) throws AshlarException {
    Source source = verifyChecksums(i, wait.await(answer));
    verified.add(source);
    return source;
  }

  private Source verifyChecksums(int i, BlockInfo info) throws AshlarException {
    if (!info.sealed()) {
      throw new AshlarException(ErrorCode.VERSION_GONE, plan.source(i) + " was never sealed there");
    }
    if (info.length() != plan.lengths()[i]
        || Checksums.root(info.crcs(), info.crcs().length, info.length())
            != plan.task().roots()[i]) {
      throw new AshlarException(
          ErrorCode.CORRUPT,
          plan.source(i) + " is not what was committed: its checksums do not match the root");
    }
    return new Source(i, info.crcs());
  }

  private int takeUnused() throws AshlarException {
    Integer i = unused.poll();
    if (i == null) {
      exhausted = true;
      throw new AshlarException(
          ErrorCode.UNAVAILABLE,
          plan.task().block()
              + " cannot be rebuilt now: "
              + plan.needed()
              + " good sources are needed; failed: "
              + String.join("; ", failures));
    }
    return i;
  }

  private void recordFailure(int i, AshlarException e) {
    failures.add("index " + i + " on " + plan.place(i).server() + " (" + e.getMessage() + ")");
    if (e.code() == ErrorCode.CORRUPT || e.code() == ErrorCode.VERSION_GONE) {
      bad.accept(
          new BadBlock(plan.source(i), plan.place(i).disk(), String.valueOf(e.getMessage())));
    }
  }
}
