package dev.ashlar.master.state.content;

import dev.ashlar.master.state.access.Permissions;
import dev.ashlar.master.state.bucket.ObjectLocks;
import dev.ashlar.master.state.extent.ChunkHolder;
import dev.ashlar.master.state.extent.ExtentTable;
import dev.ashlar.master.state.protection.StoreGuard;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Origin;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.ExtentCommand.Move;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.Range;
import dev.ashlar.protocol.security.IdentityRole;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Points extents at a new copy of their bytes, as after compaction. An <i>extent</i> maps a range
 * of a file to a range of an immutable chunk, and each chunk has a <i>reference</i> row for every
 * extent that uses it. Relocation follows the source chunk's references, so clones stay shared,
 * holes stay holes, and overwritten ranges are left alone.
 *
 * <p>The masters cannot verify a copy. A client therefore moves only bytes that it could overwrite,
 * and that no snapshot or clone shares.
 */
public final class Relocation {
  private static final int PAGE = 1_024;

  private final Changes c;
  private final Map<Integer, ChunkRow> targets;
  private final Map<Long, Boolean> writable = new HashMap<>();
  private long movedBytes;
  private byte[] cursor;

  private record Source(long group, long chunk, long version) {}

  private Relocation(Changes c, Map<Integer, ChunkRow> targets, long movedBytes, byte[] cursor) {
    this.c = c;
    this.targets = targets;
    this.movedBytes = movedBytes;
    this.cursor = cursor;
  }

  /**
   * Applies moves whose ranges are known to lie inside their targets, and defers those beyond the
   * budget. Each extent switches by itself, which readers cannot observe.
   *
   * @param targets the new chunks by slot
   * @return the total length of the extents that moved so far
   */
  public static long apply(Changes c, Map<Integer, ChunkRow> targets, List<Move> moves) {
    Map<Source, List<Move>> bySource = bySource(moves);
    Set<Long> targetIds =
        targets.values().stream().map(ChunkRow::chunk).collect(Collectors.toSet());
    if (bySource.keySet().stream().anyMatch(s -> targetIds.contains(s.chunk))) {
      throw new Refusal(
          ErrorCode.INVALID, "A chunk cannot be both source and target of a relocation");
    }
    bySource.forEach((source, ranges) -> requireInside(c, source, ranges));
    c.accept();
    Relocation relocation = new Relocation(c, new TreeMap<>(targets), 0, new byte[0]);
    List<Move> rest = relocation.move(bySource);
    if (!rest.isEmpty()) {
      long holder = ChunkHolder.create(c);
      relocation.targets.forEach((slot, chunk) -> ChunkHolder.add(c, holder, slot, chunk));
      c.put(Table.PINNED_MAPS.key(holder, 0), new byte[0]);
      relocation.suspend(holder, rest);
    }
    return relocation.movedBytes;
  }

  /** Does the next step, and returns the reply if it was the last. */
  public static ExtentReply.@Nullable Relocated resume(
      Changes c, Continuation.Relocate continuation) {
    Map<Integer, ChunkRow> targets = new TreeMap<>();
    for (int i = 0; i < continuation.slots().length; i++) {
      targets.put(continuation.slots()[i], continuation.targets().get(i));
    }
    Relocation relocation =
        new Relocation(c, targets, continuation.movedBytes(), continuation.cursor());
    List<Move> rest = relocation.move(bySource(continuation.moves()));
    if (!rest.isEmpty()) {
      relocation.suspend(continuation.holder(), rest);
      return null;
    }
    c.delete(Table.PINNED_MAPS.key(continuation.holder(), 0));
    return new ExtentReply.Relocated(relocation.movedBytes);
  }

  private void suspend(long holder, List<Move> rest) {
    int[] slots = targets.keySet().stream().mapToInt(slot -> slot).toArray();
    c.continueLater(
        new Continuation.Relocate(
            holder, slots, List.copyOf(targets.values()), rest, cursor, movedBytes));
  }

  private static Map<Source, List<Move>> bySource(List<Move> moves) {
    Map<Source, List<Move>> bySource = new LinkedHashMap<>();
    for (Move move : moves) {
      bySource
          .computeIfAbsent(
              new Source(move.group(), move.chunk(), move.version()), _ -> new ArrayList<>())
          .add(move);
    }
    return bySource;
  }

