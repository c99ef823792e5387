package dev.ashlar.cli.repair;

import dev.ashlar.cli.fsck.Fsck;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.LossReply;
import dev.ashlar.protocol.message.LossRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.stream.Gatherers;

/**
 * Asks the masters to accept the data losses that a run of {@link Fsck} has found, so that health
 * stops reporting them.
 */
public final class Acceptance {
  /** How long the masters may take to verify damage that they did not know. */
  private static final Duration PATIENCE = Duration.ofMinutes(1);

  private Acceptance() {}

  /** Returns the number of chunks whose loss it has accepted. */
  public static long acceptAll(AshlarFileSystem fs, Fsck fsck) throws AshlarException {
    long accepted = 0;
    try (ChunkRepair chunks = new ChunkRepair(fs)) {
      Iterator<List<LossRequest.Chunk>> batches =
          fsck.openLosses()
              .gather(Gatherers.windowFixed(LossRequest.AcceptLoss.MAX_CHUNKS))
              .iterator();
      while (batches.hasNext()) {
        List<LossRequest.Chunk> left = new ArrayList<>(batches.next());
        accepted += left.size();
        accept(fs, left);
        for (LossRequest.Chunk chunk : List.copyOf(left)) {
          if (!Calls.attempt(() -> chunks.report(chunk), ErrorCode.VERSION_GONE)) {
            left.remove(chunk);
          }
        }
        for (Deadline deadline = new Deadline(RealWorld.INSTANCE, PATIENCE); !left.isEmpty(); ) {
          if (!deadline.pause()) {
            throw new AshlarException(
                ErrorCode.TIMEOUT,
                "The masters do not count "
                    + Plural.of(left.size(), "chunk")
                    + " as lost. Run 'ashlar fsck' again");
          }
          accept(fs, left);
        }
      }
    }
    return accepted;
  }

  /** Leaves those in the list that the masters did not accept. */
  private static void accept(AshlarFileSystem fs, List<LossRequest.Chunk> chunks)
      throws AshlarException {
    var request = new LossRequest.AcceptLoss(List.copyOf(chunks));
    chunks.removeAll(fs.admin().losses(request, LossReply.Chunks.class).chunks());
  }
}
