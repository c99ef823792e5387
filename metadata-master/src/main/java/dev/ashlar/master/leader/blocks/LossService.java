package dev.ashlar.master.leader.blocks;

import dev.ashlar.master.healing.SalvagePlanner;
import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.state.cluster.Tokens;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.table.Encoding;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.LossReply;
import dev.ashlar.protocol.message.LossRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import java.util.ArrayList;
import java.util.List;

/** Answers the requests about chunks that have lost bytes. Thread-safe. */
public final class LossService {
  private static final int PAGE = 10_000;

  private final Metadata metadata;
  private final LivenessTracker liveness;
  private final MisplacedBlocks misplaced;

  public LossService(Metadata metadata, LivenessTracker liveness, MisplacedBlocks misplaced) {
    this.metadata = metadata;
    this.liveness = liveness;
    this.misplaced = misplaced;
  }

  /** To be called after a read barrier. */
  public Message answer(LossRequest request, Tokens tokens) throws AshlarException {
    ClusterView view = misplaced.addTo(liveness.snapshot());
    return switch (request) {
      case LossRequest.PlanSalvage m ->
          metadata.read(t ->
              planner(t, new LossRequest.Chunk(m.group(), m.block().chunk()), view)
                  .plan(m.block(), tokens));
      case LossRequest.LocateRemains m ->
          metadata.read(t -> planner(t, m.chunk(), view).locate(tokens));
      case LossRequest.Salvaged m -> {
        Message reply = metadata.proposeAndWait(new ContentLogCommand.BlockSalvaged(m));
        if (m.result().lostSlices() == 0) {
          misplaced.remove(m.block()).forEach(liveness::compareSoon);
        }
        yield reply;
      }
      case LossRequest.AcceptLoss m -> accept(m.chunks(), view);
      case LossRequest.ListAccepted m -> metadata.read(t -> accepted(t, m.after()));
      case LossRequest.NoteOutcome _ -> new MasterReply.Done(); // the history records requests
    };
  }

  private static SalvagePlanner planner(Tables t, LossRequest.Chunk chunk, ClusterView view)
      throws AshlarException {
    ChunkRow row = t.chunkById(chunk.group(), chunk.id());
    if (row == null) {
      throw new AshlarException(
          ErrorCode.VERSION_GONE, "Chunk " + Long.toHexString(chunk.id()) + " was deleted");
    }
    return new SalvagePlanner(t, row, view);
  }

  /** Skips the chunks that are not known to be lost, or that wait for a silent disk. */
  private Message accept(List<LossRequest.Chunk> chunks, ClusterView view) throws AshlarException {
    if (chunks.size() > LossRequest.AcceptLoss.MAX_CHUNKS) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "One request accepts at most " + LossRequest.AcceptLoss.MAX_CHUNKS + " chunks");
    }
    List<ContentLogCommand.LostBlocks> lost = new ArrayList<>();
    metadata.inspect(t -> {
      for (LossRequest.Chunk chunk : chunks) {
        ChunkRow row = t.chunkById(chunk.group(), chunk.id());
        long blocks = row == null ? 0 : new SalvagePlanner(t, row, view).lostBlocks();
        if (row != null && blocks != 0) {
          lost.add(
              new ContentLogCommand.LostBlocks(row.group(), row.chunk(), row.version(), blocks));
        }
      }
    });
    Message reply = metadata.proposeAndWait(new ContentLogCommand.AcceptLosses(lost));
    return reply instanceof MasterReply.Done
        ? new LossReply.Chunks(
            lost.stream().map(l -> new LossRequest.Chunk(l.group(), l.chunk())).toList())
        : reply;
  }

  private static LossReply accepted(Tables t, LossRequest.Chunk after) {
    List<LossRequest.Chunk> chunks = new ArrayList<>();
    t.scan(
        Table.LOSSES.key(),
        Keys.next(Table.LOSSES.key(after.group(), after.id())),
        (key, value) -> {
          if (Encoding.decode(LossRow.class, value).accepted()) {
            chunks.add(new LossRequest.Chunk(Keys.number(key, 0), Keys.number(key, 1)));
          }
          return chunks.size() < PAGE;
        });
    return new LossReply.Chunks(chunks);
  }
}