  /** Returns the moves of the sources that are not finished. */
  private List<Move> move(Map<Source, List<Move>> bySource) {
    List<Move> rest = new ArrayList<>();
    bySource.forEach((source, moves) -> {
      if (c.budget() > 0 && moveFrom(source, moves)) {
        cursor = new byte[0];
        c.spend(1);
      } else {
        rest.addAll(moves);
      }
    });
    return rest;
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

  /** Returns false if the budget ran out. Reads in pages, as old log entries have no budget. */
  private boolean moveFrom(Source source, List<Move> moves) {
    c.oldRows().migrateChunk(source.group, source.chunk);
    ChunkRow row = c.chunkById(source.group, source.chunk);
    if (row == null || row.version() != source.version || c.stagedOwner(source.chunk) != null) {
      return true; // deleted since it was copied, or a level-1 client appends to it
    }
    NavigableMap<Long, Move> byEnd = index(moves);
    byte[] prefix = Table.CHUNK_REFERENCES.key(source.chunk);
    while (c.budget() > 0) {
      int limit = Math.min(PAGE, c.budget());
      List<Found<Range>> page =
          c.page(Range.class, prefix, cursor.length == 0 ? prefix : cursor, limit);
      LongPredicate permitted = Permissions.relocatable(c);
      for (Found<Range> reference : page) {
        if (c.budget() == 0 || !moveReference(reference, byEnd, permitted)) {
          cursor = reference.key(); // the rest of an extent keeps its key
          return false;
        }
        cursor = Keys.next(reference.key());
        c.spendReads();
      }
      if (page.size() < limit) {
        return true;
      }
      c.fileMaps().flushExisting();
    }
    return false;
  }

  /** Returns false if the budget ended inside the extent. */
  private boolean moveReference(
      Found<Range> reference, NavigableMap<Long, Move> byEnd, LongPredicate permitted) {
    long inode = Keys.number(reference.key(), 1);
    Range range = reference.row();
    InodeRow file = c.inode(inode);
    List<Move> overlapping = new ArrayList<>();
    boolean whole = true;
    for (Move move : byEnd.tailMap(range.offset(), false).values()) {
      if (move.chunkOffset() >= range.offset() + range.length()) {
        break;
      }
      if (overlapping.size() == c.budget()) {
        whole = false;
        break;
      }
      if (appliesTo(inode, file, move) && permitted.test(inode)) {
        overlapping.add(move);
      }
    }
    ExtentTable table = new ExtentTable(c, inode);
    ExtentRow extent =
        overlapping.isEmpty() || c.isMapPinned(inode)
            ? null
            : Objects.requireNonNull(
                table.find(Keys.number(reference.key(), 2), Keys.number(reference.key(), 3)));
    if (extent == null
        || (c.lacksRole(IdentityRole.MASTER) && isShared(inode, extent))
        || (overlapping.stream().anyMatch(this::lowersParity) && isInFrozenFile(inode, extent))) {
      c.spend(1);
      return true;
    }
    c.spend(overlapping.size());
    repoint(table, extent, overlapping);
    return whole;
  }

  /** Whether an extent is retired, belongs to a deleted file, or may be in a snapshot or clone. */
  private boolean isShared(long inode, ExtentRow extent) {
    return !extent.isCurrent()
        || c.inode(inode) == null
        || c.entryOf(extent).cloned()
        || ProtectionRow.isLockedFile(c, c.inode(inode))
        || ObjectLocks.isLocked(c, inode)
        || isInFrozenFile(inode, extent)
        || !writable.computeIfAbsent(inode, new StoreGuard(c)::mayWrite)
        || extent.born() <= c.newestFrozenVersion(inode);
  }

  private boolean isInFrozenFile(long inode, ExtentRow extent) {
    return !Origin.keepers(c, inode, extent, 1).isEmpty();
  }

  /** Whether a move lowers the parity for good. A frozen file keeps the parity that it had. */
  private boolean lowersParity(Move move) {
    Policy target = Policies.of(c.policyOf(target(move).group()));
    Policy source = Policies.of(c.policyOf(move.group()));
    return target.m() < source.m() && !Policies.standsIn(c.level(), target, source);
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

  /**
   * Re-encoding one file must not change the redundancy of its clones. A narrow code is temporary,
   * so it may serve them all.
   */
  private boolean appliesTo(long inode, @Nullable InodeRow file, Move move) {
    String policy = c.policyOf(target(move).group());
    String source = c.policyOf(move.group());
    if (policy.equals(source)
        || Policies.standsIn(c.level(), Policies.of(policy), Policies.of(source))) {
      return true;
    }
    if (file != null) {
      return file.attr().policy().equals(policy);
    }
    // A snapshot may keep a deleted file for long, so its narrow chunks are re-encoded too.
    return NarrowPolicy.isNarrow(Policies.of(source))
        && Policies.of(policy).m() >= Policies.of(source).m()
        && (SnapshotRow.head(c).count() > 0 || Origin.isKept(c, inode));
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
    c.chunkChanges()
        .putChunkEntry(
            source.pack() != 0 && target.pack() == 0
                ? entry.asPack(c.counters().nextInode())
                : entry);
  }

  private ChunkRow target(Move move) {
    return Objects.requireNonNull(targets.get(move.slot()));
  }
}
