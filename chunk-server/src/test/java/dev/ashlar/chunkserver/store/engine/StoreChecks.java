package dev.ashlar.chunkserver.store.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.index.RowCache;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.chunkserver.store.log.BlockVerifier;
import dev.ashlar.chunkserver.store.log.Extent;
import dev.ashlar.chunkserver.store.log.ExtentLists;
import dev.ashlar.chunkserver.store.log.LogAddress;
import dev.ashlar.chunkserver.store.log.SegmentScanner;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Checksums;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The invariants of a store. */
final class StoreChecks {
  private StoreChecks() {}

  static List<BlockRow> rows(StoreState state) throws IOException {
    List<BlockRow> rows = new ArrayList<>();
    state.index.rows(state.index.committed(), null, rows::add);
    return rows;
  }

  /**
   * Asserts that acknowledged blocks are intact, that any other block was requested and is intact
   * too, and that the row cache has no stale extents.
   */
  static void blocks(StoreState state, Workload load) throws IOException {
    BlockVerifier verifier = new BlockVerifier(state.log);
    Set<BlockKey> found = new HashSet<>();
    for (BlockRow row : rows(state)) {
      byte[] expected = load.promised.getOrDefault(row.key(), load.mayBe.get(row.key()));
      assertNotNull(expected, () -> row.key() + " is there, but was deleted or never sealed");
      assertEquals(expected.length, row.length(), () -> "length of " + row.key());
      assertTrue(
          Arrays.equals(Checksums.slices(ByteBuffer.wrap(expected)), row.crcs()),
          () -> row.key() + " has other bytes");
      assertNull(
          verifier.fault(row),
          () ->
              row
                  + " is damaged, synced to "
                  + LogAddress.text(state.log.synced())
                  + ", promised "
                  + load.promised.containsKey(row.key()));
      RowCache.Rows recent = state.rowCache.current();
      BlockRow remembered = recent.get(row.key());
      if (remembered != null) {
        assertEquals(row.extents(), remembered.extents(), () -> "places of " + row.key());
      }
      state.rowCache.put(recent, row);
      found.add(row.key());
    }
    for (BlockKey key : load.promised.keySet()) {
      assertTrue(
          found.contains(key) || load.mayBeGone.contains(key),
          () -> key + " was promised and is lost");
    }
    assertEquals(List.of(), state.takeBad());
  }

  /** Asserts that every segment holds nothing but valid records, so that it can be compacted. */
  static void noDamage(StoreState state) throws IOException {
    BlockLog log = state.log;
    assertEquals(0, state.damagedUpTo);
    for (BlockLog.Segment segment : log.segments()) {
      long end = segment.file().size();
      if (log.isActive(segment.id())) {
        end = Math.min(end, LogAddress.position(log.synced()));
      }
      SegmentScanner scan =
          new SegmentScanner(
              segment.file(), log.disk(), segment.id(), BlockLog.FILE_HEADER, end, 0);
      while (scan.next() != null) {}
      assertEquals(List.of(), scan.damage(), () -> "gaps in segment " + segment.id());
      assertFalse(segment.damaged(), () -> "segment " + segment.id() + " counts as damaged");
    }
  }

  /** Counters agree with the rows and the staged blocks. */
  static void counters(StoreState state) throws IOException {
    Map<Long, Long> digests = new HashMap<>();
    Map<Integer, List<Extent>> used = new HashMap<>();
    List<BlockRow> rows = rows(state);
    List<Extent> all = new ArrayList<>();
    Map<Integer, Long> records = new HashMap<>();
    for (BlockRow row : rows) {
      records.merge(row.sealTo(), (long) row.recordBytes(), Long::sum);
      digests.merge(row.group(), Checksums.digest(row.key(), row.root()), Long::sum);
      all.addAll(row.extents());
    }
    state.staged.values().forEach(s -> all.addAll(s.extents()));
    Map<Long, Long> counted = new HashMap<>();
    state.totals.all().forEach(g -> counted.put(g.group(), g.digest()));
    assertEquals(digests, counted);
    assertEquals(rows.size(), state.totals.blocks());
    for (Extent e : ExtentLists.merge(all)) {
      used.computeIfAbsent(LogAddress.segment(e.address()), s -> new ArrayList<>()).add(e);
    }
    for (BlockLog.Segment segment : state.log.segments()) {
      assertEquals(
          used.getOrDefault(segment.id(), List.of()).stream().mapToLong(Extent::length).sum(),
          state.space.live(segment.id()),
          () -> "live bytes of segment " + segment.id());
      assertEquals(
          records.getOrDefault(segment.id(), 0L),
          state.space.records(segment.id()),
          () -> "bytes of records in segment " + segment.id());
    }
  }
}
