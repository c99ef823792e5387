package dev.ashlar.chunkserver.scrub;

import dev.ashlar.chunkserver.rebuild.RebuildPlan;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.Task;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.ScrubReply;
import dev.ashlar.protocol.message.ScrubRequest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds parity that a writer computed wrongly, and has it rebuilt.
 *
 * <p>A writer checksums the data before it encodes, and chunk servers verify those checksums. So
 * data blocks that match their committed roots are right, and a mismatch is the fault of the
 * parity. The masters get the right roots and order a rebuild. That rebuild computes the parity
 * again, so a wrong correction replaces no block: the rebuild fails and corrects the roots back.
 * Thread-safe.
 */
public record ParityRepair(ParityVerifier verifier, Leader leader, Supplier<String> ownAddress) {
  private static final Logger LOG = LoggerFactory.getLogger(ParityRepair.class);

  /** Sends a request to the leading master. */
  public interface Leader {
    MasterReply call(MasterRequest request) throws AshlarException;

    /** Fails with INTERNAL if the reply has another type. */
    default <T> T call(MasterRequest request, Class<T> type) throws AshlarException {
      MasterReply reply = call(request);
      if (!type.isInstance(reply)) {
        throw new AshlarException(
            ErrorCode.INTERNAL,
            "The master answered %s with %s"
                .formatted(request.getClass().getSimpleName(), reply.getClass().getSimpleName()));
      }
      return type.cast(reply);
    }
  }

  ScrubReply.Located locate(long group, long chunk) throws AshlarException {
    return leader.call(new ScrubRequest.Locate(group, chunk), ScrubReply.Located.class);
  }

  /** Checks a chunk and requests any repair. */
  void run(Policy policy, ChunkPlace chunk) throws AshlarException {
    int[] roots = verifier.parityRoots(policy, chunk);
    if (Arrays.equals(roots, 0, policy.m(), chunk.roots(), policy.k(), policy.width())) {
      return;
    }
    String name = Long.toHexString(chunk.chunk());
    if (!Arrays.equals(roots, verifier.parityRoots(policy, chunk))) {
      LOG.error("The parity of chunk {} came out differently twice: test this host's memory", name);
      throw new AshlarException(ErrorCode.INTERNAL, "Cannot compute the parity of chunk " + name);
    }
    var correction =
        new ScrubRequest.CorrectParity(chunk.group(), chunk.chunk(), chunk.version(), roots);
    var _ = leader.call(correction);
    LOG.warn(
        "The parity of chunk {} does not match its data and will be rebuilt. Its writer may have faulty memory",
        name);
  }

  /** Checks a chunk whose rebuild gave an unexpected result, without waiting for the scrub. */
  public void afterRebuild(RebuildPlan plan) {
    Task.Rebuild task = plan.task();
    BlockKey block = task.block();
    List<BlockPlace> places = new ArrayList<>(task.sources());
    places.set(block.index(), new BlockPlace(ownAddress.get(), task.disk(), false));
    try {
      run(
          plan.policy(),
          new ChunkPlace(
              0,
              block.chunk(),
              block.version(),
              0,
              task.storedLength(),
              task.storedLength(),
              task.group(),
              0,
              places,
              task.roots(),
              task.token()));
    } catch (AshlarException e) {
      LOG.info("Cannot check the parity of {} now: {}", block, e.getMessage());
    }
  }
}
