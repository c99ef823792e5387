package dev.ashlar.master.healing;

import dev.ashlar.master.healing.HealingPlanner.RebuildTask;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.state.cluster.Tokens;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.Counts;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.LossReply;
import dev.ashlar.protocol.message.MasterReply;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Finds the remains of one chunk, and the disks for them. Valid for one read transaction. */
public final class SalvagePlanner {
  private final ChunkRow row;
  private final ClusterView view;
  private final GroupHealth group;
  private final ChunkHealth chunk;

  public SalvagePlanner(Tables t, ChunkRow row, ClusterView view) {
    this.row = row;
    this.view = view;
    group = new GroupHealth(t.groupOf(row), Counts.none(row.roots().length), view);
    chunk = ChunkHealth.of(row, LossRow.of(t, row), group);
  }

  /** A bit mask of the blocks that are not intact, if the chunk is lost for good, and else 0. */
  public long lostBlocks() {
    return chunk.decodable(group) || group.silentDisk(chunk.stored()) != 0
        ? 0
        : chunk.stored() & ~chunk.available();
  }

  /** Whether the remains of a block are in place, so that no rebuild or move will salvage it. */
  public boolean isSettled(BlockKey block) {
    return block.version() == row.version()
        && chunk.loss().lostSlices(block.index()) > 0
        && !chunk.decodable(group)
        && !Chunks.has(chunk.needed(), block.index());
  }

  /** The task that salvages a settled block again; null while a disk of the chunk is silent. */
  public @Nullable RebuildTask retry(int index) {
    return Chunks.has(chunk.salvageable(), index)
        ? chunk.task(group, index, 0, Purpose.REBUILD)
        : null;
  }

  public LossReply.Located locate(Tokens tokens) throws AshlarException {
    requireAnswers();
    List<BlockPlace> blocks = new ArrayList<>();
    List<String> targets = new ArrayList<>();
    for (int i = 0; i < group.policy.width(); i++) {
      long disk =
          chunk.loss().isBestOnReplacement(row, group.group, i) && group.replacement(i).readable()
              ? group.group.replacements()[i]
              : group.member(i).readable() ? group.group.members()[i] : 0;
      blocks.add(disk == 0 || !Chunks.has(chunk.stored(), i) ? BlockPlace.NOWHERE : place(i, disk));
      targets.add(group.targetWritable(i) ? view.disk(group.group.target(i)).address() : "");
    }
    var place =
        new ChunkPlace(
            0,
            row.chunk(),
            row.version(),
            0,
            row.storedLength(),
            row.storedLength(),
            row.group(),
            row.groupEpoch(),
            blocks,
            row.roots(),
            token(tokens));
    return new LossReply.Located(group.group.policy(), place, targets);
  }

  public LossReply.SalvagePlan plan(BlockKey block, Tokens tokens) throws AshlarException {
    int index = block.index();
    if (block.version() != row.version()
        || index < 0
        || index >= group.policy.width()
        || !Chunks.has(chunk.stored(), index)) {
      throw new AshlarException(ErrorCode.VERSION_GONE, "There is no " + block);
    }
    requireAnswers();
    List<LossReply.Copy> copies = new ArrayList<>();
    for (int i = 0; i < group.policy.width(); i++) {
      if (Chunks.has(chunk.stored(), i)) {
        for (long holder : group.possibleHolders(row, i)) {
          copies.add(new LossReply.Copy(i, place(i, holder)));
        }
      }
    }
    long disk = group.group.target(index);
    List<BlockPlace> sources = Collections.nCopies(group.policy.width(), place(index, disk));
    return new LossReply.SalvagePlan(
        new MasterReply.Task.Rebuild(
            0,
            block,
            row.group(),
            disk,
            group.group.policy(),
            row.storedLength(),
            sources,
            row.roots(),
            token(tokens)),
        copies,
        chunk.loss().gains());
  }

  /** Bytes on a silent disk are not lost, so nothing may take their place. */
  private void requireAnswers() throws AshlarException {
    long silent = group.silentDisk(chunk.stored());
    if (silent != 0) {
      throw new AshlarException(
          ErrorCode.DATA_AWAY,
          "Disk "
              + DiskName.id(silent)
              + " may have the lost bytes, but does not answer. Bring it back, or give it up with 'ashlar disk fail'");
    }
  }

  private static BlockToken token(Tokens tokens) {
    return tokens.issue(BlockToken.ANY_CHUNK, Long.MAX_VALUE, BlockToken.READ, 0, 0);
  }

  private BlockPlace place(int slot, long disk) {
    return new BlockPlace(
        view.disk(disk).address(), disk, group.group.replacements()[slot] == disk);
  }
}
