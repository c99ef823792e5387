package dev.ashlar.chunkserver.rebuild;

import dev.ashlar.erasure.ErasureCode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.rpc.PayloadPool;
import dev.ashlar.protocol.rpc.RpcRequest;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.function.Function;

/** Computes the partial sums that the rebuilds of other servers ask for. Thread-safe. */
public final class PartialSums {
  /** The limit for the ranges that are being read, which bounds their memory. */
  private static final int MAX_RANGES = 192;

  private final Semaphore ranges = new Semaphore(MAX_RANGES);
  private final Peers peers;
  private final Function<Policy, ErasureCode> codes;
  private final BoundedWait wait;

  public PartialSums(Peers peers, Function<Policy, ErasureCode> codes, World world) {
    this.peers = peers;
    this.codes = codes;
    wait = new BoundedWait(world);
  }

  /** Starts the reads, and replies from the thread that completes the last. Does not block. */
  public void serve(RpcRequest request, ChunkRequest.SumBlocks sum) throws AshlarException {
    RebuildPlan plan = validate(sum);
    if (!ranges.tryAcquire(sum.summed().length)) {
      throw new AshlarException(ErrorCode.RETRY, "Too many partial sums are waiting");
    }
    RangeRead range = new RangeRead(plan, peers, wait, sum.offset(), sum.length());
    Arrays.stream(sum.summed()).forEach(range::start);
    var _ =
        range
            .arrived()
            .whenComplete((_, failure) -> {
              try (range) {
                if (failure != null) {
                  request.fail(ErrorCode.UNAVAILABLE, String.valueOf(failure.getMessage()));
                } else {
                  request.reply(
                      new ChunkReply.Sum(),
                      range.total(new RangeDecoder(plan, codes.apply(plan.policy()))));
                }
              } catch (AshlarException e) {
                request.fail(e);
              } finally {
                ranges.release(sum.summed().length);
              }
            });
  }

  private static RebuildPlan validate(ChunkRequest.SumBlocks sum) throws AshlarException {
    RebuildPlan plan = RebuildPlan.of(sum.task());
    List<Integer> sources = Arrays.stream(sum.sources()).distinct().boxed().toList();
    if (sources.size() != plan.needed()
        || !plan.candidates().containsAll(sources)
        || !Arrays.stream(sum.summed()).allMatch(sources::contains)
        || sum.offset() < 0
        || sum.length() < 1
        || sum.length() > Math.min(PayloadPool.SLOT_BYTES, plan.length() - sum.offset())) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "A partial sum for " + sum.task().block() + " has wrong sources or a wrong range");
    }
    return plan.withCandidates(sources);
  }
}
