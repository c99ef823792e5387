package dev.ashlar.protocol.message;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.codec.Tag;
import java.util.List;

/** Requests to the leader about chunks that have lost bytes. */
public sealed interface LossRequest extends MasterRequest.Loss {
  /** From the server that is to salvage a block. Answered by {@link LossReply.SalvagePlan}. */
  @Tag(7000)
  @Needs(Privilege.CHUNK_SERVER)
  record PlanSalvage(long group, BlockKey block) implements LossRequest {}

  /**
   * From a server that has stored all that is left of a block. Answered by Done.
   *
   * @param gains copied from the {@link LossReply.SalvagePlan}
   */
  @Tag(7001)
  @Needs(Privilege.CHUNK_SERVER)
  record Salvaged(long group, BlockKey block, long disk, SalvageResult result, long gains)
      implements LossRequest {}

  /**
   * What a salvage has achieved.
   *
   * @param lostSlices 0 if the block is complete
   * @param repaired whether it has taken bytes from outside the cluster
   * @param unread whether another disk has a lost slice, but failed to read it
   * @param lagging whether the disk has kept its old copy, although other disks supply more slices
   */
  record SalvageResult(int lostSlices, boolean repaired, boolean unread, boolean lagging) {
    public static SalvageResult of(int lostSlices) {
      return new SalvageResult(lostSlices, false, false, false);
    }
  }

  /** Asks for the remains of a chunk. Answered by {@link LossReply.Located}. */
  @Tag(7002)
  @Needs(Privilege.ADMIN)
  record LocateRemains(Chunk chunk) implements LossRequest {}

  /** Accepts what these chunks have lost so far. Answered by {@link LossReply.Chunks}. */
  @Tag(7003)
  @Needs(Privilege.ADMIN)
  record AcceptLoss(List<Chunk> chunks) implements LossRequest {
    public static final int MAX_CHUNKS = 200;
  }

  /** Lists one page of the accepted losses. Answered by {@link LossReply.Chunks}. */
  @Tag(7004)
  @Needs(Privilege.READ_ALL)
  record ListAccepted(Chunk after) implements LossRequest {}

  /** Adds a finished repair or acceptance to the cluster's events. Answered by Done. */
  @Tag(7005)
  @Needs(Privilege.ADMIN)
  record NoteOutcome(boolean accepted, long bytes, long files, String firstPath)
      implements LossRequest {}

  /** A committed chunk. */
  record Chunk(long group, long id) {}
}
