package dev.ashlar.master.state.extent;

import dev.ashlar.master.state.access.Permissions;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ExtentCommand.Move;
import dev.ashlar.protocol.message.ExtentReply.Range;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;

/**
 * Points extents at a copy of their bytes. It follows the references of the source chunk, so clones
 * stay shared, holes stay holes, and a range that was overwritten meanwhile is left alone.
 */
public final class Relocation {
  private final Changes c;
  private final Map<Integer, ChunkRow> targets;
  private final LongPredicate permitted;
  private long movedBytes;

  private record Source(long group, long chunk, long version) {}

  private Relocation(Changes c, Map<Integer, ChunkRow> targets) {
    this.c = c;
    this.targets = targets;
    permitted = Permissions.relocatable(c);
  }

  /**
   * Applies moves whose ranges are known to lie inside their targets.
   *
   * @param targets the new chunks by slot
   * @return the total length of the extents that moved
   */
  public static long apply(Changes c, Map<Integer, ChunkRow> targets, List<Move> moves) {
    Map<Source, List<Move>> bySource = new LinkedHashMap<>();
    for (Move move : moves) {
      bySource
          .computeIfAbsent(
              new Source(move.group(), move.chunk(), move.version()), _ -> new ArrayList<>())
          .add(move);
    }
    Set<Long> targetIds =
        targets.values().stream().map(ChunkRow::chunk).collect(Collectors.toSet());
    if (bySource.keySet().stream().anyMatch(s -> targetIds.contains(s.chunk))) {
      throw new Refusal(
          ErrorCode.INVALID, "A chunk cannot be both source and target of a relocation");
    }
    bySource.forEach((source, ranges) -> requireInside(c, source, ranges));
    c.accept();
    Relocation relocation = new Relocation(c, targets);
    bySource.forEach(relocation::moveFrom);
    return relocation.movedBytes;
  }

  private static void requireInside(Tables t, Source source, List<Move> moves) {
    ChunkRow row = t.chunkById(source.group, source.chunk);
    if (row != null
        && row.version() == source.version
        && moves.stream()
            .anyMatch(
                m -> m.chunkOffset() < 0 || m.chunkOffset() > row.storedLength() - m.length())) {
      throw new Refusal(
          ErrorCode.INVALID,
          "The source range of a move lies outside chunk " + Long.toHexString(source.chunk));
    }
  }

  private void moveFrom(Source source, List<Move> moves) {
    new Migration(c).chunk(source.group, source.chunk);
    ChunkRow row = c.chunkById(source.group, source.chunk);
    if (row == null || row.version() != source.version || c.stagedOwner(source.chunk) != null) {
      return; // deleted since it was copied, or a level-1 client appends to it
    }
    NavigableMap<Long, Move> byEnd = index(moves);
    for (Found<Range> reference : c.all(Range.class, Table.CHUNK_REFERENCES.key(source.chunk))) {
      long inode = Keys.number(reference.key(), 1);
      Range range = reference.row();
      List<Move> overlapping = new ArrayList<>();
      for (Move move : byEnd.tailMap(range.offset(), false).values()) {
        if (move.chunkOffset() >= range.offset() + range.length()) {
          break;
        }
        if (appliesTo(inode, move) && permitted.test(inode)) {
          overlapping.add(move);
        }
      }
      if (!overlapping.isEmpty()) {
        ExtentTable table = new ExtentTable(c, inode);
        ExtentRow extent =
            table.find(Keys.number(reference.key(), 2), Keys.number(reference.key(), 3));
        repoint(table, Objects.requireNonNull(extent), overlapping);
      }
    }
  }

  /** Moves by the end of their source range, without those that another one contains. */
  private static NavigableMap<Long, Move> index(List<Move> moves) {
    NavigableMap<Long, Move> byEnd = new TreeMap<>();
    moves.sort(Comparator.comparingLong(Move::chunkOffset));
    for (Move move : moves) {

      long end = move.chunkOffset() + move.length();
      if (byEnd.isEmpty() || end > byEnd.lastKey()) {
        byEnd.put(end, move);
      }
    }
    return byEnd;
  }

  /** Re-encoding one file must not change the redundancy of its clones. */
  private boolean appliesTo(long inode, Move move) {
    String policy = c.policyOf(target(move).group());
    if (policy.equals(c.policyOf(move.group()))) {
      return true;
    }
    InodeRow file = c.inode(inode);
    return file != null && file.attr().policy().equals(policy);
  }

  private void repoint(ExtentTable table, ExtentRow extent, List<Move> moves) {
    table.remove(extent);
    long done = extent.offset();
    for (Move move : moves) {
      if (done == extent.end()) {
        break;
      }
      long start = extent.offset() + move.chunkOffset() - extent.chunkOffset();
      ExtentRow copy =
          ExtentRow.of(start, move.length(), target(move), move.toOffset())
              .withLife(extent.born(), extent.died())
              .clip(done, extent.end());
      if (done < copy.offset()) {
        table.add(extent.clip(done, copy.offset()));
      }
      inheritFlags(c.entryOf(extent), c.entryOf(copy));
      if (copy.isCurrent()) {
        table.addMerged(copy);
      } else {
        table.add(copy);
      }
      movedBytes += copy.length();
      done = copy.end();
    }
    if (done < extent.end()) {
      table.add(extent.clip(done, extent.end()));
    }
  }

  private void inheritFlags(ChunkEntry source, ChunkEntry target) {
    ChunkEntry entry = source.cloned() ? target.asCloned() : target;
    c.putChunkEntry(source.pack() != 0 && target.pack() == 0 ? entry.asPack(c.nextInode()) : entry);
  }

  private ChunkRow target(Move move) {
    return Objects.requireNonNull(targets.get(move.slot()));
  }
}
